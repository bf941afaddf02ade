// Infers from the kernel's TCP statistics whether a connection to the worker (the user's server) has a request in
// flight. The payload is never read, so this works for any request-response protocol. The functions do no I/O. The
// rules are:
//
//   - If the worker has unread bytes, or the client has not acknowledged all bytes, a request is in flight.
//   - If the client sent data last, a request is in flight. The worker is preparing a response or receiving an upload.
//   - If the worker sent data last, the response is either complete or a stream that has paused. It counts as in
//     flight until the pause is longer than the response had lasted, so a stream that has run for 10 s may pause for
//     10 s. The response is assumed to have begun when the client was last seen waiting, or else with the request.
//   - If both sides last sent data within one tick of the kernel's clock (1 to 10 ms), the timestamps do not show who
//     was last. If an ACK arrived in a later tick, the worker was last, because a new request would itself have
//     acknowledged the worker's data. If the worker has never sent anything, the client was last. Otherwise the
//     connection counts as in flight for a few seconds.
//
// So an idle keep-alive connection from HAProxy counts as in flight only briefly after its last response. These rules
// do not work for HTTP/2, where a request may be pending behind any number of responses, and the client sends frames
// after each response.
#pragma once

#include <cstdint>

#include "base/time.h"

namespace shoal::task {

struct Conversation {
  std::uint64_t received = 0;          // Counts all bytes received on the connection.
  std::uint32_t packets_received = 0;  // The two packet counters include only packets that carry data.
  std::uint32_t packets_sent = 0;
  std::uint32_t unread = 0;  // Counts the received bytes that the worker has not read.
  std::uint32_t unsent = 0;  // Counts the bytes that the worker wrote and the client has not acknowledged.
  // The next three fields hold the time since the client last sent data, since the worker last sent data, and since the
  // last ACK arrived.
  Duration since_received{};
  Duration since_sent{};
  Duration since_acked{};
  /// This is the time since a poll last found the client waiting for a response.
  Duration since_waiting = Duration::max();
  bool is_accepted = true;
  bool client_closed = false;
  bool is_multiplexed = false;  // True if the worker speaks HTTP/2.
};

/// Selects how much evidence is needed to count a connection as having a request in flight.
enum class Evidence : std::uint8_t {
  kClear,  // Counts only unmistakable requests. This is used when HAProxy itself reports no requests.
  // Works like kLikely, but without the brief minimum time for which a connection counts as busy after a response. This
  // finds gaps in continuous traffic.
  kCurrent,
  kLikely,  // Applies the rules at the top of this file, and counts every HTTP/2 connection that has been used.
  kOpen,    // Counts every open connection.
};

/// Returns true if the client sent data last or the worker has unread bytes, so the client appears to be waiting for a
/// response.
[[nodiscard]] bool is_waiting(const Conversation& it);
[[nodiscard]] bool has_request(const Conversation& it);
/// Returns true if the client closed the connection before the worker accepted it, as a health check does when the
/// worker hangs.
[[nodiscard]] inline bool is_abandoned(const Conversation& it) { return it.client_closed && !it.is_accepted; }
[[nodiscard]] bool counts_as_request(const Conversation& it, Evidence evidence);
/// Returns true if the client has sent data within the last fraction of a second.
[[nodiscard]] bool is_fresh(const Conversation& it);
/// Returns true if the connection's request may be long-running. The result is meaningful only if `counts_as_request`
/// is true.
[[nodiscard]] bool is_long(const Conversation& it, Evidence evidence);

}  // namespace shoal::task
