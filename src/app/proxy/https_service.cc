#include "app/proxy/https_service.h"

#include <algorithm>
#include <utility>

#include "app/proxy/proxy_files.h"
#include "diagnosis/certificate_report.h"
#include "reactor/system.h"

namespace shoal::app {
namespace {

// This limit keeps the output of `shoal doctor` readable if thousands of certificates have a problem.
constexpr std::size_t kCertificateFindingsMax = 32;

}  // namespace

HttpsService::HttpsService(reactor::Loop& loop, const config::Config& config, Log& log, const sidecar::Core& core,
                           ProxyReloads& reloads, ServedHosts served_hosts)
    : config_(config),
      core_(core),
      served_hosts_(std::move(served_hosts)),
      store_(loop, config, &log,
             [this] {
               publisher_.invalidate();
               on_hosts_changed();
             }),
      publisher_(loop, config, core, reloads, store_, [] {}) {
  store_.start(false);
  if (config.acme.email.empty()) return;
  const Result<void> listens =
      challenges_.emplace(loop, AcmeOrders::webroot_of(config.acme)).listen(challenge_socket_of(config));
  if (!listens.ok()) log.error("ACME challenges cannot be answered", {{"reason", listens.error().message}});
  orders_.emplace(loop, config.acme, log, store_, [this] { return orderable_hosts(); });
}

void HttpsService::poll() { publisher_.poll(); }

void HttpsService::on_hosts_changed() {
  if (orders_) orders_->wake();
}

void HttpsService::on_hangup() {
  store_.reread();
  if (orders_) orders_->retry();
}

void HttpsService::close() {
  store_.close();
  publisher_.close();
  if (orders_) orders_->close();
  if (challenges_) challenges_->close();
}

/// Returns the hosts for which a certificate can be ordered. Wildcard hosts are excluded, because they require an ACME
/// DNS challenge, which shoal does not support.
std::vector<std::string> HttpsService::orderable_hosts() const {
  std::vector<std::string> hosts;
  for (const std::string& host : core_.session(0).was_up() ? served_hosts_() : std::set<std::string>()) {
    if (!host.starts_with('*')) hosts.push_back(host);
  }
  return hosts;
}

const proxy::Certificate* HttpsService::served_for(std::string_view host) const {
  return publisher_.published() == nullptr ? nullptr : publisher_.published()->find(host);
}

std::optional<std::int64_t> HttpsService::expiry_ms(std::string_view host) const {
  const proxy::Certificate* const certificate = served_for(host);
  return certificate == nullptr ? std::nullopt : std::optional(certificate->not_after_ms);
}

void HttpsService::describe_certificate(const std::string& host, admin::RouteLookup& out) const {
  const std::int64_t now_ms = reactor::wall_clock_ms();
  const proxy::Certificate* const certificate = served_for(host);
  out.has_certificate = certificate != nullptr;
  if (certificate != nullptr && certificate->is_valid_at(now_ms)) return;
  out.certificate_fault = certificate == nullptr                ? "the proxy has no certificate for this host"
                          : now_ms < certificate->not_before_ms ? "the host's certificate is not valid yet"
                                                                : "the host's certificate has expired";
  out.certificate_fix = "put a valid one into the directory proxy.certificates";
  if (!orders_) {
    out.certificate_fix += ", or have it ordered with acme.email; `shoal doctor` reports files that cannot be used";
  } else if (host.starts_with('*') || !served_hosts_().contains(host)) {
    out.certificate_fix += "; ACME orders one only for a host under proxy.domains that has its own route and a task";
  } else {
    bool has_failed = !orders_->fault().empty();
    for (const AcmeOrders::Failure& failure : orders_->failures()) has_failed = has_failed || failure.host == host;
    out.certificate_fix = has_failed ? "run `shoal doctor`, which says why its order has failed"
                                     : "wait until ACME has issued it; the proxy's log shows the order";
  }
}

void HttpsService::add_blockers(admin::Blockers& out) const { publisher_.add_blockers(out); }

void HttpsService::find_trouble(std::vector<admin::Finding>& out) const {
  const std::int64_t now_ms = reactor::wall_clock_ms();
  const std::size_t before = out.size();
  const std::set<std::string> hosts = served_hosts_();
  for (const auto& [directory, why] : store_.unreadable_directories()) {
    out.push_back({directory, why, "its certificates are neither loaded nor renewed", "let the proxy's user read it"});
  }
  for (const auto& [id, source] : store_.sources()) {
    const proxy::Certificate* const served = store_.served(source);
    if (!source.fault.empty()) {
      out.push_back({source.file, "the certificate " + source.fault,
                     served == nullptr ? "it is not served" : "its last good version is served", ""});
    }
    if (served == nullptr || is_retired(source, hosts)) continue;
    diagnosis::add_validity_finding(out, source.file.empty() ? source.copy : source.file, *served, now_ms);
  }
  find_in_orders(now_ms, out);
  out.resize(std::min(out.size(), before + kCertificateFindingsMax));
}

bool HttpsService::is_retired(const CertificateStore::Source& source, const std::set<std::string>& hosts) const {
  if (!orders_ || !source.file.starts_with(config_.acme.dir + "/")) return false;
  const std::vector<std::string>& names = store_.served(source)->names;
  return std::none_of(names.begin(), names.end(), [&hosts](const std::string& name) { return hosts.contains(name); });
}

void HttpsService::find_in_orders(std::int64_t now_ms, std::vector<admin::Finding>& out) const {
  if (!orders_ || store_.list() == nullptr) return;
  if (!orders_->fault().empty()) {
    out.push_back({config_.acme.dir, orders_->fault(), "no certificate is ordered or renewed",
                   "let the proxy's user write there", admin::kError});
  }
  for (const AcmeOrders::Failure& failure : orders_->failures()) {
    const proxy::Certificate* const present = store_.list()->find(failure.host);
    out.push_back(diagnosis::failed_order_finding(failure.host, failure.attempt, present, now_ms));
  }
  for (const std::string& host : served_hosts_()) {
    if (!host.starts_with('*') || store_.list()->find(host) != nullptr) continue;
    out.push_back({host, "a wildcard certificate needs a DNS challenge, which shoal does not do", "it has no HTTPS",
                   "put a certificate for it into " + config_.proxy.certificates});
  }
}

void HttpsService::measure(admin::Exposition& out) const {
  const std::set<std::string> hosts = served_hosts_();
  std::vector<const proxy::Certificate*> shown;
  std::uint64_t refused = store_.unreadable_directories().size();
  for (const auto& [id, source] : store_.sources()) {
    refused += source.fault.empty() ? 0 : 1;
    const proxy::Certificate* const served = store_.served(source);
    if (served != nullptr && !is_retired(source, hosts)) shown.push_back(served);
  }
  diagnosis::measure_expiry(out, std::move(shown));
  out.gauge("shoal_certificate_files_refused", "Certificate files and directories that cannot be used.");
  out.value(refused);
  if (!orders_) return;
  out.counter("shoal_acme_orders_total", "Certificates that this proxy has ordered, by result.");
  out.value({{"result", "issued"}}, orders_->succeeded());
  out.value({{"result", "failed"}}, orders_->failed());
  out.gauge("shoal_acme_hosts_failing", "Served hosts whose last order has failed; 1 more if acme.dir is unusable.");
  out.value(orders_->failures().size() + (orders_->fault().empty() ? 0 : 1));
}

}  // namespace shoal::app
