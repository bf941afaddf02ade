// Parses the address of HAProxy's runtime socket.
#pragma once

#include <string>
#include <string_view>

#include "config/config.h"

namespace shoal::config {

/// Parses "PATH", "ipv4@ADDRESS:PORT", "ipv6@[ADDRESS]:PORT", "abns@NAME" or "master@PATH". Also accepts HAProxy's
/// other spellings ("unix@PATH", "tcp@...", a bare ADDRESS:PORT), URLs, and a whole line from haproxy.cfg such as
/// `stats socket PATH level admin`. Sets `out.text` to a canonical form, so that different spellings of one socket
/// compare equal. Returns an error message, or "" on success.
[[nodiscard]] std::string read_runtime_socket(std::string_view text, RuntimeSocket& out);

/// Returns the path in "unix:///path", "unix:/path" or "unix@/path". Returns any other text unchanged.
[[nodiscard]] std::string_view without_unix_scheme(std::string_view text);

}  // namespace shoal::config
