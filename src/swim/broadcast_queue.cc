#include "swim/broadcast_queue.h"

namespace shoal::swim {

bool BroadcastQueue::Key::before(const Key& other) const {
  if (transmits != other.transmits) return transmits < other.transmits;
  if (size != other.size) return size > other.size;
  return token > other.token;
}

BroadcastQueue::BroadcastQueue(std::size_t capacity)
    : small_(capacity), large_(capacity), order_(capacity), names_(2 * capacity), taken_(kTakenMax) {}

void BroadcastQueue::drop(std::uint64_t key) {
  if (names_.find(key, [](std::uint32_t) { return true; }) == NameIndex::kNone) return;
  for (std::size_t i = 0; i < order_.size(); ++i) {
    if (order_[i].name == key) return remove(order_.size() - 1 - i);
  }
}

BroadcastQueue::Token BroadcastQueue::push(Bytes message, std::uint64_t key) {
  if (message.empty() || message.size() > kMessageBytesMax) {
    ++dropped_;
    return 0;
  }
  if (key != 0) drop(key);
  if (order_.full()) {
    remove(order_.size() - 1);
    ++dropped_;
  }
  const bool is_small = message.size() <= kSmallBytesMax;
  const std::uint32_t slot = is_small ? small_.add() : large_.add();
  SHOAL_ASSERT(is_small ? small_[slot].assign(message) : large_[slot].assign(message));
  const Token token = ++last_token_;
  const Key queued{0, static_cast<std::uint32_t>(message.size()), token, key, slot};
  names_.set(row_of(queued), key);
  insert(queued);
  return token;
}

bool BroadcastQueue::pending(Token token) const {
  for (const Key& key : order_) {
    if (key.token == token) return true;
  }
  return false;
}

std::size_t BroadcastQueue::next_fit(std::size_t budget, std::size_t overhead) const {
  std::size_t at = 0;
  while (at < order_.size()) {
    const Key& key = ranked(at);
    if (key.size + overhead <= budget) return at;
    if (budget <= overhead) return kNone;
    // Within this tier, jump to the first one that is small enough.
    const Key fits{key.transmits, static_cast<std::uint32_t>(budget - overhead), ~Token{0}, 0, 0};
    at = lower_bound(fits);
    if (at < order_.size() && ranked(at).transmits == key.transmits) return at;
  }
  return kNone;
}

std::size_t BroadcastQueue::lower_bound(const Key& key) const {
  std::size_t low = 0;
  std::size_t high = order_.size();
  while (low < high) {
    const std::size_t middle = (low + high) / 2;
    if (ranked(middle).before(key)) {
      low = middle + 1;
    } else {
      high = middle;
    }
  }
  return low;
}

void BroadcastQueue::insert(const Key& key) { order_.insert(order_.size() - lower_bound(key), key); }

void BroadcastQueue::remove(std::size_t at) {
  take_away(ranked(at));
  order_.erase(order_.size() - 1 - at);
}

void BroadcastQueue::put_back(std::uint32_t limit) {
  for (Key key : taken_) {
    ++key.transmits;
    if (key.transmits >= limit) {
      take_away(key);
    } else {
      insert(key);
    }
  }
  taken_.clear();
}

}  // namespace shoal::swim
