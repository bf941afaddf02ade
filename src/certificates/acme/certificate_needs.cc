#include "certificates/acme/certificate_needs.h"

#include <algorithm>
#include <array>

#include "base/time.h"
#include "route/route.h"

namespace shoal::certificates {
namespace {

// Let's Encrypt asks clients to fetch its advice at least twice a day, which is how they learn of a revocation.
constexpr Duration kAskInterval = 12h;
// A short certificate is asked about this often in its lifetime, which is every six hours for one of six days.
constexpr std::int64_t kAsksPerLifetime = 24;
// On a certificate's last day, lego 4 renews whatever the advice is, so we stop asking this long before the expiry.
constexpr Duration kNoAskBeforeExpiry = 36h;
// A wildcard's third order fails about five minutes after its first. The hosts below it then stop waiting for it.
constexpr std::uint32_t kWildcardFailuresMax = 3;

/// Returns until when the authority's advice may postpone a renewal. Enough time must remain to outlast an outage.
std::int64_t latest_renewal_ms(const Certificate& certificate) {
  const std::int64_t usual_ms = certificate.renew_at_ms();
  const std::int64_t halfway_ms = usual_ms + (certificate.warn_at_ms() - usual_ms) / 2;
  return std::max(usual_ms, std::min(halfway_ms, certificate.not_after_ms - to_ms(kNoAskBeforeExpiry)));
}

}  // namespace

const Holdings::Stored* Holdings::find(std::string_view name) const {
  const auto found = stored.find(name);
  return found == stored.end() ? nullptr : &found->second;
}

std::string_view to_text(Reason reason) {
  static constexpr auto kClauses = std::to_array<std::string_view>(
      {"it has no usable certificate", "its certificate is due for renewal", "the authority advises a renewal",
       "its certificate is not from acme.server", "clients refuse its certificate", "an operator has asked for it"});
  return kClauses.at(static_cast<std::size_t>(reason));
}

const OrderBook::Origin* CertificateNeeds::origin_of(std::string_view name) const {
  const Holdings::Stored* const stored = holdings_.find(name);
  return stored == nullptr ? nullptr : book_.origin_of(name, stored->certificate.not_after_ms);
}

bool CertificateNeeds::is_from_server(std::string_view name) const {
  const OrderBook::Origin* const origin = origin_of(name);
  return origin != nullptr && origin->server == server_;
}

Need CertificateNeeds::of_stored(std::string_view name) const {
  const Holdings::Stored* const stored = holdings_.find(name);
  if (stored == nullptr) return {Reason::kMissing, 0};
  const Certificate& certificate = stored->certificate;
  const OrderBook::Origin* const origin = origin_of(name);
  if (origin == nullptr) return {Reason::kDue, certificate.renew_at_ms()};
  // Proxies that share acme.dir differ while they are restarted one by one with a new acme.server. The one with the
  // newer settings wins, or they would replace each other's certificates without end.
  if (origin->server != server_) {
    return {Reason::kOtherAuthority, origin->settings_ms < settings_ms_ ? 0 : certificate.warn_at_ms()};
  }
  // Replace only a certificate that clients once accepted, because a staging server would just issue another untrusted
  // one. Replace it only once, because proxies that share acme.dir may trust different roots.
  if (origin->was_accepted && !origin->is_second_try && stored->reception == Holdings::Reception::kRefused) {
    return {Reason::kRefused, 0};
  }
  if (origin->advice == Advice::kRenew) return {Reason::kAdvised, 0};
  return {Reason::kDue, origin->advice == Advice::kWait ? latest_renewal_ms(certificate) : certificate.renew_at_ms()};
}

std::int64_t CertificateNeeds::supplied_until_ms(std::string_view name) const {
  const auto found = holdings_.supplied.find(name);
  return found == holdings_.supplied.end() ? 0 : found->second;
}

std::int64_t CertificateNeeds::covered_until_ms(std::string_view name) const {
  const std::string wildcard = route::wildcard_of(name);
  if (wildcard == name) return supplied_until_ms(name);
  // The operator's wildcard may be one that only some clients trust, so it does not displace a host's own certificate.
  const std::int64_t by_supplied_wildcard_ms = holdings_.find(name) == nullptr ? supplied_until_ms(wildcard) : 0;
  return std::max({supplied_until_ms(name), by_supplied_wildcard_ms, of_stored(wildcard).at_ms});
}

bool CertificateNeeds::leaves_it_to_wildcard(std::string_view host, std::int64_t now_ms) const {
  const std::string wildcard = route::wildcard_of(host);
  if (wildcard == host || !holdings_.wanted.contains(wildcard)) return false;
  const Holdings::Stored* const own = holdings_.find(host);
  if (own != nullptr && (now_ms >= own->certificate.warn_at_ms() || now_ms < supplied_until_ms(wildcard))) return false;
  const OrderBook::Attempt& attempt = book_.attempt_of(wildcard);
  if (attempt.count < kWildcardFailuresMax || attempt.failure.text.empty()) return true;
  const Holdings::Stored* const stored = holdings_.find(wildcard);
  return stored != nullptr && is_from_server(wildcard) && now_ms < stored->certificate.warn_at_ms();
}

std::int64_t CertificateNeeds::ask_at_ms(std::string_view name, std::int64_t now_ms) const {
  if (!is_from_server(name)) return kNeverMs;
  const Certificate& certificate = holdings_.find(name)->certificate;
  const std::int64_t life_ms = certificate.not_after_ms - certificate.not_before_ms;
  const std::int64_t at_ms = origin_of(name)->asked_ms + std::min(to_ms(kAskInterval), life_ms / kAsksPerLifetime);
  return std::max(at_ms, now_ms) < certificate.not_after_ms - to_ms(kNoAskBeforeExpiry) ? at_ms : kNeverMs;
}

}  // namespace shoal::certificates
