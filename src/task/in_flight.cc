#include "task/in_flight.h"

#include <algorithm>

#include "base/check.h"

namespace shoal::task {
namespace {

/// A connection counts as busy for this long after a response, because the client may be about to send another request.
/// A much shorter time would stop the worker between two such requests, and a longer time would delay drains.
constexpr Duration kPause = 400ms;
/// If the client's last data, the worker's last data and the last ACK all fall in one tick of the kernel's clock, the
/// connection counts as busy for this long, which is enough for most requests. Two sequences give such timestamps:
///   - A request, its response, and an immediate ACK. The connection is idle. TCP usually acknowledges at once only if
///     the response has several packets, and otherwise delays the ACK to a later tick.
///   - A response, and then the next request, which carries the ACK. The connection is busy.
constexpr Duration kUnclearMost = 3s;
/// Replaces kUnclearMost if the worker has sent no more packets than it received. Its responses then mostly fit in one
/// packet and get a delayed ACK, so an ACK in the same tick probably came with a new request.
constexpr Duration kLikelyMost = 6s;
/// An HTTP/2 client sends control frames within this time after a response, so only later data is clearly a new
/// request.
constexpr Duration kReplyWithin = 100ms;
/// A client is expected to acknowledge a response within this time, which is just above Linux's usual delayed-ACK
/// timeout of 40 ms.
constexpr Duration kAcknowledgedWithin = 50ms;
/// A request counts as long once either side has been silent for this time. A drain may give up waiting for a stream of
/// short requests, but waits for long requests, so a much larger value would interrupt slow requests.
constexpr Duration kLongRequest = 500ms;

/// Returns true if both sides last sent data in the same kernel clock tick, and no later ACK reveals the order.
bool is_in_one_tick(const Conversation& it) {
  return it.since_received == it.since_sent && it.since_acked >= it.since_received;
}

/// `pause` is the minimum time for which the connection stays busy after a response, in case another request follows.
bool is_busy(const Conversation& it, Duration pause) {
  if (is_waiting(it) || it.unsent > 0) return true;
  // The client has connected, but neither side has sent data yet.
  if (it.received == 0 && it.since_received <= it.since_sent) return false;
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
