// HttpsService manages a proxy's TLS certificates. It connects the parts that obtain certificates, watch their files,
// load them into HAProxy, and check the result by handshakes.
#pragma once

#include <functional>
#include <map>
#include <optional>
#include <set>
#include <string>

#include "admin/api_dispatcher.h"
#include "app/proxy/certificates/acme/challenge_server.h"
#include "app/proxy/certificates/certificate_publisher.h"
#include "app/proxy/certificates/https_report.h"
#include "app/proxy/certificates/ticket_keys.h"

namespace shoal::app {

class HttpsService {
 public:
  /// Returns hosts of routes, including wildcards.
  using RoutedHosts = std::function<std::set<std::string>()>;

  /// `served_hosts` are those with a route that either has tasks or is defined in the settings. `all_hosts` also has
  /// the idle hosts, whose routes have lost their tasks. All references must outlive this object.
  HttpsService(reactor::Loop& loop, const config::Config& config, Log& log, const sidecar::Core& core,
               LoaderDriver& reloads, RoutedHosts served_hosts, RoutedHosts all_hosts);

  void handle_requests(admin::ApiDispatcher& api);
  /// Call this after each iteration of the event loop.
  void poll() { publisher_.poll(); }
  void on_hosts_changed();
  void on_hangup();
  void close();

  /// Repeats the handshakes, and calls `done` within a moment.
  void check_now(std::function<void()> done);
  /// `plain_hosts` are the hosts for which a missing certificate is no fault.
  [[nodiscard]] HttpsReport report(std::set<std::string> plain_hosts = {}) const;
  void add_blockers(admin::Blockers& out) const { publisher_.add_blockers(out); }

 private:
  /// A Renewal is one that an operator has asked for.
  struct Renewal {
    std::string name;             // This name is ordered or issued. It may be the host's wildcard.
    std::string old_copy;         // HAProxy served this file for the host before.
    Instant give_up_at = kNever;  // Once the order has ended, HAProxy has until then to serve its result.
  };

  [[nodiscard]] std::set<std::string> certified_hosts() const;
  [[nodiscard]] bool can_order() const;
  [[nodiscard]] std::string_view why_not_ready() const;
  void look_at_hosts();
  void watch_hosts();
  [[nodiscard]] std::set<std::string> orderable_hosts() const;
  [[nodiscard]] std::string served_copy(const std::string& host) const;
  [[nodiscard]] std::string renew(const std::string& host);
  [[nodiscard]] admin::CertificateTable table();
  [[nodiscard]] bool is_under_way(const admin::CertificateRow& row, Renewal& renewal) const;

  reactor::Loop& loop_;
  const config::Config& config_;
  const sidecar::Core& core_;
  const LoaderDriver& reloads_;
  RoutedHosts served_hosts_;
  RoutedHosts all_hosts_;
  std::set<std::string> hosts_;            // These were the certified hosts at the last look.
  std::set<std::string> requested_hosts_;  // An operator has asked for certificates for these routed hosts.
  CertificateStore store_;
  CertificatePublisher publisher_;
  HandshakeWatch handshakes_;
  TicketRotation tickets_{loop_, config_};
  std::optional<ChallengeServer> challenges_;  // `challenges_` and `orders_` are set only if ACME is enabled.
  std::optional<AcmeOrders> orders_;
  std::optional<LocalAuthority> local_authority_;
  std::map<std::string, Renewal> renewals_;  // The key is the host that the operator has named.
  reactor::Timer timer_;
};

}  // namespace shoal::app
