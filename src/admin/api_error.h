// Encodes and decodes the body of an error response, such as {"error": "the task is stopping", "code": "stopping"}.
// The message is for people, and may change. Programs decide by the code.
#pragma once

#include <string>
#include <string_view>

#include "base/result.h"

namespace shoal::admin {

/// This is the message for a path that the process does not have. Like the other sentences that the next function
/// recognises, it must not change.
inline constexpr std::string_view kNoSuchPath = "there is no such path";

/// This is the one message about a member that lacks a feature. Commands of 1.0.0 look for the words "too old".
inline constexpr const char* kMemberTooOld = "its version of shoal is too old for this; upgrade it";

/// Classifies a message that has no code, because an older release wrote it or it came in a gossip message that has
/// only text.
[[nodiscard]] ErrorKind kind_of_released_text(std::string_view message);

/// Returns the body of an error response. Its field `code` names `kind`, or else the usual kind for the HTTP status.
[[nodiscard]] std::string error_json(int status, std::string_view message, ErrorKind kind = ErrorKind::kOther);

/// Decodes the error response of any release. Error::code is `status`. The message is empty if the body has none.
[[nodiscard]] Error error_from_json(int status, std::string_view body);

}  // namespace shoal::admin
