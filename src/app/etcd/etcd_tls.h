// TLS to etcd: its files are read anew for each connection, since people rotate certificates. Where new ones cannot be
// used, the last good ones go on.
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

/// Certificates in the files of the settings that cannot be used; each text begins with its setting.
[[nodiscard]] std::vector<std::string> etcd_certificate_warnings(const config::Etcd& etcd);

class EtcdTls {
 public:
  EtcdTls(const config::Etcd& config, Log& log) : config_(config), log_(log) {}

  /// A client that has begun to shake hands with `host`. The error is for people.
  [[nodiscard]] Result<std::unique_ptr<tls::Client>> begin(const std::string& host);

 private:
  [[nodiscard]] Result<std::unique_ptr<tls::Client>> begin_with(const tls::Files& files, const std::string& host);

  const config::Etcd& config_;
  Log& log_;
  tls::Files good_;  // Those of the last connection; without the system's list, which is large.
  bool has_good_ = false;
  std::string told_;                                     // What is wrong with the new files; said once.
  std::map<std::string, tls::Client::Memory> memories_;  // One for each host of the endpoints.
};

}  // namespace shoal::app
