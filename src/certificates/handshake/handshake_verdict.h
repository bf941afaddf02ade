#pragma once

#include <cstdint>
#include <string>

namespace shoal::certificates {

// What a client thinks of the certificate that the proxy serves for a host.
struct HandshakeVerdict {
  enum class Kind : std::uint8_t {
    kAccepted,
    kUntrusted,  // The chain leads to no trusted root, and nothing else is wrong.
    kRefused,    // Clients fail whichever roots they trust, for example because a certificate has expired.
    kUnknown,    // shoal cannot judge.
  };

  Kind kind = Kind::kUnknown;
  std::string fault;                   // One clause without a full stop. It is public, so it names no file.
  std::string fix;                     // One imperative clause, which may name settings by their keys.
  std::string issuer;                  // The issuer of the served certificate, such as "Let's Encrypt R11".
  std::int64_t leaf_not_after_ms = 0;  // The Unix time at which the served certificate expires, or 0 if none was seen.

  bool operator==(const HandshakeVerdict&) const = default;
};

}  // namespace shoal::certificates
