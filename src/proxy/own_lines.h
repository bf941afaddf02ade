// Reads and rewrites the user's own haproxy.cfg lines (proxy.lines).
#pragma once

#include <map>
#include <string>
#include <string_view>

#include "proxy/proxy_config.h"

namespace shoal::proxy {

/// Returns the backends that have lines of their own, in a table or as a whole section.
[[nodiscard]] Backends backends_with_lines(const Lines& lines);
/// Returns those of them whose own lines have a server.
[[nodiscard]] Backends backends_with_servers(const Lines& lines);
/// Returns the own lines of one backend.
[[nodiscard]] std::string own_lines_of(const Lines& lines, std::string_view backend);
/// Returns the backends that the proxy must generate, because the lines belong to them or refer to them.
[[nodiscard]] Backends backends_named_in(const Lines& lines);

/// This comment takes the place of a closed backend's lines, and follows a line that park_listener() has changed.
inline constexpr std::string_view kClosedComment = "#shoal_closed";
/// Changes `lines` so that the backend serves no request. Returns false if the backend has no lines of its own.
[[nodiscard]] bool close_backend(Lines& lines, std::string_view backend);

/// Maps BACKEND/SERVER to the IP address that a running HAProxy has for that server.
using ServerAddresses = std::map<std::string, std::string, std::less<>>;
/// Lets the backend's own servers start with their present addresses, or with none, if their names do not resolve.
void keep_addresses(Lines& lines, std::string_view backend, const ServerAddresses& addresses);

/// In HAProxy, `http-request allow` ends all rules of a frontend, and the proxy's routing follows the user's rules.
/// Returns the frontend's lines such that `allow` skips only the user's own later rules.
[[nodiscard]] std::string with_local_allow(std::string_view frontend);
/// The stick tables of this `peers` section survive a reload, because the old HAProxy process sends them to the new
/// one.
inline constexpr std::string_view kLocalPeers = "shoal_tables";
/// Adds kLocalPeers to each `stick-table` that has no peers of its own.
[[nodiscard]] Lines with_lasting_tables(Lines lines);

/// Returns a word that identifies the lines.
[[nodiscard]] std::string lines_mark(const Lines& lines);

}  // namespace shoal::proxy
