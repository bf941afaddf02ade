// Finds the secrets in /etc/shoal/shoal.env that only one unit should have. Every shipped systemd unit reads that file,
// so each application on the host gets what it holds.
#pragma once

#include <string_view>
#include <vector>

#include "admin/findings.h"

namespace shoal::doctor {

inline constexpr std::string_view kSharedEnvironmentFile = "/etc/shoal/shoal.env";

/// Reports the lines of a unit's file of variables that systemd would ignore or misread.
[[nodiscard]] std::vector<admin::Finding> ignored_line_findings(const std::string& path, std::string_view bytes);

/// `bytes` is the content of kSharedEnvironmentFile. The findings name variables, and never show a value.
[[nodiscard]] std::vector<admin::Finding> shared_secret_findings(std::string_view bytes);

}  // namespace shoal::doctor
