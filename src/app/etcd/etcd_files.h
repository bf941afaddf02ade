// What the files that [etcd] names hold: the user's password, certificates and keys. Errors are for the person who made
// the file, begin with its setting, and never hold a secret.
#pragma once

#include <cstdint>
#include <string>

#include "base/result.h"
#include "config/config.h"
#include "etcd/client.h"
#include "tls/client.h"

namespace shoal::app {

/// The file's one line, however an editor or a secret store ends it. Empty where there is no such setting.
[[nodiscard]] Result<std::string> read_etcd_password(const config::Etcd& etcd);

/// Whom to believe, and what to show. Without etcd.ca_file it is the system's list, wherever this distribution has it.
[[nodiscard]] Result<tls::Files> read_etcd_certificates(const config::Etcd& etcd);

/// Whether etcd can be spoken to with them: what `shoal config check` finds out, and the start.
[[nodiscard]] Result<void> check_etcd_files(const config::Etcd& etcd);

/// The files as they are now. `etcd` outlives this.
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
