#include "task/in_flight.h"

#include <algorithm>

#include "base/check.h"

namespace shoal::task {
namespace {

/// A client that has more to ask does so sooner.
constexpr Duration kPause = 400ms;
/// An answer of several packets is acknowledged at once, so that little tells it from a request which came right behind
/// another answer. Few requests take longer than this.
constexpr Duration kUnclearMost = 3s;
/// Where the worker has sent no more packets than it got, such answers are few, and a request is the likelier.
constexpr Duration kLikelyMost = 6s;
/// What a client of HTTP/2 sends in reply to an answer comes sooner.
constexpr Duration kReplyWithin = 100ms;
/// An answer has been acknowledged by then.
constexpr Duration kAcknowledgedWithin = 50ms;
constexpr Duration kLongRequest = 500ms;

/// The last words of both, and nothing was acknowledged later.
bool is_in_one_tick(const Conversation& it) {
  return it.since_received == it.since_sent && it.since_acked >= it.since_received;
}

/// `pause`: for how long after an answer another request is expected.
bool is_busy(const Conversation& it, Duration pause) {
  if (is_waiting(it) || it.unsent > 0) return true;
  if (it.received == 0 && it.since_received <= it.since_sent) return false;  // Connected, and nothing said yet.
  if (is_in_one_tick(it)) {
    return it.since_sent < (it.packets_sent <= it.packets_received ? kLikelyMost : kUnclearMost);
  }
  const Duration talked = std::min(it.since_received, it.since_waiting) - it.since_sent;
  return it.since_sent < std::max(pause, talked);
}

bool has_clear_request(const Conversation& it) {
  if (it.client_closed || it.received == 0) return false;
  return it.packets_sent == 0 || it.since_sent - it.since_received >= kReplyWithin;
}

}  // namespace

bool is_waiting(const Conversation& it) {
  if (it.unread > 0) return true;
  if (it.received == 0) return false;
  return it.since_received < it.since_sent || it.packets_sent == 0;
}

bool has_request(const Conversation& it) { return is_busy(it, kPause); }

bool counts_as_request(const Conversation& it, Evidence evidence) {
  const bool may_hide_request = it.is_multiplexed && it.received > 0;
  switch (evidence) {
    case Evidence::kClear: return has_clear_request(it);
    case Evidence::kCurrent:
      return may_hide_request || is_waiting(it) || (it.since_received >= kAcknowledgedWithin && is_busy(it, {}));
    case Evidence::kLikely: return may_hide_request || has_request(it);
    case Evidence::kOpen: return true;
  }
  SHOAL_UNREACHABLE();
}

bool is_fresh(const Conversation& it) { return it.received > 0 && it.since_received < kPause; }

bool is_long(const Conversation& it, Evidence evidence) {
  return evidence == Evidence::kOpen || it.is_multiplexed || std::max(it.since_received, it.since_sent) >= kLongRequest;
}

}  // namespace shoal::task
