// Credentials holds a TLS client's parsed files: the trusted CAs, the client certificate and its private key.
#pragma once

#include <string>
#include <vector>

#include "base/result.h"
#include "tls/client.h"
#include "tls/library.h"

namespace shoal::tls {

/// Describes a certificate that was skipped during parsing because it cannot be used.
struct Skipped {
  std::string subject;  // Holds the DER encoding of the subject, without the outer tag and length.
  std::string text;     // This message gives the file, the certificate's position in the file, the cause and the fix.
};

struct Credentials {
  Certificates ca;
  Certificates own;  // Holds the client's certificate chain, which may be empty.
  PrivateKey key;
  std::vector<Skipped> skipped_ca;
  // Lists only intermediate certificates, because an unusable client certificate makes `parse` fail.
  std::vector<Skipped> skipped_own;

  /// Parses `files`. An error names the unusable file and explains how to fix it. `fill_random` supplies the randomness
  /// for blinding private key operations.
  [[nodiscard]] Result<void> parse(const Files& files, FillRandom fill_random);
  /// Returns the problems that did not make `parse` fail, but may make connections fail.
  [[nodiscard]] std::vector<std::string> warnings(const Files& files);
};

}  // namespace shoal::tls
