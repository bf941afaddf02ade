// Parses the requests with which a certificate authority checks an ACME HTTP challenge.
#pragma once

#include <string_view>

namespace shoal::certificates {

/// Returns the ACME challenge token in an HTTP request line, or an empty string if the request is not a challenge. The
/// token is safe to use as a file name.
[[nodiscard]] std::string_view challenge_token_in(std::string_view line);

}  // namespace shoal::certificates
