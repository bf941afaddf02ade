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

/// ExitCodes gives the exit code for each way in which a response can fail. New requests should use the defaults.
struct ExitCodes {
  int denied = kExitFailed;    // The status is 403.
  int later = kExitTemporary;  // The status is 503 or 504.
  int refused = kExitFailed;   // The response has any other error status.
  int garbled = kExitFailed;   // The status is 200, but the body cannot be parsed.
};

/// Returns true if the response confirms a request that has no result. Another program on the socket may answer 200
/// too, so the body must be a JSON object, as shoal's is.
[[nodiscard]] bool is_confirmation(const ControlReply& reply);

/// Error::code is the exit code, and the message is safe to print.
[[nodiscard]] Error error_in(const ControlReply& reply, const ExitCodes& codes = {});

}  // namespace shoal::cli
