// Judge checks the output of `decide`, the sidecar's function that chooses each server's state and weight. The output
// must satisfy the invariants ("laws") and the guarantees for backups in test/sim/laws/README.md.
#pragma once

#include <cstdint>
#include <string_view>

#include "sim/laws/backend_model.h"

namespace shoal::sidecar::decide_laws_test {

/// Returns true if nothing forces the server out of rotation. That is, the address is believed to belong to the
/// server's task, no probe has found the server dead, and neither the task nor an operator has taken it out.
[[nodiscard]] bool is_unlimited(const Candidate& s);

class Judge {
 public:
  /// `rule` is a traffic-splitting rule such as "v=2 80%", or "none". `layout` says how servers are added through
  /// HAProxy's runtime socket. Where the two are comparable, check_all() also checks that writing the servers to
  /// haproxy.cfg routes requests in the same way.
  Judge(const BackendPolicy& policy, std::string_view rule, Layout layout = Layout::kAdded);
  Judge(const Judge&) = delete;
  ~Judge();

  void check_limits(const Servers& servers);
  void check_all(const Servers& servers);
  [[nodiscard]] std::size_t backups() const { return policy_.backups.count; }

 private:
  /// A Set is a bitmask in which bit i stands for server i.
  using Set = unsigned;
  struct Census {
    Set active = 0;
    Set backups = 0;
    // Each active (non-backup) server is in `chosen` if its version has a share of the traffic, and otherwise in
    // `standby`.
    Set chosen = 0;
    Set standby = 0;
    Set rolled_back = 0;
    Set healthy = 0;
    Set working = 0;
  };

  [[nodiscard]] Census census_of(const Servers& servers) const;
  [[nodiscard]] bool meets_floor(Set some, Set all) const;
  // Each breach_of* method returns a description of the violated invariant, or null if there is none.
  [[nodiscard]] const char* breach_of(const Servers& servers);
  [[nodiscard]] const char* breach_of_limits(const BackendModel& first) const;
  [[nodiscard]] const char* breach_of_first_step(const Census& is, const BackendModel& first) const;
  [[nodiscard]] const char* breach_of_start(const Census& is, const BackendModel& first) const;
  [[nodiscard]] const char* breach_of_pause(const Census& is, BackendModel& backend) const;
  [[nodiscard]] const char* breach_of_floor(const Census& is, const BackendModel& settled, Set served) const;
  [[nodiscard]] const char* breach_of_versions(const Census& is, const BackendModel& settled, Set served) const;
  [[nodiscard]] const char* breach_of_backups(const Census& is, const BackendModel& settled, Set served) const;
  void report(const Servers& servers, const char* breach);

  BackendPolicy policy_;
  Layout layout_;
  std::string_view rule_text_;
  share::Rule rule_;
  share::WeightPlan plan_;
  std::uint64_t breaches_ = 0;
};

}  // namespace shoal::sidecar::decide_laws_test
