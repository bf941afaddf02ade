// HttpsReport shows the state of a proxy's certificates to people. It is a short-lived view of HttpsService's parts.
#pragma once

#include <map>
#include <set>
#include <string>
#include <vector>

#include "admin/certificates.h"
#include "admin/exposition.h"
#include "admin/findings.h"
#include "admin/route_list.h"
#include "app/proxy/certificates/acme/acme_orders.h"
#include "app/proxy/certificates/certificate_store.h"
#include "app/proxy/certificates/handshake_watch.h"
#include "app/proxy/certificates/local_authority.h"

namespace shoal::app {

class HttpsReport {
 public:
  struct Parts {
    const config::Config& config;
    const CertificateStore& store;
    const certificates::CertificateList* published;  // This is null until HAProxy has confirmed its certificates.
    const HandshakeWatch& handshakes;
    const AcmeOrders* orders;               // This is null unless ACME is on.
    const LocalAuthority* local_authority;  // This is null unless proxy.ca is "local".
  };

  /// `hosts` are the routed hosts that need a certificate. `idle_hosts` are those of them whose routes have no task,
  /// and `plain_hosts` those whose routes all have the option plain_http.
  HttpsReport(const Parts& parts, std::set<std::string> hosts, std::set<std::string> idle_hosts,
              std::set<std::string> plain_hosts);

  [[nodiscard]] admin::CertificateRow row_of(const std::string& host) const;
  /// Returns a row for each routed host and each of acme.wildcards, and for each certificate that serves none of them.
  [[nodiscard]] admin::CertificateTable table() const;
  [[nodiscard]] const certificates::OrderReport& orders() const { return orders_; }

  // Anyone in the cluster can read the next two results, so they omit file paths and the ACME client's errors.
  void amend(admin::RouteList& out) const;
  void amend(const std::string& host, admin::RouteLookup& out) const;

  void find_trouble(std::vector<admin::Finding>& out) const;
  void measure(admin::Exposition& out) const;

 private:
  /// Returns true if the host has no certificate, and needs none because all its routes serve plain HTTP.
  [[nodiscard]] bool does_without(const admin::CertificateRow& row) const {
    return row.state == admin::CertificateState::kMissing && plain_hosts_.contains(row.host);
  }
  /// Returns true if the proxy has obtained the certificate by itself, for a host that has lost its route. Such a
  /// certificate is left to expire.
  [[nodiscard]] bool is_retired(const CertificateStore::Source& source) const;
  [[nodiscard]] bool is_renewed_by_proxy(const CertificateStore::Source& source) const;
  void find_in_files(const std::vector<admin::CertificateRow>& rows, std::vector<admin::Finding>& out) const;
  void find_in_settings(std::vector<admin::Finding>& out) const;

  const Parts parts_;
  const config::Config& config_ = parts_.config;
  const std::int64_t now_ms_;
  const std::set<std::string> hosts_;
  const std::set<std::string> idle_hosts_;
  const std::set<std::string> plain_hosts_;
  const certificates::OrderReport orders_;
  std::map<std::string_view, std::string_view> file_of_copy_;
  std::set<std::string> used_copies_;  // HAProxy serves these copies for the routed hosts.
};

}  // namespace shoal::app
