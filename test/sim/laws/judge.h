// Checks `decide` against the laws of docs/concepts.md, and against what docs/haproxy.md promises of backups.
#pragma once

#include <cstdint>
#include <string_view>

#include "sim/laws/backend_model.h"

namespace shoal::sidecar::decide_laws_test {

/// Returns true if neither its address, its task nor an operator keeps new clients from the server.
[[nodiscard]] bool is_unlimited(const Candidate& s);

class Judge {
 public:
  /// `rule` is the text of a rule, or "none". The written file is compared with `layout`.
  Judge(const BackendPolicy& policy, std::string_view rule, Layout layout = Layout::kAdded);
  Judge(const Judge&) = delete;
  ~Judge();

  void check_limits(const Servers& servers);
  void check_all(const Servers& servers);
  [[nodiscard]] std::size_t backups() const { return policy_.backups.count; }

 private:
  /// Has a bit for each server.
  using Set = unsigned;
  struct Census {
    Set active = 0;
    Set backups = 0;
    Set chosen = 0;  // These are active, as are those on standby.
    Set standby = 0;
    Set rolled_back = 0;
    Set healthy = 0;
    Set working = 0;
  };

  [[nodiscard]] Census census_of(const Servers& servers) const;
  [[nodiscard]] bool meets_floor(Set some, Set all) const;
  // Each of these returns the law that is broken, or null.
  [[nodiscard]] const char* breach_of(const Servers& servers);
  [[nodiscard]] const char* breach_of_limits(const BackendModel& first) const;
  [[nodiscard]] const char* breach_of_first_step(const Census& is, const BackendModel& first) const;
  [[nodiscard]] const char* breach_of_start(const Census& is, const BackendModel& first) const;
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
