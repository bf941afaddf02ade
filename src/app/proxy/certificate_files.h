// CertificateFiles finds the certificates in a directory and up to two levels of subdirectories. It recognizes these
// layouts, which cover certbot, lego, Kubernetes and common manual setups:
//
//   certificate                    key
//   NAME.pem                       in the same file
//   NAME.crt, NAME.cer, NAME.pem   NAME.key, NAME-key.pem, or the certificate's full file name plus .key
//   fullchain.pem, cert.pem        privkey.pem or key.pem
#pragma once

#include <map>
#include <string>
#include <vector>

namespace shoal::app {

struct CertificateFiles {
  static constexpr std::size_t kCertificatesMax = 10'000;

  /// Adds the certificates under `directory` to `found`, ignoring the subdirectory `skipped`.
  void search(const std::string& directory, const std::string& skipped, int depth = 2);

  /// Maps each certificate's path to its key's path, which is empty if there is no separate key file.
  std::map<std::string, std::string> found;
  /// Maps each directory that cannot be listed to the error message.
  std::map<std::string, std::string> unreadable;
};

}  // namespace shoal::app
