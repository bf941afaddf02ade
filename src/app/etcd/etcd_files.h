// Reads the password, certificate and key files named in the [etcd] settings. Error messages are written for the
// operator, begin with the name of the setting, and never contain a secret.
#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include "admin/findings.h"
#include "base/result.h"
#include "config/config.h"
#include "etcd/client.h"
#include "tls/client.h"

namespace shoal::app {

/// Returns the password without trailing line breaks, or an empty string if etcd.password_file is not set.
[[nodiscard]] Result<std::string> read_etcd_password(const config::Etcd& etcd);

/// Returns the CA bundle, the client certificate and its key. If etcd.ca_file is not set, uses the system's CA bundle.
[[nodiscard]] Result<tls::Files> read_etcd_certificates(const config::Etcd& etcd);
/// Reads only etcd.ca_file, or the system's CA bundle if that is not set.
[[nodiscard]] Result<tls::File> read_etcd_authorities(const config::Etcd& etcd);

/// Checks that the password and TLS files are usable. This runs at startup and in `shoal config check`.
[[nodiscard]] Result<void> check_etcd_files(const config::Etcd& etcd);

/// Adds a finding if the certificate in etcd.cert_file has expired, or is about to.
void find_etcd_certificate_expiry(const config::Etcd& etcd, std::vector<admin::Finding>& out);

/// Reads the credential files again on every call, so that they can be rotated. `etcd` must outlive this object.
class EtcdCredentials final : public etcd::Credentials {
 public:
  explicit EtcdCredentials(const config::Etcd& etcd) : etcd_(etcd), certificate_(hash_certificate()) {}
  void read_password(std::string& password) override;
  [[nodiscard]] bool has_new_certificate() override;

 private:
  [[nodiscard]] std::uint64_t hash_certificate() const;

  const config::Etcd& etcd_;
  std::uint64_t certificate_;
};

}  // namespace shoal::app
