#include "app/proxy/certificates/https_service.h"

#include <algorithm>
#include <utility>

#include "app/proxy/haproxy/proxy_files.h"
#include "certificates/report/host_report.h"
#include "reactor/fs/directory.h"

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
                           LoaderDriver& reloads, RoutedHosts served_hosts, RoutedHosts all_hosts)
    : loop_(loop),
      config_(config),
      core_(core),
      reloads_(reloads),
      served_hosts_(std::move(served_hosts)),
      all_hosts_(std::move(all_hosts)),
      store_(loop, config, &log,
             [this] {
               publisher_.invalidate();
               if (orders_) orders_->wake();
             }),
      publisher_(loop, config, core, reloads, store_, [this] { watch_hosts(); }),
      handshakes_(loop, config, log, [this] { orders_ ? orders_->wake() : void(); }),
      timer_(loop, [this] { look_at_hosts(); }) {
  store_.set_needed_hosts([this] {
    std::set<std::string> hosts = all_hosts_();
    hosts.merge(served_hosts_());
    if (!config_.proxy.default_certificate.empty()) hosts.insert(config_.proxy.default_certificate);
    return hosts;
  });
  store_.start(false);
  timer_.at(loop.now());
  if (config.proxy.ca == config::Ca::kLocal) {
    local_authority_.emplace(
        loop, config, log, [this] { return certified_hosts(); }, [this] { store_.reread(); });
  }
  if (config.acme.email.empty()) return;
  orders_.emplace(loop, config, log, store_, handshakes_, [this] { return orderable_hosts(); });
  challenges_.emplace(loop, orders_->dir().webroot);
  const auto listen = [this, &config, &log] {
    const Result<void> listens = challenges_->listen(challenge_socket_of(config));
    if (!listens.ok()) log.error("ACME challenges cannot be answered", {{"reason", listens.error().message}});
  };
  listen();
  reloads.on_lost_files([&config, listen] {
    if (!reactor::owner_of(challenge_socket_of(config))) listen();
  });
}

void HttpsService::handle_requests(admin::ApiDispatcher& api) {
  api.handle("/v1/certificates", [this](const admin::ApiRequest&, admin::ApiReply reply) {
    // A command that follows a renewal asks often, and new certificates are checked at once anyway.
    if (!renewals_.empty()) return reply.json(to_json(table()));
    check_now([this, reply] { reply.json(to_json(table())); });
  });
  api.handle("/v1/certificates/renew", [this](const admin::ApiRequest& request, admin::ApiReply reply) {
    if (const std::string_view why = why_not_ready(); !why.empty()) return reply.fail(503, why);
    const std::string wrong = renew(request.body_as<admin::CertificateRenewal>().host);
    wrong.empty() ? reply.done() : reply.fail(409, wrong);
  });
}

void HttpsService::on_hosts_changed() { timer_.at(loop_.now()); }

void HttpsService::on_hangup() {
  store_.reread();
  handshakes_.refresh([] {});  // proxy.roots_file may have changed.
  if (orders_) orders_->retry();
  if (!local_authority_) return;
  local_authority_->forget_new_key();
  local_authority_->wake();
}

void HttpsService::close() {
  timer_.stop();
  store_.close();
  publisher_.close();
  handshakes_.close();
  tickets_.close();
  if (orders_) orders_->close();
  if (challenges_) challenges_->close();
  if (local_authority_) local_authority_->close();
}

void HttpsService::check_now(std::function<void()> done) {
  look_at_hosts();
  handshakes_.refresh(std::move(done));
}

