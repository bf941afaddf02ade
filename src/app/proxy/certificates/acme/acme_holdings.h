// AcmeHoldings gathers what OrderPlanner needs to know: the names that are wanted, and the certificates that the proxy
// has for them.
#pragma once

#include <functional>
#include <set>
#include <string>

#include "app/proxy/certificates/acme/acme_dir.h"
#include "app/proxy/certificates/certificate_store.h"
#include "app/proxy/certificates/handshake_watch.h"
#include "certificates/acme/certificate_needs.h"

namespace shoal::app {

class AcmeHoldings {
 public:
  /// Returns the routed hosts under proxy.domains, including wildcards.
  using Hosts = std::function<std::set<std::string>()>;

  /// All references must outlive this object.
  AcmeHoldings(const config::Config& config, const AcmeDir& dir, const CertificateStore& store,
               const HandshakeWatch& handshakes, Hosts hosts);

  /// Returns false while the store's view of the files is missing or about to change.
  [[nodiscard]] bool is_settled() const { return store_.list() != nullptr && !store_.is_checking(); }
  /// Returns the holdings as of the store's last scan. This does no I/O.
  [[nodiscard]] certificates::Holdings gather() const;
  /// Reads the name's files again, because they may be newer than that scan. This blocks.
  [[nodiscard]] Result<void> reread(const std::string& name, certificates::Holdings& holdings) const;

 private:
  [[nodiscard]] bool is_known_to_be_damaged(const std::string& name) const;

  const config::Config& config_;
  const AcmeDir& dir_;
  const CertificateStore& store_;
  const HandshakeWatch& handshakes_;
  Hosts hosts_;
};

}  // namespace shoal::app
