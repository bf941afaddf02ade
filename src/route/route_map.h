// The routes as a map for HAProxy's `map_beg`, and its file, which also stores the table:
//
//   # shoal routes 1
//   app.example.com/ web
//   app.example.com/api/ api/api
//   #@ app.example.com web 1767000000000 1767000000000
//   #@ app.example.com/api api 1767000000000 1767000000000 strip
//
// A key is a route and a slash, so that it matches whole segments. A value is the backend, and behind it the prefix to
// strip, if any. HAProxy takes the entries of the table for comments; shoal reads nothing else.
//
// In the map of `shoal proxy`, a value ends with "&NAME=VALUE" for each further option. One command therefore changes a
// route together with its options.
#pragma once

#include <cstddef>
#include <map>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "base/result.h"
#include "route/route_table.h"

namespace shoal::route {

using MapEntries = std::map<std::string, std::string>;

/// `applied` has the options for which haproxy.cfg has rules. A user's own haproxy.cfg has none, and would take them
/// for a part of the backend's name. The prefix to strip is always written.
[[nodiscard]] MapEntries map_entries(const Routes& routes, OptionTable applied = {});
/// One line for each.
[[nodiscard]] std::string map_lines(const MapEntries& entries);
[[nodiscard]] std::string map_file_text(const Routes& routes, const RouteTable& table, OptionTable applied = {});

struct MapFile {
  std::vector<std::pair<std::string, Entry>> entries;
  std::size_t damaged_lines = 0;
};
/// An error if it has entries that shoal did not write, or is of a later format: that must not be overwritten.
[[nodiscard]] Result<MapFile> parse_map_file(std::string_view bytes);

/// The commands that turn the map that `show map` has listed into `wanted`. None of the steps between sends a request
/// to a backend that neither of the two does. An error if the reply is no list.
[[nodiscard]] Result<std::vector<std::string>> map_commands(std::string_view file, std::string_view listed,
                                                            const MapEntries& wanted);

}  // namespace shoal::route
