#include "sidecar/tasks/freshness.h"

#include <algorithm>

#include "base/hash.h"

namespace shoal::sidecar {
namespace {

/// Compares two announcements, ignoring their start ids and sequence numbers.
bool same_content(const announce::Announcement& a, const announce::Announcement& b) {
  return a.port == b.port && a.pool == b.pool && a.state == b.state && a.weight == b.weight && a.role == b.role;
}

/// Returns the key of a tombstone, which remembers a past run of a task so that a delayed message cannot revive that
/// run. Each secondary backend of the task gets a separate key.
std::uint64_t start_key(const TaskRecord& record, std::uint64_t start_id) {
  const std::uint64_t key = hash64(as_bytes(record.node), start_id);
  return record.is_further() ? hash64(as_bytes(record.announcement->pool), key) : key;
}

}  // namespace

/// Classifies a message that comes from a different run of the task than the stored announcement does.
Freshness StartHistory::freshness_of_start(Instant now, const TaskRecord& record,
                                           const announce::Generation& generation) const {
  bool is_known = false;
  const std::uint64_t key = start_key(record, generation.start_id);
  for (std::size_t i = generation.start_id == 0 ? 0 : tombstones_.size(); i > 0; --i) {
    const Tombstone& tombstone = const_cast<Ring<Tombstone>&>(tombstones_)[i - 1];  // Ring has no const access.
    if (tombstone.start != key || tombstone.token != record.token || tombstone.until <= now) continue;
    if (tombstone.departed) return Freshness::kDeparted;
    if (generation.seq < tombstone.seq) return Freshness::kStale;
    is_known = is_known || generation.seq == tombstone.seq;
  }
  // Start ids are timestamps, so a lower id usually means a delayed message from an earlier run. It can also mean a new
  // run after the clock was set back. So a lower id is distrusted only while the known run is still present.
  if (record.announcement.exists() && generation.start_id < record.announcement->generation.start_id &&
      record.is_present() && !record.announcement.is_outdated()) {
    return Freshness::kEarlierStart;
  }
  return is_known ? Freshness::kAgain : Freshness::kNews;
}

Freshness StartHistory::freshness(Instant now, const TaskRecord& record, const announce::Announcement& word) const {
  const announce::Generation& said = word.generation;
  const bool is_claims = record.confirmation.has_claim_of(said.start_id);
  if (!is_claims && !record.announcement.is_of_start(said.start_id)) {
    return freshness_of_start(now, record, said);
  }
  const announce::Announcement& known = is_claims ? record.confirmation.claim() : *record.announcement;
  const bool is_gone = !is_claims && record.announcement.is_outdated();
  const bool has_departed = !is_claims && record.announcement.has_departed();
  // A task that runs shoal's Go prototype sends no start id or sequence number. Its latest message always applies, even
  // after a departure.
  if (said.start_id == 0) {
    return !has_departed && !is_gone && same_content(filled_in(word), known) ? Freshness::kRepeat : Freshness::kNews;
  }
  if (has_departed) return Freshness::kDeparted;
  if (said.seq != known.generation.seq) return said.seq > known.generation.seq ? Freshness::kNews : Freshness::kStale;
  if (is_gone) return Freshness::kAgain;
  // After a temporary departure, only an announcement with a higher sequence number brings the task back.
  return known.state == announce::TaskState::kDeparting ? Freshness::kStale : Freshness::kRepeat;
}

Freshness StartHistory::freshness(Instant now, const TaskRecord& record, const announce::Departure& word) const {
  const announce::Generation& said = word.generation;
  if (record.confirmation.has_claim_of(said.start_id)) {
    const bool is_older = said.start_id != 0 && said.seq < record.confirmation.claim().generation.seq;
    return is_older ? Freshness::kStale : Freshness::kNews;
  }
  if (!record.announcement.is_of_start(said.start_id)) {
    const Freshness judged = freshness_of_start(now, record, said);
    return judged == Freshness::kAgain ? Freshness::kNews : judged;
  }
  const announce::Generation& known = record.announcement->generation;
  const bool is_of_this_pool = word.pool.empty() || word.pool == record.announcement->pool;
  if (!is_of_this_pool || (said.start_id != 0 && said.seq < known.seq)) return Freshness::kStale;
  const bool is_away =
      record.announcement->state == announce::TaskState::kDeparting && word.returns && said.seq == known.seq;
  return record.announcement.has_departed() || is_away ? Freshness::kRepeat : Freshness::kNews;
}

announce::Announcement StartHistory::filled_in(announce::Announcement word) const {
  if (word.pool.empty()) word.pool = default_backend_;
  if (word.weight == 0) word.weight = 100;
  word.weight = std::min<std::uint16_t>(word.weight, 256);
  return word;
}

void StartHistory::bury(Instant now, const TaskRecord& record) {
  if (!record.announcement.exists() || record.announcement->generation.start_id == 0) return;
  if (tombstones_.full()) tombstones_.pop();
  tombstones_.push(Tombstone{start_key(record, record.announcement->generation.start_id), record.token,
                             record.announcement->generation.seq, record.announcement.has_departed(),
                             now + tombstone_life_});
}

}  // namespace shoal::sidecar
