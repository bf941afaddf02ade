#include "app/proxy/certificates/https_service.h"

#include <algorithm>
#include <utility>

#include "app/proxy/haproxy/proxy_files.h"

namespace shoal::app {
namespace {

// No event marks that a route has got its first task or lost its last, so the routed hosts are polled. The interval
// grows with their number, so that polling uses a small share of a core.
constexpr Duration kHostsInterval = 2s;
constexpr Duration kHostsPausePerHost = 500us;
// A new certificate usually reaches HAProxy within a second, but one that needs a reload may wait for other reloads.
constexpr Duration kDeliveryMost = 30s;

}  // namespace

HttpsService::HttpsService(reactor::Loop& loop, const config::Config& config, Log& log, const sidecar::Core& core,
                           ProxyReloads& reloads, RoutedHosts routed_hosts)
    : loop_(loop),
      config_(config),
      core_(core),
      reloads_(reloads),
      routed_hosts_(std::move(routed_hosts)),
      store_(loop, config, &log,
             [this] {
               publisher_.invalidate();
               if (orders_) orders_->wake();
             }),
      publisher_(loop, config, core, reloads, store_, [this] { watch_hosts(); }),
      handshakes_(loop, config, log, [this] { orders_ ? orders_->wake() : void(); }),
      timer_(loop, [this] { look_at_hosts(); }) {
  store_.start(false);
  timer_.at(loop.now());
  if (config.proxy.ca == config::Ca::kLocal) {
    local_authority_.emplace(loop, config, log, routed_hosts_, [this] { store_.reread(); });
  }
  if (config.acme.email.empty()) return;
  orders_.emplace(loop, config, log, store_, handshakes_, [this] { return orderable_hosts(); });
  const Result<void> listens = challenges_.emplace(loop, orders_->dir().webroot).listen(challenge_socket_of(config));
  if (!listens.ok()) log.error("ACME challenges cannot be answered", {{"reason", listens.error().message}});
}

void HttpsService::handle_requests(admin::ApiDispatcher& api) {
  api.handle("/v1/certificates", [this](const admin::ApiRequest&, admin::ApiReply reply) {
    // A command that follows a renewal asks often, and new certificates are checked at once anyway.
    if (!renewals_.empty()) return reply.json(to_json(table()));
    check_now([this, reply] { reply.json(to_json(table())); });
  });
  api.handle("/v1/certificates/renew", [this](const admin::ApiRequest& request, admin::ApiReply reply) {
    const std::string wrong = renew(request.body_as<admin::CertificateRenewal>().host);
    wrong.empty() ? reply.done() : reply.fail(409, wrong);
  });
}

void HttpsService::on_hosts_changed() { timer_.at(loop_.now()); }

void HttpsService::on_hangup() {
  store_.reread();
  handshakes_.refresh([] {});  // proxy.roots_file may have changed.
  if (orders_) orders_->retry();
  if (local_authority_) local_authority_->wake();
}

void HttpsService::close() {
  timer_.stop();
  store_.close();
  publisher_.close();
  handshakes_.close();
  if (orders_) orders_->close();
  if (challenges_) challenges_->close();
  if (local_authority_) local_authority_->close();
}

void HttpsService::check_now(std::function<void()> done) {
  look_at_hosts();
  handshakes_.refresh(std::move(done));
}

void HttpsService::look_at_hosts() {
  std::set<std::string> hosts = routed_hosts_();
  timer_.at(loop_.now() + kHostsInterval + kHostsPausePerHost * static_cast<std::int64_t>(hosts.size()));
  // table() drops finished renewals. Call it here too, in case the command that asked for one was interrupted.
  if (!renewals_.empty()) static_cast<void>(table());
  if (hosts == hosts_) return;
  hosts_ = std::move(hosts);
  watch_hosts();
  if (orders_) orders_->wake();
  if (local_authority_) local_authority_->wake();
}

void HttpsService::watch_hosts() {
  const certificates::CertificateList* const list = publisher_.published();
  if (list == nullptr) return;
  std::map<std::string, const certificates::Bundle*> served;
  const auto watch = [&](const std::string& host) {
    if (const certificates::Bundle* const bundle = list->bundle_for(host)) served.emplace(host, bundle);
  };
  std::for_each(hosts_.begin(), hosts_.end(), watch);
  std::for_each(config_.acme.wildcards.begin(), config_.acme.wildcards.end(), watch);
  handshakes_.set_hosts(served);
}

/// Returns no host until HAProxy runs with this proxy's configuration, because their challenges could fail.
std::set<std::string> HttpsService::orderable_hosts() const {
  const bool is_ready = core_.session(0).was_up() && !reloads_.may_be_outdated();
  std::set<std::string> hosts = is_ready ? routed_hosts_() : std::set<std::string>();
  std::erase_if(hosts, [this](const std::string& host) { return !route::is_under(host, config_.proxy.domains); });
  return hosts;
}

HttpsReport HttpsService::report(std::set<std::string> plain_hosts) const {
  return {{config_, store_, publisher_.published(), handshakes_, orders_ ? &*orders_ : nullptr,
           local_authority_ ? &*local_authority_ : nullptr},
          routed_hosts_(),
          std::move(plain_hosts)};
}

std::string HttpsService::served_copy(const std::string& host) const {
  return publisher_.published() == nullptr ? "" : std::string(publisher_.published()->file_for(host));
}

/// Begins a renewal, or returns why that is not possible.
std::string HttpsService::renew(const std::string& host) {
  const HttpsReport state = report();
  const admin::CertificateRow row = state.row_of(host);
  if (row.source == "file") return host + " has the certificate " + row.file + ", which is yours; replace that file";
  if (const auto* const order = state.orders().entry_for(host); order != nullptr && orders_) {
    if (!state.orders().directory_fault.empty()) return "acme.dir cannot be used: " + state.orders().directory_fault;
    if (!state.orders().names.contains(host)) return host + " has no route; name its wildcard, " + order->first;
    renewals_[host] = {order->first, served_copy(host)};
    orders_->request(order->first);
    return {};
  }
  if (!routed_hosts_().contains(host)) return host + " has no route with a task; `shoal certificates` lists the hosts";
  if (!local_authority_ || !local_authority_->covers(host))
    return "the proxy gets no certificate for " + host + "; " + row.fix;
  renewals_[host] = {host, served_copy(host)};
  local_authority_->renew(host);
  return {};
}

admin::CertificateTable HttpsService::table() {
  const HttpsReport state = report();
  admin::CertificateTable out = state.table();
  std::map<std::string, Renewal> under_way;
  for (admin::CertificateRow& row : out.certificates) {
    const auto renewal = renewals_.find(row.host);
    row.is_renewing = renewal != renewals_.end() && is_under_way(row, renewal->second);
    if (row.is_renewing) under_way.insert(*renewal);
  }
  renewals_ = std::move(under_way);
  return out;
}

/// Returns true until the order has failed, or until HAProxy serves the new certificate and a handshake has judged it.
bool HttpsService::is_under_way(const admin::CertificateRow& row, Renewal& renewal) const {
  if (!row.order_error.empty() && certificates::cause_named(row.order_cause) == certificates::Cause::kStorage &&
      !orders_->report().directory_fault.empty()) {
    return false;
  }
  if (orders_ ? orders_->is_requested(renewal.name) : local_authority_->is_renewing(renewal.name)) return true;
  renewal.give_up_at = earlier(renewal.give_up_at, loop_.now() + kDeliveryMost);
  const bool is_delivered = served_copy(row.host) != renewal.old_copy && handshakes_.verdict(row.host) != nullptr;
  return row.order_error.empty() && !is_delivered && loop_.now() < renewal.give_up_at;
}

}  // namespace shoal::app
