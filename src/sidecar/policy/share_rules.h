// The rules for shares that are in force at this sidecar, its zone, and what each side's requests have come to. One for
// all HAProxies; decide.h acts on it.
#pragma once

#include <array>
#include <cstdint>
#include <optional>
#include <span>
#include <string_view>

#include "base/containers.h"
#include "base/time.h"
#include "share/rule_book.h"
#include "share/weights.h"
#include "sidecar/policy/traffic.h"
#include "sidecar/tasks/task_record.h"

namespace shoal::sidecar {

/// The core keeps no tags, only what follows from them.
class TagSource {
 public:
  /// Empty if the task has no such tag; nothing if the task is not known (any more).
  [[nodiscard]] virtual std::optional<std::string_view> find(const TaskRecord& task, std::string_view name) const = 0;

 protected:
  ~TagSource() = default;
};

/// Since the rule came into force.
class SideCounters {
 public:
  void add(Instant now, const Tally& tally);
  void add_ejection() { ++ejections_; }

  [[nodiscard]] std::uint64_t requests() const { return requests_; }
  [[nodiscard]] std::uint64_t failures() const { return failures_; }
  [[nodiscard]] std::uint32_t ejections() const { return ejections_; }
  /// Of the last 10 to 20 seconds.
  [[nodiscard]] Tally recent(Instant now) const;

 private:
  std::uint64_t requests_ = 0;
  std::uint64_t failures_ = 0;
  std::uint32_t ejections_ = 0;
  std::uint64_t bucket_ = 0;  // The number of `newest_`.
  Tally newest_;
  Tally previous_;
};

struct BackendRule {
  announce::PoolName backend;
  share::Rule rule;
  std::uint64_t number = 0;  // Differs for each rule that this sidecar has had.
  std::array<SideCounters, share::kSidesMax> counters{};
};

class ShareRules {
 public:
  /// A book's, and the settings'.
  static constexpr std::size_t kRulesMax = share::RuleBook::kCapacity + share::kRulesMax;
  /// From the first task that a sidecar hears of until all have announced themselves, as a rule.
  static constexpr Duration kAllHeardWithin = 3s;

  /// It outlives this. Without one no task has tags.
  void set_tag_source(const TagSource* source) { tags_ = source; }
  /// An empty rule ends the backend's. False if nothing has changed, or there is no room.
  bool set_rule(std::string_view backend, const share::Rule& rule);
  /// An empty `tag`: no zones. False if nothing has changed.
  bool set_zone(std::string_view tag, std::string_view value);
  /// Others have rules that this sidecar has not heard yet: no server comes in, and no weight changes.
  bool set_awaited(bool is_awaited);

  /// Notes in the record what its tags say. True if that has changed. If they are not known any more it stays as it is,
  /// unless `is_rule_new`.
  bool assign_group(TaskRecord& task, bool is_rule_new) const;
  void on_task_heard(Instant now, const TaskRecord& task);

  /// False: every task has its own weight.
  [[nodiscard]] bool is_active() const { return !rules_.empty() || has_zones() || is_awaited_; }
  [[nodiscard]] bool has_zones() const { return !zone_tag_.empty(); }
  [[nodiscard]] bool is_awaited() const { return is_awaited_; }
  /// Before then a side may only seem to have no servers.
  [[nodiscard]] Instant all_heard_at() const { return all_heard_at_; }
  [[nodiscard]] std::uint64_t changes() const { return changes_; }
  /// Null: it has no rule.
  [[nodiscard]] const BackendRule* find(std::string_view backend) const;
  [[nodiscard]] BackendRule* find(std::string_view backend);
  /// Sorted by backend.
  [[nodiscard]] std::span<const BackendRule> all() const { return rules_.view(); }

 private:
  [[nodiscard]] std::size_t position(std::string_view backend) const;

  const TagSource* tags_ = nullptr;
  FixedVector<BackendRule> rules_{kRulesMax};
  FixedString<255> zone_tag_;
  std::uint64_t zone_hash_ = 0;
  bool is_awaited_ = false;
  bool has_heard_a_live_task_ = false;
  Instant all_heard_at_ = kNever;
  std::uint64_t changes_ = 0;
};

}  // namespace shoal::sidecar
