// Encodes and decodes the body of an error response, such as {"error": "the task is stopping", "code": "stopping"}.
// The message is for people, and may change. Programs decide by the code.
#pragma once

#include <string>
#include <string_view>

#include "base/result.h"

namespace shoal::admin {

/// Returns the kind's value for a JSON field `code`.
[[nodiscard]] std::string_view code_of(ErrorKind kind);
/// Returns kOther for a code that this release does not know.
[[nodiscard]] ErrorKind kind_of_code(std::string_view code);

/// Classifies a message that has no code, because an older release wrote it or it came in a gossip message that has
/// only text. This is the one function that knows those sentences.
[[nodiscard]] ErrorKind kind_of_released_text(std::string_view message);

/// Tells the two meanings of status 404 from a path about tokens apart, which have the same code. Returns true if the
/// token is unknown, and false if the path is.
[[nodiscard]] bool is_unknown_token(std::string_view body);

/// If `kind` is kOther, the code follows from the HTTP status.
[[nodiscard]] std::string error_json(int status, std::string_view message, ErrorKind kind = ErrorKind::kOther);

/// Decodes the error response of any release. Error::code is `status`. The message is empty if the body has none.
[[nodiscard]] Error error_from_json(int status, std::string_view body);

}  // namespace shoal::admin
