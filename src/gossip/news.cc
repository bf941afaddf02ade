#include "gossip/news.h"

#include "base/containers.h"

namespace shoal::gossip {
namespace {

template <typename Event>
void append_events(const FixedVector<Event>& from, FixedVector<Event>& to) {
  for (const Event& event : from) {
    if (!to.full()) to.push_back(event);
  }
}

}  // namespace

void collect_news(const serf::Outbox& outbox, serf::Outbox& news) {
  append_events(outbox.members, news.members);
  append_events(outbox.queries, news.queries);
  append_events(outbox.responses, news.responses);
  append_events(outbox.joins, news.joins);
  append_events(outbox.strangers, news.strangers);
  append_events(outbox.conflicts, news.conflicts);
  append_events(outbox.renames, news.renames);
  append_events(outbox.blocked, news.blocked);
  append_events(outbox.foreign, news.foreign);
  append_events(outbox.user_events, news.user_events);
  append_events(outbox.keyring_changes, news.keyring_changes);
  news.left = news.left || outbox.left;
  news.replaced = news.replaced || outbox.replaced;
}

}  // namespace shoal::gossip