/// Returns the hosts that need a certificate. Visitors of an idle host should see the proxy's 503 page, so its ordered
/// certificate is still renewed. It gets no first order, because forgotten routes would use up the authority's weekly
/// limit of new names. The local authority has no such limit.
std::set<std::string> HttpsService::certified_hosts() const {
  std::set<std::string> hosts = served_hosts_();
  std::set<std::string> kept = requested_hosts_;
  for (const auto& [id, source] : store_.sources()) {
    if (orders_ && store_.accepted(source) != nullptr) kept.insert(orders_->dir().name_of(source.file));
  }
  for (const std::string& host : all_hosts_()) {
    const bool is_kept = local_authority_
                             ? local_authority_->covers(host)
                             : orders_ && kept.contains(host) && route::is_under(host, config_.proxy.domains);
    if (is_kept) hosts.insert(host);
  }
  return hosts;
}

/// Returns false until HAProxy runs with this proxy's configuration, because challenges could fail before that.
bool HttpsService::can_order() const { return core_.session(0).was_up() && !reloads_.may_be_outdated(); }

/// Returns why the proxy cannot renew any certificate yet, or an empty string.
std::string_view HttpsService::why_not_ready() const {
  if (publisher_.published() == nullptr) {
    return "the proxy has not loaded its certificates into HAProxy yet; try again, or run `shoal doctor`";
  }
  if (orders_ && !can_order()) {
    return "HAProxy has not loaded this proxy's configuration yet; try again, or run `shoal doctor`";
  }
  return {};
}

void HttpsService::look_at_hosts() {
  std::set<std::string> hosts = certified_hosts();
  std::erase_if(requested_hosts_, [&hosts](const std::string& host) { return !hosts.contains(host); });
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

std::set<std::string> HttpsService::orderable_hosts() const {
  std::set<std::string> hosts = can_order() ? certified_hosts() : std::set<std::string>();
  std::erase_if(hosts, [this](const std::string& host) { return !route::is_under(host, config_.proxy.domains); });
  return hosts;
}

HttpsReport HttpsService::report(std::set<std::string> plain_hosts) const {
  std::set<std::string> hosts = certified_hosts();
  std::set<std::string> idle_hosts = hosts;
  for (const std::string& host : served_hosts_()) idle_hosts.erase(host);
  return {{config_, store_, publisher_.published(), handshakes_, orders_ ? &*orders_ : nullptr,
           local_authority_ ? &*local_authority_ : nullptr},
          std::move(hosts),
          std::move(idle_hosts),
          std::move(plain_hosts)};
}

std::string HttpsService::served_copy(const std::string& host) const {
  return publisher_.published() == nullptr ? "" : std::string(publisher_.published()->file_for(host));
}

/// Begins a renewal, or returns why that is not possible.
std::string HttpsService::renew(const std::string& host) {
  if (const admin::CertificateRow row = report().row_of(host); row.source == "file") {
    return host + " has the certificate " + row.file + ", which is yours; replace that file";
  }
  // The host may only seem idle, because a proxy that has just started has not heard from all tasks.
  const bool is_routed = all_hosts_().contains(host) || served_hosts_().contains(host);
  if (is_routed) requested_hosts_.insert(host);
  const HttpsReport state = report();
  if (const auto* const order = state.orders().entry_for(host); order != nullptr && orders_) {
    if (!state.orders().directory_fault.empty()) return "acme.dir cannot be used: " + state.orders().directory_fault;
    if (!state.orders().names.contains(host)) return host + " has no route; name its wildcard, " + order->first;
    renewals_[host] = {order->first, served_copy(host)};
    orders_->request(order->first);
    return {};
  }
  if (!is_routed) return host + " has no route; `shoal certificates` lists the hosts";
  if (!local_authority_ || !local_authority_->covers(host)) {
    requested_hosts_.erase(host);
    return "the proxy gets no certificate for " + host + "; " +
           certificates::fix_for_uncovered({.host = host}, config_);
  }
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
  if (!orders_ && local_authority_->fails_for(renewal.name)) return false;
  renewal.give_up_at = earlier(renewal.give_up_at, loop_.now() + kDeliveryMost);
  const bool is_delivered = served_copy(row.host) != renewal.old_copy && handshakes_.verdict(row.host) != nullptr;
  return row.order_error.empty() && !is_delivered && loop_.now() < renewal.give_up_at;
}

}  // namespace shoal::app
