// CertificateFiles finds the certificates in a directory and up to two levels of subdirectories. It recognizes these
// layouts by the files' names. certificates/certificate_directory.h finds other keys, and the chains, by their
// contents.
//
//   certificate                    key
//   NAME.pem                       in the same file
//   NAME.crt, NAME.cer, NAME.pem   NAME.key, NAME-key.pem, or the certificate's full file name plus .key
//   fullchain.pem, cert.pem        privkey.pem or key.pem
#pragma once

#include <map>
#include <set>
#include <string>
#include <vector>

namespace shoal::app {

struct CertificateFiles {
  static constexpr std::size_t kCertificatesMax = 10'000;

  struct Directory {
    std::string path;
    std::set<std::string> names;  // These are all its regular files, except hidden ones.
    /// Maps each certificate's name to its key's name, which is empty if no key file is named after it.
    std::map<std::string, std::string> key_files;
  };

  /// Adds the directories with certificates under `directory` to `found`, ignoring the subdirectory `skipped`.
  void search(const std::string& directory, const std::string& skipped, int depth = 2);

  std::vector<Directory> found;
  std::size_t certificates = 0;
  /// Maps each directory that cannot be listed to the error message.
  std::map<std::string, std::string> unreadable;
};

}  // namespace shoal::app
