// A backup's name says that it is one. `show servers state` does not, and no command changes it; so whoever finds such
// a server, in HAProxy or in a written file, can restore it without its task.
#pragma once

#include <string_view>
#include <utility>

namespace shoal::haproxy {

inline constexpr std::string_view kBackupSuffix = ".backup";

[[nodiscard]] constexpr bool is_backup_name(std::string_view server) { return server.ends_with(kBackupSuffix); }

/// For sorting. Backups go by their node or key, without what differs between starts and between sidecars: "-START",
/// and the ":2" of a key that has moved.
[[nodiscard]] constexpr std::pair<std::string_view, std::string_view> order_of_server(std::string_view server) {
  if (!is_backup_name(server)) return {server, server};
  const std::string_view node = server.substr(0, server.rfind('-'));
  const std::size_t colon = node.rfind(':');
  const bool has_moved = colon != node.find(':') && colon == node.find_last_not_of("0123456789");
  return {has_moved ? node.substr(0, colon) : node, server};
}

}  // namespace shoal::haproxy
