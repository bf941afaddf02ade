#include "app/proxy/certificates/acme/acme_holdings.h"

#include <algorithm>
#include <cerrno>
#include <utility>

#include "reactor/system.h"

namespace shoal::app {
namespace {

using Reception = certificates::Holdings::Reception;

Reception reception_of(const certificates::Certificate& certificate, const certificates::HandshakeVerdict* verdict) {
  using Kind = certificates::HandshakeVerdict::Kind;
  // The handshake says nothing about this certificate if it has shown another, or none.
  if (verdict == nullptr || verdict->leaf_not_after_ms != certificate.not_after_ms) return Reception::kUnknown;
  return verdict->kind == Kind::kAccepted  ? Reception::kAccepted
         : verdict->kind == Kind::kUnknown ? Reception::kUnknown
                                           : Reception::kRefused;
}

}  // namespace

AcmeHoldings::AcmeHoldings(const config::Config& config, const AcmeDir& dir, const CertificateStore& store,
                           const HandshakeWatch& handshakes, Hosts hosts)
    : config_(config), dir_(dir), store_(store), handshakes_(handshakes), hosts_(std::move(hosts)) {}

certificates::Holdings AcmeHoldings::gather() const {
  certificates::Holdings out;
  const std::set<std::string> hosts = hosts_();
  // A wildcard is judged by the handshake for any host that it serves.
  std::map<std::string, const certificates::HandshakeVerdict*> verdicts;
  for (const std::string& host : hosts) {
    if (!host.starts_with('*') || !config_.acme.dns.empty()) out.wanted.insert(host);
    verdicts[host] = handshakes_.verdict(host);
    verdicts.try_emplace(route::wildcard_of(host), handshakes_.verdict(host));
  }
  out.wanted.insert(config_.acme.wildcards.begin(), config_.acme.wildcards.end());
  const std::int64_t now_ms = reactor::wall_clock_ms();
  for (const auto& [id, source] : store_.sources()) {
    const std::string name = dir_.name_of(source.file);
    const certificates::Bundle* const bundle = store_.accepted(source);
    if (!name.empty() && source.is_damaged()) out.damaged.insert(name);
    if (bundle == nullptr || source.file.empty()) continue;
    // The store keeps serving its copy if the file is damaged or the directory has vanished, but it needs a new order.
    if (!name.empty() && (source.is_damaged() || !source.found_by->found().contains(source.file))) continue;
    const certificates::Certificate& certificate = bundle->certificate;
    for (const std::string& covered : certificate.names) {
      if (covered == name) {
        out.stored[name] = {certificate, reception_of(certificate, verdicts[name])};
      } else if (certificate.is_valid_at(now_ms)) {
        out.supplied[covered] = std::max(out.supplied[covered], certificate.renew_at_ms());
      }
    }
  }
  return out;
}

/// Some damage, such as a key that belongs to another certificate, shows only when the store has HAProxy check the
/// files.
bool AcmeHoldings::is_known_to_be_damaged(const std::string& name) const {
  const std::string file = dir_.file_of(name, ".crt");
  return std::any_of(store_.sources().begin(), store_.sources().end(), [&](const auto& entry) {
    const CertificateStore::Source& source = entry.second;
    return source.file == file && source.is_damaged() && source.read.file == reactor::mark_of(file) &&
           source.read.key == reactor::mark_of(dir_.file_of(name, ".key"));
  });
}

Result<void> AcmeHoldings::reread(const std::string& name, certificates::Holdings& holdings) const {
  Result<certificates::Certificate> read = dir_.read_certificate(name);
  const int code = read.ok() ? (is_known_to_be_damaged(name) ? EINVAL : 0) : read.error().code;
  if (code != 0 && code != ENOENT && code != EINVAL) return read.error();
  holdings.damaged.erase(name);
  if (code == EINVAL) holdings.damaged.insert(name);
  if (code != 0) {
    holdings.stored.erase(name);
  } else if (certificates::Holdings::Stored& stored = holdings.stored[name]; stored.certificate != read.value()) {
    stored = {std::move(read.value()), Reception::kUnknown};
  }
  return {};
}

}  // namespace shoal::app
