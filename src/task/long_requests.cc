#include "task/long_requests.h"

#include <algorithm>

namespace shoal::task {
namespace {

// HAProxy takes a returning server back, and sends it the queued requests, within this time.
constexpr Duration kQueueServedWithin = 1s;

/// Returns true if the connection had a slow request in the snapshot `before`, and the worker has since finished
/// responding. A response counts as finished if the connection is idle or has received another request.
bool was_answered(const Conversation& before, const Conversation& now) {
  if (!has_request(before) || is_fresh(before) || now.packets_sent == before.packets_sent) return false;
  return now.received != before.received || !has_request(now);
}

}  // namespace

void LongRequests::begin(Instant now, std::span<const Connection> open, std::uint64_t requests, std::uint32_t guess) {
  open = open.first(std::min(open.size(), kFollowedMax));
  followed_.assign(open.begin(), open.end());
  idle_ = guess <= 2 && requests < open.size() ? open.size() - requests : 0;
  trusts_answers_ = guess == 1;
  is_without_connections_ = have_ended_ = false;
  began_ = now;
}

void LongRequests::update(Instant now, std::span<const Connection> open) {
  for (const Connection& connection : open) {
    const Conversation& it = connection.conversation;
    if (is_waiting(it) && it.since_received < now - began_) slowest_ = std::max(slowest_, it.since_received);
  }
  const std::size_t ended = std::erase_if(followed_, [&](const Connection& before) {
    const auto found = std::find_if(open.begin(), open.end(), [&](const Connection& it) { return it.id == before.id; });
    return found == open.end() || (trusts_answers_ && was_answered(before.conversation, found->conversation));
  });
  if (ended > 0) have_ended_ = followed_.size() <= idle_;
  if (is_without_connections_ && now - began_ >= kQueueServedWithin) have_ended_ = true;
}

}  // namespace shoal::task
