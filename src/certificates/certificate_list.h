// CertificateList chooses which certificate HAProxy serves for each host name. It produces both the crt-list file and
// the runtime commands that update a running HAProxy.
//
// Each certificate file is named after its content and never modified, so the file names alone show which certificates
// HAProxy has loaded. A renewal adds the new file and then deletes the old one.
//
// The default certificate is for clients that send no host name (SNI). It has a crt-list of its own, which changes only
// by a reload, because HAProxy picks its default while it parses the `bind` line.
#pragma once

#include <cstdint>
#include <limits>
#include <map>
#include <string>
#include <string_view>
#include <vector>

#include "base/result.h"
#include "certificates/certificate.h"
#include "route/route_map.h"

namespace shoal::certificates {

class CertificateList {
 public:
  using ByFile = std::map<std::string, Bundle>;

  CertificateList() = default;
  /// Chooses, for each host name and key type (RSA or not), the valid certificate that expires last. An expired or not
  /// yet valid certificate is used only for names that no valid certificate covers, and a self-signed one only for
  /// names that no authority's valid certificate covers.
  ///
  /// The default certificate is the one that serves `default_name`, which is a host name, a wildcard or an IP address.
  /// If that is empty, it is the certificate with the most IP addresses, if any has one.
  CertificateList(const ByFile& bundles, std::int64_t now_ms, std::string_view default_name = {});

  /// Returns the next time at which a certificate expires or becomes valid, and the list must be rebuilt.
  [[nodiscard]] std::int64_t changes_at_ms() const { return changes_at_ms_; }
  /// Returns the host's certificate, or null. If the host has one per key type, returns the one that expires last.
  /// Only the default certificate can serve an IP address, because clients do not send addresses as SNI.
  [[nodiscard]] const Certificate* find(std::string_view host) const;
  /// These return the content and the path of the same certificate, or null and an empty string.
  [[nodiscard]] const Bundle* bundle_for(std::string_view host) const;
  [[nodiscard]] std::string_view file_for(std::string_view host) const;
  /// Returns the certificate for clients that send no SNI, or null if they are refused.
  [[nodiscard]] const Certificate* default_certificate() const;
  /// Returns the path of the default certificate, or an empty string.
  [[nodiscard]] const std::string& default_file() const { return default_file_; }
  /// Returns when the host's certificate is due for renewal, or 0 if the host has no certificate.
  [[nodiscard]] std::int64_t renew_at_ms(std::string_view host) const;
  [[nodiscard]] bool has_file(const std::string& file) const { return entries_.contains(file); }

  /// Returns the content of each certificate file that HAProxy needs, keyed by its path.
  [[nodiscard]] std::map<std::string_view, std::string_view> contents() const;
  [[nodiscard]] std::string file_text() const;
  /// Returns the text of the default certificate's crt-list. REQUIRES: there is a default certificate.
  [[nodiscard]] std::string default_file_text() const;
  /// Returns the certificate paths in the text of a crt-list.
  [[nodiscard]] static std::vector<std::string> files_in(std::string_view file_text);
  /// Returns the entries of an HAProxy map whose keys are the host names that have a certificate.
  [[nodiscard]] route::MapEntries hosts() const;
  /// Returns those of hosts() for which a running HAProxy already has some certificate. The arguments are its replies
  /// to `show ssl crt-list -n` for the two lists.
  [[nodiscard]] route::MapEntries hosts_in(std::string_view listed, std::string_view default_listed) const;
  /// Returns true if this reply to `show ssl crt-list -n` shows the right default certificate, or rightly shows none.
  [[nodiscard]] bool has_default_as(std::string_view default_listed) const;

  /// Returns the next runtime commands that bring HAProxy's crt-list closer to this list, or none if the two match.
  /// `loaded` is the reply to `show ssl cert`, and `listed` the reply to `show ssl crt-list -n`. A line is deleted only
  /// once `listed` shows its successor, so a renewal takes two calls, and a refused certificate takes no host's old
  /// one away. An error means that only a reload can do the rest.
  [[nodiscard]] Result<std::vector<std::string>> commands(const std::string& list_file, std::string_view loaded,
                                                          std::string_view listed) const;

 private:
  struct Entry {
    // These are the host names of the certificate's crt-list lines. Each name is preceded by a space.
    std::vector<std::string> lines;
    Bundle bundle;
  };

  std::map<std::string, Entry> entries_;  // The key is the certificate file's path.
  std::map<std::string, std::string, std::less<>> file_of_name_;
  std::string default_file_;
  std::int64_t changes_at_ms_ = std::numeric_limits<std::int64_t>::max();
};

}  // namespace shoal::certificates
