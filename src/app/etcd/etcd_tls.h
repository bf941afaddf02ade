// EtcdTls creates the TLS sessions for connections to etcd. It reads the certificate files again for each connection,
// so that they can be rotated. If the new files are unusable, it falls back on the last valid files.
#pragma once

#include <map>
#include <memory>
#include <string>
#include <vector>

#include "base/log.h"
#include "base/result.h"
#include "config/config.h"
#include "tls/client.h"

namespace shoal::app {

/// Returns warnings about unusable certificates in the configured files. Each warning begins with the setting's name.
[[nodiscard]] std::vector<std::string> etcd_certificate_warnings(const config::Etcd& etcd);

class EtcdTls {
 public:
  EtcdTls(const config::Etcd& config, Log& log) : config_(config), log_(log) {}

  /// Returns a client that has started the TLS handshake with `host`, or a human-readable error.
  [[nodiscard]] Result<std::unique_ptr<tls::Client>> begin(const std::string& host);

 private:
  [[nodiscard]] Result<std::unique_ptr<tls::Client>> begin_with(const tls::Files& files, const std::string& host);

  const config::Etcd& config_;
  Log& log_;
  tls::Files good_;  // Holds the last valid files, except the system's CA bundle, which is large.
  bool has_good_ = false;
  std::string told_;  // Holds the last logged error, to avoid repeating it.
  // Records, for each host, the workarounds learned from failed handshakes, such as not offering RSA-PSS.
  std::map<std::string, tls::Client::Memory> memories_;
};

}  // namespace shoal::app
