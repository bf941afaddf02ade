// The files of a client, parsed: whom it trusts, and who it is.
#pragma once

#include <string>
#include <vector>

#include "base/result.h"
#include "tls/client.h"
#include "tls/library.h"

namespace shoal::tls {

/// A certificate of a file that was left out because it cannot be used.
struct Skipped {
  std::string subject;  // As DER, without its tag and length.
  std::string text;     // The file, its place there, the cause and the fix.
};

struct Credentials {
  Certificates ca;
  Certificates own;  // May be empty.
  PrivateKey key;
  std::vector<Skipped> skipped_ca;
  std::vector<Skipped> skipped_own;  // Never the first.

  /// The error names the file that cannot be used, and the fix. `fill_random` blinds what is done with the key.
  [[nodiscard]] Result<void> parse(const Files& files, FillRandom fill_random);
  /// What may keep a connection from being made although `parse` has passed.
  [[nodiscard]] std::vector<std::string> warnings(const Files& files);
};

}  // namespace shoal::tls
