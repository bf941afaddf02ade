#include "sidecar/gossip/waiting_queries.h"

#include <utility>

#include "base/check.h"

namespace shoal::sidecar {

void WaitingQueries::push(const WaitingQuery& query) {
  SHOAL_ASSERT(newest_ == kNone || entries_[newest_].query.answer_by <= query.answer_by);
  Entry entry;
  entry.query = query;
  entry.older = newest_;
  const std::uint32_t place = entries_.put(entry);
  const std::uint32_t last = last_of(query.fact);
  entries_[place].next_of_fact = last == kNone ? place : std::exchange(entries_[last].next_of_fact, place);
  (newest_ == kNone ? oldest_ : entries_[newest_].newer) = place;
  newest_ = place;
  of_fact_[query.fact] = place + 1;
  ++size_;
}

bool WaitingQueries::take_overdue(Instant now, WaitingQuery& query) {
  if (now < next_deadline()) return false;
  query = entries_[oldest_].query;
  // The oldest query overall is also its task's oldest, so its predecessor in the task's circular list is the newest.
  remove(oldest_, last_of(query.fact));
  return true;
}

void WaitingQueries::remove(std::uint32_t place, std::uint32_t before) {
  const Entry entry = entries_[place];
  (entry.older == kNone ? oldest_ : entries_[entry.older].newer) = entry.newer;
  (entry.newer == kNone ? newest_ : entries_[entry.newer].older) = entry.older;
  if (before == place) {
    of_fact_[entry.query.fact] = 0;
  } else {
    entries_[before].next_of_fact = entry.next_of_fact;
    if (last_of(entry.query.fact) == place) of_fact_[entry.query.fact] = before + 1;
  }
  entries_.take_away(place);
  --size_;
}

}  // namespace shoal::sidecar
