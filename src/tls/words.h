// Turns the failure of a TLS connection into an error message for users.
#pragma once

#include <cstddef>
#include <cstdint>
#include <string>

#include "base/bytes.h"
#include "tls/credentials.h"

namespace shoal::tls {

struct Failure {
  int code = 0;             // This is the Mbed TLS error code.
  int alert = 0;            // This is the TLS alert that the server sent, if it sent an alert.
  std::uint32_t flags = 0;  // These are Mbed TLS's verification errors for the server's certificate.
  std::string refusal;      // This is ChainVerifier's explanation of why it rejected the server's certificate.
  bool has_seen_certificate = false;
  bool is_tls13 = false;
  bool speaks_http1 = false;
  int message_type = 0;          // This is the type of the handshake message that Mbed TLS was reading, or 0.
  std::size_t message_size = 0;  // This is the handshake message's size according to its header.
  Bytes message;                 // Holds the part of the handshake message's body that has arrived.
};

/// Returns true if Mbed TLS rejected a TLS 1.2 ServerKeyExchange in the way that it does for an RSA-PSS signature.
[[nodiscard]] bool may_be_about_pss(const Failure& failure);

/// Returns the error message for `failure`. Only the file names in `names` are used, and not the contents.
[[nodiscard]] std::string words_for(const Failure& failure, const Files& names, Credentials& credentials,
                                    std::int64_t wall_seconds);

}  // namespace shoal::tls
