#include "app/proxy/certificates/https_report.h"

#include <algorithm>
#include <utility>

#include "base/hash.h"
#include "certificates/report/certificate_report.h"
#include "certificates/report/host_report.h"
#include "proxy/ordered_hosts.h"
#include "reactor/system.h"

namespace shoal::app {

HttpsReport::HttpsReport(const Parts& parts, std::set<std::string> hosts, std::set<std::string> idle_hosts,
                         std::set<std::string> plain_hosts)
    : parts_(parts),
      now_ms_(reactor::wall_clock_ms()),
      hosts_(std::move(hosts)),
      idle_hosts_(std::move(idle_hosts)),
      plain_hosts_(std::move(plain_hosts)),
      orders_(parts.orders == nullptr ? certificates::OrderReport() : parts.orders->report()) {
  for (const auto& [id, source] : parts.store.sources()) file_of_copy_[source.copy] = source.file;
  if (parts.published == nullptr) return;
  for (const std::string& host : hosts_) used_copies_.emplace(parts.published->file_for(host));
}

admin::CertificateRow HttpsReport::row_of(const std::string& host) const {
  const certificates::CertificateList* const list = parts_.published;
  certificates::HostFacts facts{.host = host, .verdict = parts_.handshakes.verdict(host)};
  facts.is_in_local_ca = parts_.local_authority != nullptr && parts_.local_authority->covers(host);
  if (list == nullptr) return {.host = host, .state = admin::CertificateState::kUnchecked};
  facts.is_routed = hosts_.contains(host);
  facts.served = list->find(host);
  facts.has_other_default = list->default_certificate() != nullptr && list->default_certificate() != facts.served;
  if (facts.served != nullptr) {
    const auto original = file_of_copy_.find(list->file_for(host));
    facts.file = original == file_of_copy_.end() ? "" : original->second;
    facts.is_default = facts.served == list->default_certificate();
  }
  admin::CertificateRow row = certificates::describe_host(facts, orders_, config_, now_ms_);
  if (!row.order_error.empty() && idle_hosts_.contains(host)) {
    row.fix += "; the host has no task, so if it is no longer needed, remove its routes with `shoal routes --remove`";
  }
  if (facts.served != nullptr) row.revision = std::to_string(hash64(as_bytes(list->file_for(host))));
  return row;
}

admin::CertificateTable HttpsReport::table() const {
  admin::CertificateTable out;
  std::set<std::string> names = hosts_;
  for (const auto& [name, order] : orders_.names) names.insert(name);
  for (const std::string& name : names) out.certificates.push_back(row_of(name));
  for (const auto& [id, source] : parts_.store.sources()) {
    const certificates::Certificate* const served = parts_.store.served(source);
    if (served == nullptr || used_copies_.contains(source.copy) || names.contains(served->names.front())) continue;
    admin::CertificateRow row = certificates::describe_host(
        {.host = served->names.front(), .served = served, .file = source.file}, {}, config_, now_ms_);
    row.is_default = parts_.published != nullptr && parts_.published->default_file() == source.copy;
    row.state = admin::CertificateState::kUnused;
    row.renews_ms.reset();
    row.fault = row.fix = "";
    out.certificates.push_back(std::move(row));
  }
  return out;
}

void HttpsReport::amend(admin::RouteList& out) const {
  for (admin::RouteRow& route : out.routes) {
    const std::string host(route::certificate_host_of(route.route));
    admin::CertificateRow row = row_of(host);
    route.certificate_expires_ms = row.expires_ms;
    if (!row.fails_clients() || !hosts_.contains(host) || does_without(row)) continue;
    route.certificate_state = row.state.text();
    route.certificate_fault = std::move(row.fault);
  }
}

void HttpsReport::amend(const std::string& host, admin::RouteLookup& out) const {
  // A host below a wildcard route has no verdict of its own.
  const bool is_below_wildcard = !hosts_.contains(host) && hosts_.contains(route::wildcard_of(host)) &&
                                 parts_.published != nullptr &&
                                 parts_.published->find(host) == parts_.published->find(route::wildcard_of(host));
  const admin::CertificateRow row = row_of(is_below_wildcard ? route::wildcard_of(host) : host);
  out.has_certificate = row.expires_ms.has_value();
  out.is_ordered = proxy::OrderedHosts::of(config_).covers(host, out.route ? out.route->route : "");
  // Clients that have the root accept an untrusted certificate, so that is no reason to say that the URL fails.
  if (row.state == admin::CertificateState::kUntrusted) out.certificate_distrust = row.fault;
  if (!row.fails_clients() || row.state == admin::CertificateState::kUntrusted) return;
  out.certificate_fault = row.fault;
  out.certificate_fix = row.order_error.empty() ? row.fix : "run `shoal doctor`, which says why its order has failed";
}

bool HttpsReport::is_retired(const CertificateStore::Source& source) const {
  const bool is_ordered = parts_.orders != nullptr && source.file.starts_with(config_.acme.dir + "/");
  const bool is_local = source.file.starts_with(proxy::Files(config_.proxy.dir).local_certificates + "/");
  const auto order = orders_.names.find(parts_.store.served(source)->names.front());
  if (is_ordered && order != orders_.names.end()) return order->second.order_at_ms == certificates::kNeverMs;
  return (is_ordered || is_local) && !used_copies_.contains(source.copy);
}

bool HttpsReport::is_renewed_by_proxy(const CertificateStore::Source& source) const {
  if (source.file.starts_with(proxy::Files(config_.proxy.dir).local_certificates + "/")) return true;
  // A source without a file is the proxy's copy of a certificate that was deleted.
  return (source.file.empty() || source.file.starts_with(config_.acme.dir + "/")) &&
         orders_.names.contains(parts_.store.served(source)->names.front());
}

void HttpsReport::find_trouble(std::vector<admin::Finding>& out) const {
  find_in_settings(out);
  std::vector<admin::Finding> found;
  admin::CertificateTable all = table();
  std::erase_if(all.certificates, [this](const admin::CertificateRow& row) { return does_without(row); });
  find_in_files(all.certificates, found);
  certificates::add_host_findings(all.certificates, orders_, config_, found);
  certificates::shorten_findings(found);
  out.insert(out.end(), found.begin(), found.end());
}

void HttpsReport::find_in_settings(std::vector<admin::Finding>& out) const {
  if (!orders_.directory_fault.empty()) {
    out.push_back({config_.acme.dir, orders_.directory_fault, "no certificate is ordered or renewed",
                   "let the proxy's user write there, and check that the disk has room", admin::kError});
  }
  if (parts_.local_authority != nullptr && !parts_.local_authority->fault().empty()) {
    out.push_back({"proxy.ca", parts_.local_authority->fault(), "no certificate is issued or renewed",
                   "let the proxy's user read and write ca in proxy.dir, and check that the disk has room",
                   admin::kError});
  }
  // The handshakes trust the present root, so they cannot show this.
  if (parts_.local_authority != nullptr && parts_.local_authority->has_new_key()) {
    out.push_back({"proxy.ca", "the local authority has a new key, because root.key was lost, damaged or replaced",
                   "clients that trust only the previous root refuse every certificate",
                   "install ca/root.crt from proxy.dir in each client again, then send SIGHUP to end this warning"});
  }
  if (const std::string& fault = parts_.handshakes.roots_fault(); !fault.empty() && !config_.proxy.roots_file.empty()) {
    out.push_back({"proxy.roots_file", fault, "certificates from its CAs count as untrusted",
                   "name a PEM file that the proxy's user can read"});
  }
  const std::string& name = config_.proxy.default_certificate;
  if (!name.empty() && parts_.published != nullptr && parts_.published->default_certificate() == nullptr) {
    out.push_back({"proxy.default_certificate", "the proxy has no certificate for " + name,
                   "clients that send no host name cannot connect", "name a host that has a certificate"});
  }
  for (const certificates::CrowdedDomain& crowded : orders_.crowded) {
    out.push_back(certificates::wildcard_finding(crowded, config_.acme));
  }
}

void HttpsReport::find_in_files(const std::vector<admin::CertificateRow>& rows,
                                std::vector<admin::Finding>& out) const {
  for (const auto& [directory, why] : parts_.store.unreadable_directories()) {
    out.push_back({directory, why, "its certificates are neither loaded nor renewed",
                   "check that it exists, and that the proxy's user may read it"});
  }
  std::set<std::string_view> told;  // The findings about hosts describe these files.
  for (const admin::CertificateRow& row : rows) {
    if (row.state == admin::CertificateState::kRefused) told.insert(row.file);
  }
  for (const auto& [id, source] : parts_.store.sources()) {
    const certificates::Certificate* const served = parts_.store.served(source);
    if (!source.fault.empty()) {
      out.push_back({source.file, "the certificate " + source.fault,
                     served == nullptr ? "it is not served" : "its last good version is served", ""});
    }
    if (served == nullptr || is_retired(source) || (told.contains(source.file) && !served->is_valid_at(now_ms_)))
      continue;
    certificates::add_validity_finding(out, source.file.empty() ? source.copy : source.file, *served, now_ms_,
                                       is_renewed_by_proxy(source));
  }
}

void HttpsReport::measure(admin::Exposition& out) const {
  std::vector<const certificates::Certificate*> shown;
  std::uint64_t refused = parts_.store.unreadable_directories().size();
  for (const auto& [id, source] : parts_.store.sources()) {
    refused += source.fault.empty() ? 0 : 1;
    const certificates::Certificate* const served = parts_.store.served(source);
    if (served != nullptr && !is_retired(source)) shown.push_back(served);
  }
  certificates::measure_expiry(out, std::move(shown));
  out.gauge("shoal_certificate_files_refused", "Certificate files and directories that cannot be used.");
  out.value(refused);
  out.gauge("shoal_certificate_hosts_refused",
            "Routed hosts whose certificate is missing, or fails a client's checks.");
  out.value(static_cast<std::uint64_t>(std::count_if(hosts_.begin(), hosts_.end(), [this](const std::string& host) {
    const admin::CertificateRow row = row_of(host);
    return row.fails_clients() && !does_without(row);
  })));
  if (parts_.orders == nullptr) return;
  out.counter("shoal_acme_orders_total", "Certificates that this proxy has ordered, by result.");
  out.value({{"result", "issued"}}, parts_.orders->succeeded());
  out.value({{"result", "failed"}}, parts_.orders->failed());
  out.gauge("shoal_acme_hosts_failing",
            "Hosts whose order has failed or is held up by a failure; 1 more if acme.dir is unusable.");
  out.value(orders_.failing() + (orders_.directory_fault.empty() ? 0 : 1));
}

}  // namespace shoal::app
