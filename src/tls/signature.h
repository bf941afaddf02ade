// Checks the signature of a single certificate.
#pragma once

#include <cstdint>

#include "tls/x509_fields.h"

namespace shoal::tls {

enum class Signature : std::uint8_t { kValid, kInvalid, kUnsupported };

/// Checks whether the key of `issuer` has signed `certificate`.
[[nodiscard]] Signature check_signature(const X509Fields& certificate, const X509Fields& issuer);

}  // namespace shoal::tls
