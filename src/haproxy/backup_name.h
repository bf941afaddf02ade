// A backup's name says that it is one. `show servers state` does not, and no command changes it; so whoever finds such
// a server, in HAProxy or in a written file, can restore it without its task.
#pragma once

#include <string_view>

namespace shoal::haproxy {

inline constexpr std::string_view kBackupSuffix = ".backup";

[[nodiscard]] constexpr bool is_backup_name(std::string_view server) { return server.ends_with(kBackupSuffix); }

}  // namespace shoal::haproxy
