// LocalSigner turns the contents of the local authority's files into what they should hold. It decides when the root or
// its key must be replaced, and how long certificates last.
#pragma once

#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "base/bytes.h"
#include "base/result.h"
#include "certificates/certificate.h"
#include "certificates/local_ca/local_scope.h"

namespace shoal::tls {
class Issuer;
}

namespace shoal::certificates {

/// Fails if this build cannot issue certificates.
[[nodiscard]] Result<void> check_local_signing();

/// Says why a new root certificate was issued.
enum class RootChange : std::uint8_t { kNone, kFirst, kKeyLost, kKeyDamaged, kLost, kDamaged, kScope, kEarly, kOld };
/// Returns the log's text for why a new root certificate was issued.
[[nodiscard]] std::string_view to_text(RootChange change);

struct LocalRoot {
  RootChange change = RootChange::kNone;
  std::string key;  // The key and the certificate are PEM. They may be new, and must then be saved in this order.
  std::string certificate;
  std::string name;                // This is the root's common name, which changes only with the key.
  std::int64_t not_before_ms = 0;  // The root must be issued again if the clock leaves this period.
  std::int64_t renew_at_ms = 0;
};

struct LocalLeaf {
  std::string pem;  // Holds the key and the certificate.
  Certificate certificate;
};

class LocalSigner {
 public:
  explicit LocalSigner(void (*fill_random)(MutableBytes));
  ~LocalSigner();

  /// Takes the contents of the root's two files, or nullopt for one that is missing. It keeps the key whenever it can,
  /// because clients that trust an earlier root with the same key accept the new leaves too. An intact key that cannot
  /// be used is an error, whose message begins with `key_file`.
  [[nodiscard]] Result<LocalRoot> open(const std::string& key_file, const std::optional<std::string>& key,
                                       const std::optional<std::string>& certificate, const LocalScope& scope,
                                       std::int64_t now_ms);

  // The functions below require that open() has succeeded.

  [[nodiscard]] Result<LocalLeaf> issue(const std::vector<std::string>& names, std::int64_t now_ms);
  /// Returns nullopt unless `pem` is an intact leaf that was signed with the root's key.
  [[nodiscard]] std::optional<Certificate> inspect(std::string_view pem);

 private:
  std::unique_ptr<tls::Issuer> issuer_;
};

}  // namespace shoal::certificates
