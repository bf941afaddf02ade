// Converts routes into a map for HAProxy's `map_beg`, and formats and parses the map file:
//
//   # shoal routes 1
//   # The last line marks the end of the file.
//   app.example.com/ web
//   app.example.com/api/ api/api
//   #@ app.example.com web 1767000000000 1767000000000
//   #@ app.example.com/api api 1767000000000 1767000000000 strip
//   # end of shoal routes 1
//
// A key is a route plus a slash, so that it matches only whole path segments. A value is the backend's name, followed
// by the path prefix to strip, if any.
//
// The "#@" lines store the RouteTable. HAProxy skips them as comments, and shoal restores its routes from them alone.
//
// The "#!" lines store the Demands, each as "BACKEND ROUTES OPTIONS" with percent-encoded routes. A comma ends
// ROUTES. The demand of a version continues there with "VERSION,SINCE,SCOPE,", and that of a token with
// "VERSION,SINCE,SCOPE,TOKEN,". A reader skips the fields that it does not know.
//
// A file with a protected route has the format "1-protected". A reader that cannot enforce protections must refuse
// that name. The two formats do not differ otherwise.
//
// The entries of `shoal proxy` also hold the routes' options (see proxy_map.h).
#pragma once

#include <cstddef>
#include <map>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "base/result.h"
#include "route/demands.h"
#include "route/route_table.h"

namespace shoal::route {

using MapEntries = std::map<std::string, std::string>;

/// A route that must not be served leads to this backend, which does not exist.
inline constexpr std::string_view kClosedBackend = "shoal_closed";
/// The keys for the address ranges of the option `allow` begin with this (see proxy_map.h).
inline constexpr std::string_view kAllowKeyPrefix = ":allow:";
/// The key for the hash of a backend's protected routes is the backend's name with this suffix.
inline constexpr std::string_view kGuardKeySuffix = ":guard/";

/// Returns the backend's name, followed by the path prefix to strip, if any.
[[nodiscard]] std::string destination_of(std::string_view route, const Target& target);
/// Builds the map for a haproxy.cfg that has no rules for route options. A protected route is closed, and a route that
/// only redirects is left out.
[[nodiscard]] MapEntries map_entries(const Routes& routes);
/// Returns a "KEY VALUE" line for each entry.
[[nodiscard]] std::string map_lines(const MapEntries& entries);
[[nodiscard]] std::string map_file_text(const MapEntries& entries, const RouteTable& table,
                                        const Demands& demands = {});

struct MapFile {
  std::vector<std::pair<std::string, Entry>> entries;
  std::size_t damaged_lines = 0;
  std::vector<Demands::Saved> demands{};
};
/// parse_map_file() returns this Error::code if zero bytes have replaced all that would tell who wrote the entries.
inline constexpr int kUnknownAuthor = -1;
/// Fails if the file has entries but no "# shoal routes" header before them, or is in a newer format. The caller must
/// not overwrite such a file.
///
/// A power cut can leave the file cut off, or with runs of zero bytes. The result then lacks the lost routes, and also
/// each route that might get the requests of a lost one. They all count as damaged lines.
[[nodiscard]] Result<MapFile> parse_map_file(std::string_view bytes);

/// Returns the runtime commands that change HAProxy's map into `wanted`. `listed` is the reply to `show map`; the call
/// fails if that reply is an error. The commands are ordered so that, while they run, every request goes either to its
/// old backend or to its new one. They may leave unused ranges of `allow` in the map.
[[nodiscard]] Result<std::vector<std::string>> map_commands(std::string_view file, std::string_view listed,
                                                            const MapEntries& wanted);

}  // namespace shoal::route
