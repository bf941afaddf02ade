// Encodes and decodes the body of an error response, such as {"error": "the task is stopping", "code": "stopping"}.
// The message is for people, and may change. Programs decide by the code.
#pragma once

#include <string>
#include <string_view>

#include "base/result.h"

namespace shoal::admin {

inline constexpr std::string_view kNoSuchPath = "there is no such path";
/// This is the one message about a member that lacks a feature. Commands of 1.0.0 look for the words "too old".
inline constexpr const char* kMemberTooOld = "its version of shoal is too old for this; upgrade it";

/// These two convert between a kind and its code in JSON. A code that this version does not know is ErrorKind::kOther.
[[nodiscard]] std::string_view code_of(ErrorKind kind);
[[nodiscard]] ErrorKind kind_of_code(std::string_view code);

/// Returns the body of an error response. Its field `code` names `kind`, or else the usual kind for the HTTP status.
[[nodiscard]] std::string error_json(int status, std::string_view message, ErrorKind kind = ErrorKind::kOther);

/// Decodes an error response. Error::code is `status`. The message is empty if the body has none.
[[nodiscard]] Error error_from_json(int status, std::string_view body);

}  // namespace shoal::admin
