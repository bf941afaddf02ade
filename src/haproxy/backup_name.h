// Marks backup servers with a suffix in their name, because `show servers state` does not show the `backup` flag. No
// runtime command changes that flag, so the name stays accurate. A sidecar (the shoal process beside HAProxy) that
// finds the server in HAProxy or in a generated haproxy.cfg can thus restore it as a backup without asking the `shoal
// task` process that owns it.
#pragma once

#include <string_view>
#include <utility>

namespace shoal::haproxy {

inline constexpr std::string_view kBackupSuffix = ".backup";

[[nodiscard]] constexpr bool is_backup_name(std::string_view server) { return server.ends_with(kBackupSuffix); }

/// Returns a sort key for a server name. HAProxy uses the first available backup, so backups must have the same order
/// on all sidecars and after their tasks restart. In a name such as "shoal-NODE-START.backup", the order therefore
/// ignores "-START", which changes with each start. If NODE comes from an etcd key, the order also ignores a trailing
/// counter such as ":2", which a sidecar adds when the key's address changes.
[[nodiscard]] constexpr std::pair<std::string_view, std::string_view> order_of_server(std::string_view server) {
  if (!is_backup_name(server)) return {server, server};
  const std::string_view node = server.substr(0, server.rfind('-'));
  const std::size_t colon = node.rfind(':');
  const bool has_moved = colon != node.find(':') && colon == node.find_last_not_of("0123456789");
  return {has_moved ? node.substr(0, colon) : node, server};
}

}  // namespace shoal::haproxy
