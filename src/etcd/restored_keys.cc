#include "etcd/restored_keys.h"

#include <charconv>
#include <utility>

#include "base/hash.h"

namespace shoal::etcd {
namespace {

constexpr Duration kReviewHeldEvery = 200ms;
// A live task whose key has got an earlier value back renews its lease first, and corrects the value right afterwards.
constexpr Duration kCorrectedWithin = 1s;

std::uint64_t key_hash_of(const Watcher::Change& change) { return hash64(as_bytes(change.key)); }
std::uint64_t pair_hash_of(const Watcher::Change& change) {
  return hash64(as_bytes(change.value), key_hash_of(change));
}

/// Removes the first line from `text`. Returns false if that line does not begin with a number.
template <typename Number>
bool take_number_line(std::string_view& text, Number& out) {
  const bool is_number = std::from_chars(text.data(), text.data() + text.size(), out).ec == std::errc{};
  const std::size_t end = text.find('\n');
  text.remove_prefix(end == std::string_view::npos ? text.size() : end + 1);
  return is_number;
}

}  // namespace

RestoredKeys::RestoredKeys(Watcher& watcher, Calls& calls, Rng rng, std::string_view saved)
    : watcher_(watcher), probe_(calls, rng) {
  if (saved.empty() || !take_number_line(saved, revision_)) return;
  for (std::uint64_t hash = 0; take_number_line(saved, hash);) saved_.insert(hash);
}

std::string RestoredKeys::text() const {
  std::string out = std::to_string(revision_) + "\n";
  for (const auto& [key, pair] : passed_) out.append(std::to_string(pair)).append("\n");
  return out;
}

/// Nothing could prove a key without a lease, and a value that is too long has no effect, so neither is held back.
bool RestoredKeys::has_come_back(const Watcher::Change& change) const {
  if (change.removed || change.too_long || change.lease == 0 || change.modified > revision_) return false;
  const auto passed = passed_.find(key_hash_of(change));
  return passed != passed_.end() ? passed->second != pair_hash_of(change) : !saved_.contains(pair_hash_of(change));
}

void RestoredKeys::forget(std::string_view key) {
  const auto held = held_.find(key);
  if (held == held_.end()) return;
  probe_.remove(held->second.id);
  held_.erase(held);
}

void RestoredKeys::record(const Watcher::Change& change) {
  has_news_ = true;
  if (change.removed) return void(passed_.erase(key_hash_of(change)));
  passed_[key_hash_of(change)] = pair_hash_of(change);
}

bool RestoredKeys::take_change(Instant now, Watcher::Change& change) {
  while (watcher_.take_change(change)) {
    forget(change.key);
    if (!has_come_back(change)) {
      record(change);
      return true;
    }
    held_[std::string(change.key)] = {std::string(change.value), change.lease, ++last_id_};
    review_at_ = now;
  }
  while (!due_.empty()) {
    given_key_ = std::move(due_.front());
    due_.pop_front();
    const auto held = held_.find(given_key_);
    if (held == held_.end() || !held->second.is_due) continue;
    given_value_ = std::move(held->second.value);
    forget(given_key_);
    change = {.key = given_key_, .value = given_value_, .lease = watcher_.lease_of(given_key_)};
    record(change);
    return true;
  }
  if (!watcher_.has_read()) return false;
  if (!saved_.empty()) saved_ = {};
  const bool has_gone_back = watcher_.revision() < revision_;
  revision_ = watcher_.revision();
  if (std::exchange(has_news_, false) || has_gone_back) ++changes_;
  return false;
}

void RestoredKeys::on_deadline(Instant now) {
  if (now >= review_at_) review(now);
  probe_.on_deadline(now);
}

void RestoredKeys::review(Instant now) {
  review_at_ = held_.empty() ? kNever : now + kReviewHeldEvery;
  if (!watcher_.is_current()) {
    // A restart of etcd extends all leases, and we would miss a key's expiry. So each wait begins again afterwards.
    probe_.clear();
    for (auto& [key, held] : held_) held.passes_at = kNever;
    return;
  }
  std::unordered_set<std::uint32_t> renewed;
  for (LeaseProbe::Result result; probe_.take_result(result);) {
    if (result.finding == LeaseProbe::Finding::kRenewed) renewed.insert(result.subject.id);
  }
  for (auto& [key, held] : held_) {
    if (held.passes_at == kNever) {
      held.passes_at = now + kWaitMax;
      probe_.add(now, {held.id, held.lease, now});
    }
    if (renewed.contains(held.id)) {
      held.passes_at = earlier(held.passes_at, now + kCorrectedWithin);
      probe_.remove(held.id);
    }
    // The Watcher reports no change if a key is written again with the same value and another lease.
    const bool passes = now >= held.passes_at || watcher_.lease_of(key) != held.lease;
    if (passes && !std::exchange(held.is_due, true)) due_.push_back(key);
  }
}

}  // namespace shoal::etcd
