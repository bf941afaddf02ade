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
#include "share/counts.h"
#include "share/rule_book.h"
#include "share/weights.h"
#include "sidecar/policy/traffic.h"
#include "sidecar/policy/vacancies.h"
#include "sidecar/tasks/task_record.h"

namespace shoal::sidecar {

/// The core keeps no tags, only what follows from them.
class TagSource {
 public:
  /// Empty if the task has no such tag; nothing if the task is not known (any more).
  [[nodiscard]] virtual std::optional<std::string_view> find(const TaskRecord& task, std::string_view name) const = 0;
  // etcd's revisions, at which the task's key was created and that version of a rule written. 0: not known.
  [[nodiscard]] virtual std::int64_t revision_of_key(const TaskRecord& /*task*/) const { return 0; }
  [[nodiscard]] virtual std::int64_t revision_of_rule(std::string_view /*backend*/, std::uint64_t /*version*/) const {
    return 0;
  }

 protected:
  ~TagSource() = default;
};

/// Since the rule came into force.
class SideCounters {
 public:
  void add(Instant now, const LedgerEntry& entry);
  void add_ejection(bool may_be_cold);
  void add_crashes(std::uint32_t count) { counts_.crashes += count; }

  [[nodiscard]] const share::Counts& counts() const { return counts_; }
  /// Of the last 10 to 20 seconds.
  [[nodiscard]] Tally recent(Instant now) const { return recent_.at(now); }

 private:
  share::Counts counts_;
  RecentTally recent_;
};

/// Requests a second over the last few, in all HAProxies.
class RequestRate {
 public:
  void add(Instant now, double requests);
  [[nodiscard]] double at(Instant now) const;

 private:
  double rate_ = 0;
  Instant added_at_{};
};

struct RuleSource {
  std::uint64_t version = 0;  // A command's; 0: the settings.
  bool is_new = false;        // It was set while this sidecar ran.
};

struct BackendRule {
  announce::PoolName backend;
  share::Rule rule;
  std::uint64_t number = 0;  // Differs for each rule that this sidecar has had.
  std::array<SideCounters, share::kSidesMax> counters{};
  RequestRate rate;
  RuleHistory history;
  std::optional<share::Share> previous;  // Had 100% before the present share of 100%, if this sidecar saw that.

  /// Returns a bit for each side whose version the operator has rolled back.
  [[nodiscard]] std::uint8_t rolled_back() const {
    unsigned sides = 0;
    for (share::Side side = 0; side < share::kOthers; ++side)
      sides |= history.sides[side].is_rolled_back ? 1U << side : 0;
    return static_cast<std::uint8_t>(sides);
  }
  /// The tag that tells versions apart.
  [[nodiscard]] std::string_view version_tag() const {
    return (rule.whole() != nullptr ? *rule.whole() : rule.shares[rule.shares.size() - 1]).tag.view();
  }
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
  bool set_rule(std::string_view backend, const share::Rule& rule, const RuleSource& source = {});
  /// An empty `tag`: no zones. False if nothing has changed.
  bool set_zone(std::string_view tag, std::string_view value);
  /// Others have rules that this sidecar has not heard yet: no server comes in, and no weight changes.
  bool set_awaited(bool is_awaited);

  /// Notes in the record what its tags say. True if that has changed. If they are not known any more it stays as it is,
  /// unless `is_rule_new`. Counts its new crashes.
  bool assign_group(TaskRecord& task, bool is_rule_new);
  void on_task_heard(Instant now, const TaskRecord& task);
  /// Its endpoint has refused a probe.
  void on_refused(TaskRecord& task);
  /// For origin_of. A rule may come by another way before etcd is read.
  void learn_revisions(BackendRule& rule) const;
  [[nodiscard]] TaskOrigin origin_of(const TaskRecord& task, const BackendRule& rule) const;
  /// Empty if it has none, or that is not known.
  [[nodiscard]] std::string_view tag_of(const TaskRecord& task, std::string_view name) const;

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
  void count_crashes(TaskRecord& task, BackendRule& rule, bool is_rule_new) const;

  const TagSource* tags_ = nullptr;
  FixedVector<BackendRule> rules_{kRulesMax};
  FixedString<255> zone_tag_;
  std::uint64_t zone_hash_ = 0;
  bool is_awaited_ = false;
  bool has_heard_a_live_task_ = false;
  Instant all_heard_at_ = kNever;
  std::uint64_t last_order_ = 0;   // See TaskRecord::order.
  std::uint64_t found_order_ = 0;  // Of the last task that may have run before this sidecar.
  std::uint64_t changes_ = 0;
};

}  // namespace shoal::sidecar
