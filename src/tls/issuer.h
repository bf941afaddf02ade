// Issuer creates and recognizes the certificates of a certificate authority that has one ECDSA P-256 key, a root
// certificate, and no intermediates. It does no I/O.
#pragma once

#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "base/bytes.h"
#include "base/result.h"

namespace shoal::tls {

/// Says for what and when a certificate is valid.
struct Terms {
  // A leaf is valid for these DNS names and IP addresses. A root is constrained to these addresses, these names and
  // their subdomains. There is at least one.
  std::vector<std::string> names;
  std::int64_t not_before_ms = 0;  // Times are Unix milliseconds. A certificate keeps only whole seconds.
  std::int64_t not_after_ms = 0;
  friend bool operator==(const Terms&, const Terms&) = default;
};

class Issuer {
 public:
  /// use_key() returns this Error::code for text that holds no intact private key.
  static constexpr int kDamagedKey = 1;

  explicit Issuer(void (*fill_random)(MutableBytes));
  ~Issuer();
  Issuer(const Issuer&) = delete;
  Issuer& operator=(const Issuer&) = delete;

  /// Generates the authority's key, and returns it as PEM.
  [[nodiscard]] Result<std::string> make_key();
  /// Loads the authority's key. An error's message continues a sentence whose subject is the key's file.
  [[nodiscard]] Result<void> use_key(std::string_view pem);

  // The functions below require that make_key() or use_key() has succeeded.

  /// Returns the root's common name. It is derived from the key, so it differs between authorities, and all roots with
  /// the same key can verify the same leaves.
  [[nodiscard]] std::string name() const;
  /// Returns a self-signed root certificate as PEM.
  [[nodiscard]] Result<std::string> issue_root(const Terms& terms);
  /// Returns a new private key followed by its server certificate, as PEM.
  [[nodiscard]] Result<std::string> issue_leaf(const Terms& terms);
  /// These return nullopt unless `pem` is an intact result of issue_root() or issue_leaf() with the same key.
  [[nodiscard]] std::optional<Terms> read_root(std::string_view pem);
  [[nodiscard]] std::optional<Terms> read_leaf(std::string_view pem);

 private:
  struct Impl;
  std::unique_ptr<Impl> impl_;
};

}  // namespace shoal::tls
