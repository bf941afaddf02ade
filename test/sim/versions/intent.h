// Intent tracks which versions of a service should get traffic according to the operator's commands, and checks
// HAProxy's servers against that. It implements docs/reference/releases.md independently, without reading the sidecar's
// state.
#pragma once

#include <array>
#include <cstddef>
#include <cstdint>
#include <string>

#include "base/time.h"
#include "share/rule.h"

namespace shoal::test::versions {

inline constexpr std::size_t kVersions = 3;

struct VersionCount {
  std::uint32_t tasks = 0;
  std::uint32_t healthy = 0;
  std::uint32_t serving = 0;  // Counts the servers to which HAProxy sends new clients.
  std::uint32_t bound = 0;    // Counts the servers that a client with a sticky cookie can reach.
};
using Counts = std::array<VersionCount, kVersions>;

[[nodiscard]] share::Share share_of(std::size_t version, std::uint16_t amount = 0);

class Intent {
 public:
  void on_command(const share::Rule& next, const Counts& counts);
  /// Call this when the sidecar has ended a version's traffic share by itself, as it may once that version has no
  /// tasks. `next` is the resulting rule. Returns an error message if the change was not allowed, or else an empty
  /// string.
  [[nodiscard]] std::string on_lapse(const share::Rule& next, const Counts& counts);
  /// Returns an error message if requests go to the wrong versions, or else an empty string.
  [[nodiscard]] std::string judge(const Counts& counts) const;
  /// Checks which version stands in and, if HAProxy `binds_clients`, that no client stays with it afterwards. Call this
  /// after each step, because it also notes the versions that stand in.
  [[nodiscard]] std::string judge_stand_ins(const Counts& counts, bool binds_clients);
  /// Checks a backend whose only chosen task, of `version`, has been away for the time `waited`. `may_wait` is true if
  /// the task left on purpose and HAProxy has the hold.
  [[nodiscard]] std::string judge_pause(std::size_t version, const Counts& counts, Duration waited,
                                        bool may_wait) const;
  /// Returns true if `version` has 100% and one healthy task, and only versions that are not new could replace it.
  [[nodiscard]] bool is_only_choice(std::size_t version, const Counts& counts) const;
  /// Returns the version that served last, if it has one healthy task on standby behind a healthy version with 100%.
  /// Otherwise returns kVersions.
  [[nodiscard]] std::size_t only_fallback(const Counts& counts) const;

  [[nodiscard]] const share::Rule& rule() const { return rule_; }
  [[nodiscard]] bool rolled_back_serves(const Counts& counts) const;
  [[nodiscard]] bool is_chosen(std::size_t version) const;

 private:
  [[nodiscard]] bool may_succeed(std::size_t version) const;

  share::Rule rule_;
  std::array<bool, kVersions> is_known_{};
  std::array<bool, kVersions> is_rolled_back_{};
  std::array<bool, kVersions> was_idle_{};  // True if the version has had no requests at some time under this rule.
  std::array<bool, kVersions> has_stood_in_{};
  std::size_t previous_ = kVersions;  // This version had 100% before the present one. kVersions stands for none.
};

}  // namespace shoal::test::versions
