// A proxy's certificates: follows their files, orders those that are missing, publishes them, and reports on them.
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
#include "app/proxy/certificate_store.h"
#include "app/proxy/challenge_server.h"
#include "app/proxy/proxy_reloads.h"
#include "app/proxy/publisher.h"

namespace shoal::app {

class HttpsService {
 public:
  /// The hosts under proxy.domains that have a route with tasks, or one from the settings. Wildcards are among them.
  using ServedHosts = std::function<std::set<std::string>()>;

  /// All outlive this.
  HttpsService(reactor::Loop& loop, const config::Config& config, Log& log, const sidecar::Core& core,
               ProxyReloads& reloads, ServedHosts served_hosts);

  /// At the end of each turn.
  void poll();
  void on_hosts_changed();
  void on_hangup();
  void close();

  /// Of the certificate that HAProxy serves for the host.
  [[nodiscard]] std::optional<std::int64_t> expiry_ms(std::string_view host) const;
  /// Says whether clients can use HTTPS with the host. Any member may ask, so this names no file and no error of lego.
  void describe_certificate(const std::string& host, admin::RouteLookup& out) const;
  void add_blockers(admin::Blockers& out) const;
  void find_trouble(std::vector<admin::Finding>& out) const;
  void measure(admin::Exposition& out) const;

 private:
  class Snapshot;

  [[nodiscard]] const proxy::Certificate* served_for(std::string_view host) const;
  [[nodiscard]] std::vector<std::string> orderable_hosts() const;
  /// It was ordered for a host that is no longer served, and is left to expire.
  [[nodiscard]] bool is_retired(const CertificateStore::Source& source, const std::set<std::string>& hosts) const;
  void find_in_orders(std::int64_t now_ms, std::vector<admin::Finding>& out) const;

  const config::Config& config_;
  const sidecar::Core& core_;
  ProxyReloads& reloads_;
  ServedHosts served_hosts_;
  const proxy::Files files_;
  CertificateStore store_;
  Publisher publisher_;
  std::optional<ChallengeServer> challenges_;  // Both only with ACME.
  std::optional<AcmeOrders> orders_;
};

}  // namespace shoal::app
