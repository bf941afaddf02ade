// Makes a TLS handshake only to see which certificates a server sends. Nothing is verified here, so that the server
// sees an ordinary connection even if its certificate is bad. tls/chain_audit judges the certificates.
#pragma once

#include <cstdint>
#include <functional>
#include <string>

#include "base/bytes.h"

namespace shoal::tls {

/// The caller's connection to the server. Both functions may block. A failure to send is not reported, because the
/// server's alert may still be waiting to be received.
struct InspectedStream {
  std::function<void(Bytes)> send;
  std::function<std::size_t(MutableBytes)> receive;  // Returns 0 if no more bytes will come.
};

struct Inspection {
  enum class End : std::uint8_t {
    kComplete,
    kCutOff,       // The connection ended in the middle of the handshake.
    kNotTls,       // The server speaks another protocol.
    kUnknownName,  // The server has no certificate for the name.
    kServerFault,  // The server has reported an internal error.
    // The server wants a client certificate or a variant of TLS that we lack, whichever name we ask for.
    kServerDemands,
    kBeyondLibrary,  // Mbed TLS cannot complete this handshake, although other clients may.
  };

  End end = End::kBeyondLibrary;
  std::string chain;  // If the handshake is complete, this holds the server's certificates as a list of DER.
};

/// `server_name` is sent as SNI unless it is empty. `fill_random` must supply secure random bytes.
[[nodiscard]] Inspection inspect(const std::string& server_name, const InspectedStream& stream,
                                 void (*fill_random)(MutableBytes));
/// Returns false if inspect() is bound to fail with a server that sends `chain`, which is a list of DER.
[[nodiscard]] bool can_inspect(Bytes chain);

}  // namespace shoal::tls
