// How a connection that failed is told to people.
#pragma once

#include <cstddef>
#include <cstdint>
#include <string>

#include "base/bytes.h"
#include "tls/credentials.h"

namespace shoal::tls {

struct Failure {
  int code = 0;             // The library's error.
  int alert = 0;            // What the server said, where that is an alert.
  std::uint32_t flags = 0;  // What the library holds against the server's certificate.
  std::string refusal;      // What the verdict holds against it.
  bool has_seen_certificate = false;
  bool is_tls13 = false;
  int message_type = 0;          // Of the handshake message that the library was reading; 0 for none.
  std::size_t message_size = 0;  // As its header says.
  Bytes message;                 // As much of it as has come, without the header.
};

/// The library has refused the kind of signature in a key exchange of TLS 1.2.
[[nodiscard]] bool may_be_about_pss(const Failure& failure);

/// `names`: the files, for their names alone.
[[nodiscard]] std::string words_for(const Failure& failure, const Files& names, Credentials& credentials,
                                    std::int64_t wall_seconds);

}  // namespace shoal::tls
