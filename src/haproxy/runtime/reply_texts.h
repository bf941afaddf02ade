// Each of these functions picks one fact out of a text that HAProxy has sent or printed.
#pragma once

#include <sys/types.h>

#include <span>
#include <string>
#include <string_view>
#include <vector>

namespace shoal::haproxy {

/// Returns the number in the line "Pid: N" of `show info`, or 0 while that line is not complete.
[[nodiscard]] pid_t pid_in_info(std::string_view text);

/// Returns HAProxy's first alert, or else the first line. The pid is left out, because it would make the reason of each
/// attempt look new.
[[nodiscard]] std::string reload_failure_in(std::string_view text);

/// Returns why a change of a map or a certificate had no effect: the first reply that does not report a success.
[[nodiscard]] std::string refused_change_in(std::span<const std::string> replies);

/// Splits HAProxy's list of configuration files at the semicolons. If one path is relative, it returns none, because we
/// do not know HAProxy's working directory.
[[nodiscard]] std::vector<std::string> absolute_paths_in(std::string_view files);

}  // namespace shoal::haproxy
