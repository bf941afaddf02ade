// ErrorKind classifies a failure, so that code can react to it without reading its message.
#pragma once

#include <cstdint>

namespace shoal {

enum class ErrorKind : std::uint8_t {
  kOther,
  kInvalid,   // The request is malformed.
  kDenied,    // The caller lacks the right.
  kNotFound,  // The member or token that the request names does not exist.
  kRefused,   // The request is not possible in the process's role or state.
  kTooOld,    // The process that was asked runs a release without this path or feature.
  kBusy,      // The request is not possible yet, and a retry may succeed.
  kStopping,  // The task is stopping.
  kTimedOut,  // The process that was asked got no answer from another member.
  // The remaining kinds have no code in JSON.
  kMemberFailed,  // Gossip has declared the member failed.
  kAbsent,        // No process listens on the socket.
  kSilent,        // The connection succeeded, but no complete response arrived.
  kGarbled,       // The response cannot be parsed.
  kInterrupted,   // The command has received a signal.
};

}  // namespace shoal
