// Defines what a sidecar or proxy says about its latest SIGHUP. It posts the report in /proc (reactor/process/
// posted_text.h), where `shoal renew --reload` reads it. No socket serves the report, so it needs no control socket and
// never reaches the network. After a package upgrade, a newer command reads the report of an older process.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include "base/bytes.h"

namespace shoal::admin {

inline constexpr const char* kReloadReportName = "shoal-reload";

struct ReloadReport {
  bool is_starting = true;  // The process could not yet tell the result of a SIGHUP.
  std::uint64_t count = 0;  // The process has handled this many SIGHUPs. The fields below describe the latest.
  std::string awaits{};     // This names the step in progress, and is empty once the reload has ended.
  std::string refusal{};    // This says why the settings file cannot be used.
  std::vector<std::string> for_restart{};  // These settings need a restart.
  std::vector<std::string> faults{};       // Each of these names something else that is not in force, and the fix.
  bool has_reloaded_haproxy = false;
  std::string primary_key{};  // This is the fingerprint of the primary gossip key, if there is one.
  friend bool operator==(const ReloadReport&, const ReloadReport&) = default;
};

/// Returns a short hash that tells keys apart, and has too few bits to stand in for one.
[[nodiscard]] std::string key_fingerprint(Bytes key);

[[nodiscard]] std::string to_json(const ReloadReport& report);
[[nodiscard]] bool from_json(std::string_view text, ReloadReport& out);

}  // namespace shoal::admin
