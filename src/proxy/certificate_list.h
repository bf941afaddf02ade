// CertificateList chooses which certificate HAProxy serves for each host name. It produces both the crt-list file and
// the runtime commands that update a running HAProxy.
//
// Each certificate file is named after its content and never modified, so the file names alone show which certificates
// HAProxy has loaded. A renewal adds the new file and then deletes the old one.
#pragma once

#include <cstdint>
#include <limits>
#include <map>
#include <string>
#include <string_view>
#include <vector>

#include "base/result.h"
#include "proxy/certificate.h"
#include "route/route_map.h"

namespace shoal::proxy {

class CertificateList {
 public:
  using ByFile = std::map<std::string, Bundle>;

  CertificateList() = default;
  /// Chooses, for each host name and key type (RSA or not), the valid certificate that expires last. An expired or not
  /// yet valid certificate is used only for names that no valid certificate covers.
  CertificateList(const ByFile& bundles, std::int64_t now_ms);

  /// Returns the next time at which a certificate expires or becomes valid, and the list must be rebuilt.
  [[nodiscard]] std::int64_t changes_at_ms() const { return changes_at_ms_; }
  /// Returns the host's certificate, or null. If the host has one per key type, returns the one that expires last.
  [[nodiscard]] const Certificate* find(std::string_view host) const;
  /// Returns when the host's certificate is due for renewal, or 0 if the host has no certificate.
  [[nodiscard]] std::int64_t renew_at_ms(std::string_view host) const;
  [[nodiscard]] bool has_file(const std::string& file) const { return entries_.contains(file); }

  [[nodiscard]] std::string file_text() const;
  /// Returns the certificate paths in the text of a crt-list.
  [[nodiscard]] static std::vector<std::string> files_in(std::string_view file_text);
  /// Returns the entries of an HAProxy map whose keys are the host names that have a certificate.
  [[nodiscard]] route::MapEntries hosts() const;

  /// Returns the runtime commands that make HAProxy's crt-list match this list. `loaded` is the reply to `show ssl
  /// cert`, and `listed` the reply to `show ssl crt-list -n`. Additions precede deletions, so that no host is
  /// temporarily left without a certificate.
  [[nodiscard]] Result<std::vector<std::string>> commands(const std::string& list_file, std::string_view loaded,
                                                          std::string_view listed) const;

 private:
  struct Entry {
    std::string names;  // Each host name is preceded by a space.
    Bundle bundle;
  };

  std::map<std::string, Entry> entries_;  // The key is the certificate file's path.
  std::map<std::string, std::string, std::less<>> file_of_name_;
  std::int64_t changes_at_ms_ = std::numeric_limits<std::int64_t>::max();
};

}  // namespace shoal::proxy
