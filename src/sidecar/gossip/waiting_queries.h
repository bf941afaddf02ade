// WaitingQueries holds the queries from `shoal task` processes that the sidecar cannot answer until HAProxy has applied
// a change. Each query is in two linked lists: a global list ordered by deadline, and a circular list of its task's
// queries. A `fact` is the index of a task's record.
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
  /// REQUIRES: !full(), and `query.answer_by` is no earlier than that of any waiting query.
  void push(const WaitingQuery& query);
  [[nodiscard]] Instant next_deadline() const { return oldest_ == kNone ? kNever : entries_[oldest_].query.answer_by; }
  /// Removes the oldest query and stores it in `query` if its deadline has passed. Returns false otherwise.
  [[nodiscard]] bool take_overdue(Instant now, WaitingQuery& query);

  /// Removes each of the task's queries for which `is_over(query)` is true, oldest first, and passes it to `visit`.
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
    std::uint32_t next_of_fact = kNone;  // Links to the task's next query. The newest links back to the oldest.
  };

  [[nodiscard]] std::uint32_t last_of(std::uint32_t fact) const { return of_fact_[fact] - 1; }
  /// Removes the entry at index `place`. `before` is its predecessor in the task's circular list.
  void remove(std::uint32_t place, std::uint32_t before);

  std::size_t queries_max_;
  std::size_t size_ = 0;
  Pool<Entry> entries_;
  ZeroedArray<std::uint32_t> of_fact_;  // Holds, per task, the index of its newest entry plus 1, or 0 if it has none.
  std::uint32_t oldest_ = kNone, newest_ = kNone;
};

}  // namespace shoal::sidecar
