// Queries that wait for HAProxy: the oldest first, and found by their task.
#pragma once

#include <cstddef>
#include <cstdint>

#include "base/containers.h"
#include "base/time.h"
#include "sidecar/gossip/answers.h"

namespace shoal::sidecar {

struct WaitingQuery {
  std::uint64_t ref = 0;
  std::uint32_t fact = 0;
  Question asked;
  Instant answer_by{};
};

class WaitingQueries {
 public:
  WaitingQueries(std::size_t queries_max, std::size_t facts_max)
      : queries_max_(queries_max), entries_(queries_max), of_fact_(facts_max) {}

  [[nodiscard]] bool full() const { return size_ == queries_max_; }
  [[nodiscard]] std::size_t size() const { return size_; }
  /// REQUIRES: not full; its `answer_by` is no earlier than that of any other.
  void push(const WaitingQuery& query);
  [[nodiscard]] Instant next_deadline() const { return oldest_ == kNone ? kNever : entries_[oldest_].query.answer_by; }
  /// False when no query has waited for so long.
  [[nodiscard]] bool take_overdue(Instant now, WaitingQuery& query);

  /// Calls `visit(query)` for each of this task's queries, the oldest first, for which `is_over(query)`; it waits no
  /// longer.
  template <typename Condition, typename Visit>
  void take(std::uint32_t fact, Condition&& is_over, Visit&& visit) {
    const std::uint32_t last = last_of(fact);
    if (last == kNone) return;
    std::uint32_t before = last;
    std::uint32_t place = entries_[last].next_of_fact;
    for (bool is_last = false; !is_last;) {
      is_last = place == last;
      const WaitingQuery query = entries_[place].query;
      const std::uint32_t next = entries_[place].next_of_fact;
      if (is_over(query)) {
        remove(place, before);
        visit(query);
      } else {
        before = place;
      }
      place = next;
    }
  }

 private:
  static constexpr std::uint32_t kNone = UINT32_MAX;
  struct Entry {
    WaitingQuery query;
    std::uint32_t older = kNone, newer = kNone;
    std::uint32_t next_of_fact = kNone;  // In a ring: behind the last comes the first.
  };

  [[nodiscard]] std::uint32_t last_of(std::uint32_t fact) const { return of_fact_[fact] - 1; }
  /// `before`: the one before it in its task's ring.
  void remove(std::uint32_t place, std::uint32_t before);

  std::size_t queries_max_;
  std::size_t size_ = 0;
  Pool<Entry> entries_;
  ZeroedArray<std::uint32_t> of_fact_;  // Its last entry, plus 1; 0 = none.
  std::uint32_t oldest_ = kNone, newest_ = kNone;
};

}  // namespace shoal::sidecar
