// CertificateDirectory relates the files of one directory by their contents, whatever their names. For example:
//
//   certificate.crt   has only the server's certificate, and is completed with the next two files
//   private.key       has the key whose public half is in that certificate
//   ca_bundle.crt     has the certificate whose subject is that certificate's issuer
//   fullchain.crt     repeats the server's certificate without a key, and is not served a second time
//
// Each file costs a few look-ups in an index, so the time grows linearly with the size of the directory.
#pragma once

#include <cstdint>
#include <map>
#include <string>
#include <string_view>

#include "certificates/certificate_chain.h"

namespace shoal::certificates {

class CertificateDirectory {
 public:
  struct Completion {
    // If the certificate's file lacks its key or intermediate certificates, this holds them as found in other files.
    std::string pem;
    // True if the file only repeats or completes another file, so that it is neither served nor reported.
    bool is_part = false;
    // True if the file has only certificates of authorities, so that it is no fault if its key cannot be read.
    bool is_of_authority = false;
  };

  /// The time decides which of several issuers are preferred.
  explicit CertificateDirectory(std::int64_t now_ms) : now_ms_(now_ms) {}

  /// Adds a file of any kind. Pass an empty text for a file that cannot be read.
  void add(const std::string& name, std::string_view bytes);
  /// `key_files` is the result of pair_with_keys(). Returns a Completion for each of its certificate files.
  [[nodiscard]] std::map<std::string, Completion> complete(const std::map<std::string, std::string>& key_files) const;
  /// Returns true if a file is empty or damaged, so that an issuer may be missing only until that file is repaired.
  [[nodiscard]] bool has_damaged_file() const { return has_damaged_file_; }

 private:
  struct File {
    Chain chain;
    std::string public_key;  // This belongs to the file's private key.
    bool has_key = false;
    bool is_der = false;
  };
  /// Maps a subject, alone or with a key identifier, to the best certificate that has it.
  using Issuers = std::map<std::string, const ChainLink*>;

  void offer(const ChainLink& link, Issuers& issuers) const;
  [[nodiscard]] std::string missing_issuers(const Chain& chain) const;

  const std::int64_t now_ms_;
  std::map<std::string, File> files_;
  std::map<std::string, std::string> keys_;  // Maps a public key to its private key from a file without certificates.
  Issuers roots_;
  Issuers intermediates_;
  Issuers lowest_;  // These intermediates have issued no other certificate of their file.
  bool has_damaged_file_ = false;
};

}  // namespace shoal::certificates
