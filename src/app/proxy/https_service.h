// HttpsService manages a proxy's TLS certificates. It watches their files, orders missing certificates through ACME,
// loads them into HAProxy, and reports their status.
#pragma once

#include <functional>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "admin/exposition.h"
#include "admin/findings.h"
#include "admin/route_list.h"
#include "app/proxy/acme_orders.h"
#include "app/proxy/certificate_publisher.h"
#include "app/proxy/certificate_store.h"
#include "app/proxy/challenge_server.h"

namespace shoal::app {

class HttpsService {
 public:
  /// Returns the host names under proxy.domains, including wildcards, whose route either has tasks or is defined in the
  /// settings.
  using ServedHosts = std::function<std::set<std::string>()>;

  /// All references must outlive this object.
  HttpsService(reactor::Loop& loop, const config::Config& config, Log& log, const sidecar::Core& core,
               ProxyReloads& reloads, ServedHosts served_hosts);

  /// Call this after each iteration of the event loop.
  void poll();
  void on_hosts_changed();
  void on_hangup();
  void close();

  /// Returns when the certificate that HAProxy serves for `host` expires, in Unix milliseconds.
  [[nodiscard]] std::optional<std::int64_t> expiry_ms(std::string_view host) const;
  /// Records in `out` whether the host has a valid certificate. Any cluster member can request this result, so it omits
  /// file paths and the ACME client's error messages.
  void describe_certificate(const std::string& host, admin::RouteLookup& out) const;
  void add_blockers(admin::Blockers& out) const;
  void find_trouble(std::vector<admin::Finding>& out) const;
  void measure(admin::Exposition& out) const;

 private:
  [[nodiscard]] const proxy::Certificate* served_for(std::string_view host) const;
  [[nodiscard]] std::vector<std::string> orderable_hosts() const;
  /// Returns true if the certificate was ordered through ACME for a host that the proxy has stopped serving. Such a
  /// certificate is left to expire.
  [[nodiscard]] bool is_retired(const CertificateStore::Source& source, const std::set<std::string>& hosts) const;
  void find_in_orders(std::int64_t now_ms, std::vector<admin::Finding>& out) const;

  const config::Config& config_;
  const sidecar::Core& core_;
  ServedHosts served_hosts_;
  CertificateStore store_;
  CertificatePublisher publisher_;
  std::optional<ChallengeServer> challenges_;  // `challenges_` and `orders_` are set only if ACME is enabled.
  std::optional<AcmeOrders> orders_;
};

}  // namespace shoal::app
