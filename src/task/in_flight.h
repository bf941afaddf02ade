// Whether a connection to the worker has a request in flight, by what the kernel tells of it. Nothing of what is said
// there is read, so it holds for every protocol in which somebody asks and the worker answers. Pure.
//
//   bytes that the worker has not read, or the client has not got   in flight
//   the client had the last word                                    in flight: an answer is being made, or an upload
//                                                                   goes on
//   the worker had the last word                                    answered, or a stream that pauses: in flight until
//                                                                   it has been silent for longer than it had talked,
//                                                                   which began at the latest when the client was last
//                                                                   seen to wait
//   both in one tick of the kernel's clock, which has 1 to 10 ms    answered, if an ack came later than the request:
//                                                                   it was for the answer. In flight, if the worker has
//                                                                   never sent anything. Else unclear: in flight for
//                                                                   some seconds
//
// A connection that HAProxy keeps for later is in flight for no more than a moment after its last answer. With HTTP/2
// none of this holds: a request may wait behind any number of answers, and the client sends after each answer.
#pragma once

#include <cstdint>

#include "base/time.h"

namespace shoal::task {

struct Conversation {
  std::uint64_t received = 0;          // Bytes, in its whole life.
  std::uint32_t packets_received = 0;  // With data.
  std::uint32_t packets_sent = 0;
  std::uint32_t unread = 0;  // Of these, those that wait for the worker.
  std::uint32_t unsent = 0;  // Bytes of the worker's that the client has not acknowledged.
  // Since the last packet with data of the client's, of the worker's, and the last packet at all that acknowledged.
  Duration since_received{};
  Duration since_sent{};
  Duration since_acked{};
  /// Since a look that found the client waiting.
  Duration since_waiting = Duration::max();
  bool is_accepted = true;
  bool client_closed = false;
  bool is_multiplexed = false;  // The worker speaks HTTP/2.
};

/// What it takes for a connection to count as a request.
enum class Evidence : std::uint8_t {
  kClear,    // A request that no protocol explains otherwise: for where HAProxy has counted none.
  kCurrent,  // As kLikely, without the moment after an answer: for finding a gap while requests keep coming.
  kLikely,   // By the table above; any open connection of HTTP/2.
  kOpen,     // That it is open.
};

/// The client had the last word.
[[nodiscard]] bool is_waiting(const Conversation& it);
[[nodiscard]] bool has_request(const Conversation& it);
/// The client has given up before the worker accepted it, as a check does with a worker that hangs.
[[nodiscard]] inline bool is_abandoned(const Conversation& it) { return it.client_closed && !it.is_accepted; }
[[nodiscard]] bool counts_as_request(const Conversation& it, Evidence evidence);
/// Its client has just sent something.
[[nodiscard]] bool is_fresh(const Conversation& it);
/// Of one that counts: it may be more than a request of a few milliseconds.
[[nodiscard]] bool is_long(const Conversation& it, Evidence evidence);

}  // namespace shoal::task
