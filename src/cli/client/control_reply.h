// Turns a response from the control socket that is not a success into an exit code and a message.
#pragma once

#include <string>

#include "base/result.h"
#include "cli/outcome.h"

namespace shoal::cli {

/// Holds an HTTP response from the control socket.
struct ControlReply {
  int status = 0;
  std::string body;
};

/// Returns true if the response confirms a request that has no result. Another program on the socket may answer 200
/// too, so the body must be a JSON object, as shoal's is.
[[nodiscard]] bool is_confirmation(const ControlReply& reply);

/// Error::code is the exit code: 75 for the statuses 503 and 504, and otherwise 1. The message is safe to print.
[[nodiscard]] Error error_in(const ControlReply& reply);

}  // namespace shoal::cli
