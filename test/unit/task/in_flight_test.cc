// Tests how `shoal task` infers from the kernel's TCP statistics whether a connection to its worker has a request in
// flight. The values are based on recordings of connections from HAProxy 2.6 to a server, on Linux 6.18 with a 4 ms
// clock tick.
#include "task/in_flight.h"

#include <doctest/doctest.h>

namespace shoal::task::in_flight_test {
namespace {

Conversation seen(std::uint64_t received, Duration since_received, Duration since_sent, Duration since_acked) {
  Conversation out;
  out.received = received;
  out.packets_received = 1;
  out.packets_sent = 2;
  out.since_received = since_received;
  out.since_sent = since_sent;
  out.since_acked = since_acked;
  return out;
}

TEST_CASE("a connection that is kept for later has no request, but for a moment after its last answer") {
  CHECK(has_request(seen(3264, 100ms, 100ms, 60ms)));
  // The last request and response fall in the same clock tick, but an ACK arrived about 40 ms later. So the response
  // came last, because a new request would have carried that ACK itself.
  CHECK_FALSE(has_request(seen(3264, 1436ms, 1436ms, 1392ms)));
  CHECK_FALSE(has_request(seen(68, 1536ms, 1428ms, 1428ms)));  // The worker responded 108 ms after the request.
  CHECK_FALSE(has_request(seen(0, 20ms, 20ms, 20ms)));         // The client has connected but sent nothing.
}

TEST_CASE("a request that the worker works on is in flight, however long it takes") {
  CHECK(has_request(seen(9938, 1636ms, 1652ms, 1636ms)));
  CHECK(has_request(seen(9938, 600s, 601s, 600s)));
}

TEST_CASE("the first request of a connection is in flight, although it came in the tick of the connect") {
  Conversation it = seen(46, 30800ms, 30800ms, 30800ms);
  it.packets_received = 1;
  it.packets_sent = 0;
  CHECK(has_request(it));
}

TEST_CASE("a request in the same tick as the answer before it is in flight for as long as most requests take") {
  Conversation it = seen(7757, 4320ms, 4320ms, 4320ms);
  it.packets_received = 114;
  it.packets_sent = 113;
  CHECK(has_request(it));
  it.since_received = it.since_sent = it.since_acked = 6s;
  // The timestamps are equal, so they do not show whether a request or a response came last. The connection may
  // therefore be idle, and it counts as busy for only 6 s.
  CHECK_FALSE(has_request(it));
}

TEST_CASE("an answer in several packets, acknowledged at once, keeps nobody waiting for long") {
  Conversation it = seen(68, 1104ms, 1104ms, 1104ms);
  it.packets_received = 1;
  it.packets_sent = 2;
  CHECK(has_request(it));
  it.since_received = it.since_sent = it.since_acked = 3104ms;
  CHECK_FALSE(has_request(it));
}

TEST_CASE("what waits in a queue is in flight") {
  Conversation it = seen(68, 60s, 60s, 50s);
  it.unread = 1;
  CHECK(has_request(it));
  it.unread = 0;
  it.unsent = 2'000'000;  // The client reads slowly.
  CHECK(has_request(it));
}

TEST_CASE("a worker that talks without being asked is in the middle of something") {
  CHECK(has_request(seen(0, 10s, 1s, 1s)));
  CHECK_FALSE(has_request(seen(0, 10s, 6s, 6s)));
}

TEST_CASE("a stream may pause for as long as it has talked") {
  CHECK(has_request(seen(2938, 1196ms, 188ms, 188ms)));
  CHECK(has_request(seen(2938, 60s, 15s, 15s)));
  CHECK_FALSE(has_request(seen(2938, 3216ms, 1700ms, 1700ms)));
}

TEST_CASE("an answer that took long is over soon for who has seen it being made") {
  Conversation it = seen(2861, 3752ms, 700ms, 700ms);
  CHECK(has_request(it));  // This could be a pause in a response that has streamed for 3 s.
  it.since_waiting = 750ms;
  CHECK_FALSE(has_request(it));
  // If the client was last seen waiting 3 s ago, the response may have streamed for 2.3 s. A stream may pause for as
  // long as it has run, so it still counts after 700 ms of silence.
  it.since_waiting = 3s;
  CHECK(has_request(it));
}

TEST_CASE("an upload is in flight while it pauses, too") { CHECK(has_request(seen(5'000'000, 5s, 20s, 5s))); }

TEST_CASE("where HAProxy has counted no request, only a clear one counts") {
  CHECK(counts_as_request(seen(68, 1s, 3s, 1s), Evidence::kClear));
  // Data that arrives 4 ms after a response may be just an HTTP/2 control frame.
  CHECK_FALSE(counts_as_request(seen(68, 996ms, 1s, 996ms), Evidence::kClear));
  CHECK_FALSE(counts_as_request(seen(68, 4ms, 4ms, 4ms), Evidence::kClear));
  CHECK_FALSE(counts_as_request(seen(0, 1s, 3s, 1s), Evidence::kClear));
  Conversation first = seen(68, 0ms, 0ms, 0ms);
  first.packets_sent = 0;
  CHECK(counts_as_request(first, Evidence::kClear));
  first.client_closed = true;
  CHECK_FALSE(counts_as_request(first, Evidence::kClear));
  CHECK(counts_as_request(first, Evidence::kLikely));
  CHECK_FALSE(is_abandoned(first));
  first.is_accepted = false;
  CHECK(is_abandoned(first));
}

TEST_CASE("between requests that keep coming, an answer ends a request at once") {
  CHECK_FALSE(counts_as_request(seen(68, 4ms, 4ms, 4ms), Evidence::kCurrent));
  CHECK_FALSE(counts_as_request(seen(68, 100ms, 96ms, 60ms), Evidence::kCurrent));
  CHECK(counts_as_request(seen(68, 0ms, 4ms, 0ms), Evidence::kCurrent));
  CHECK(counts_as_request(seen(68, 100ms, 100ms, 100ms), Evidence::kCurrent));
  CHECK(counts_as_request(seen(2938, 60s, 15s, 15s), Evidence::kCurrent));
  CHECK_FALSE(is_long(seen(68, 0ms, 4ms, 0ms), Evidence::kCurrent));
  CHECK(is_long(seen(68, 0ms, 1s, 0ms), Evidence::kCurrent));  // The client is still uploading.
}

TEST_CASE("a connection that looks idle counts if it carries HTTP/2, or if any open one does") {
  Conversation it = seen(68, 9s, 8s, 8s);
  CHECK_FALSE(counts_as_request(it, Evidence::kLikely));
  CHECK(counts_as_request(it, Evidence::kOpen));
  it.is_multiplexed = true;
  CHECK(counts_as_request(it, Evidence::kLikely));
  CHECK(counts_as_request(it, Evidence::kCurrent));
  CHECK_FALSE(counts_as_request(it, Evidence::kClear));
}

}  // namespace
}  // namespace shoal::task::in_flight_test
