#include "tls/chain_audit.h"

#include <algorithm>
#include <optional>
#include <utility>

#include "base/endpoint.h"
#include "base/hash.h"
#include "tls/name_constraints.h"

namespace shoal::tls {
namespace {

using Flaw = ChainAudit::Flaw;

// Certificates that sign each other can form very many paths. Real chains need fewer than ten steps.
constexpr int kSearchStepsMax = 200;

bool breaks_constraints(const X509Fields& authority, const X509Fields& leaf, std::string_view host) {
  const std::optional<NameConstraints> constraints = NameConstraints::of(authority.raw);
  if (!constraints) return false;
  const auto is_forbidden = [&constraints](const Element& name) {
    return constraints->judge(name.tag, name.content) == NameConstraints::Answer::kForbidden;
  };
  if (leaf.names.empty() && !IpAddress::parse(host)) return is_forbidden({kDnsName, as_bytes(host)});
  return std::any_of(leaf.names.begin(), leaf.names.end(), is_forbidden);
}

/// Ranks a path by how far it is from one that clients would accept. A flaw on a path to a trusted root is
/// preferred to a path that leads nowhere, because that flaw is what clients report.
int shortfall_of(const ChainAudit& audit) {
  return (audit.is_trusted ? 0 : 4) + (audit.flaw == Flaw::kNone ? 0 : 2) + (audit.is_proven ? 0 : 1);
}

}  // namespace

struct ChainAuditor::Search {
  [[nodiscard]] Flaw flaw_at(std::size_t depth, bool is_root) const;
  /// Judges the present path, and keeps the result if it is the best so far.
  void conclude(bool is_trusted, bool is_proven);

  const std::vector<X509Fields>& chain;
  std::string_view host;
  std::int64_t now_ms = 0;
  std::vector<const X509Fields*> path;  // The path begins with the server's certificate.
  int steps = 0;
  ChainAudit best;
};

Flaw ChainAuditor::Search::flaw_at(std::size_t depth, bool is_root) const {
  const X509Fields& one = *path[depth];
  if (depth == 0 && !one.is_for(host)) return Flaw::kWrongName;
  if (now_ms >= one.not_after_ms) return Flaw::kExpired;
  if (now_ms < one.not_before_ms) return Flaw::kNotYetValid;
  if (one.has_short_key() || (depth == 0 && one.has_unusual_curve())) return Flaw::kWeakKey;
  if (!is_root && !one.is_self_issued() && one.has_weak_signature()) return Flaw::kWeakSignature;
  if (one.has_unknown_critical_extension) return Flaw::kUnknownExtension;
  if (!one.is_for_servers) return Flaw::kWrongUsage;
  if (depth == 0) return (one.key_usage & X509Fields::kServesHandshakes) == 0 ? Flaw::kWrongUsage : Flaw::kNone;
  // Roots from before version 3 of X.509 have no extension that could mark them as authorities.
  const bool is_authority = one.is_authority || (!one.has_extensions && one.is_self_issued());
  std::size_t intermediates = 0;
  for (std::size_t below = 1; below < depth; ++below) intermediates += path[below]->is_self_issued() ? 0 : 1;
  if (!is_authority || (one.key_usage & X509Fields::kSignsCertificates) == 0 || intermediates > one.intermediates_max) {
    return Flaw::kMayNotIssue;
  }
  return breaks_constraints(one, *path[0], host) ? Flaw::kOutsideConstraints : Flaw::kNone;
}

void ChainAuditor::Search::conclude(bool is_trusted, bool is_proven) {
  ChainAudit audit{.top = path.back(), .is_trusted = is_trusted, .is_proven = is_proven};
  // If we do not know the root, then anything above the server's issuer may be a cross-signed certificate that clients
  // never look at.
  const std::size_t count = is_trusted ? path.size() : std::min<std::size_t>(path.size(), 2);
  for (std::size_t depth = 0; depth < count; ++depth) {
    for (const std::int64_t at_ms : {path[depth]->not_before_ms, path[depth]->not_after_ms}) {
      if (at_ms > now_ms) best.changes_at_ms = std::min(best.changes_at_ms, at_ms);
    }
    if (audit.flaw != Flaw::kNone) continue;
    audit.flaw = flaw_at(depth, is_trusted && depth + 1 == count);
    audit.culprit = audit.flaw == Flaw::kNone ? nullptr : path[depth];
  }
  audit.changes_at_ms = best.changes_at_ms;
  if (best.top == nullptr || shortfall_of(audit) < shortfall_of(best)) best = audit;
}

ChainAuditor::ChainAuditor(std::string roots)
    : root_bytes_(std::move(roots)), roots_(parse_x509_list(as_bytes(root_bytes_))) {}

ChainAudit ChainAuditor::audit(const std::vector<X509Fields>& chain, std::string_view host, std::int64_t now_ms) {
  Search search{chain, host, now_ms, {&chain.front()}, 0, {}};
  const auto is_leaf = [&chain](const X509Fields& root) { return same_bytes(root.raw, chain.front().raw); };
  if (std::any_of(roots_.begin(), roots_.end(), is_leaf)) {
    search.conclude(true, true);
  } else {
    explore(search, true);
  }
  return search.best;
}

// NOLINTNEXTLINE(misc-no-recursion): kSearchStepsMax limits the depth.
void ChainAuditor::explore(Search& search, bool is_proven) {
  const X509Fields& last = *search.path.back();
  bool is_dead_end = true;
  for (const std::vector<X509Fields>* const list : {&roots_, &search.chain}) {
    for (const X509Fields& issuer : *list) {
      if (search.best.top != nullptr && shortfall_of(search.best) == 0) return;
      const auto is_issuer = [&issuer](const X509Fields* one) { return same_bytes(one->raw, issuer.raw); };
      if (issuer.subject_id != last.issuer_id || std::any_of(search.path.begin(), search.path.end(), is_issuer))
        continue;
      const Signature signature = ++search.steps > kSearchStepsMax ? Signature::kInvalid : signature_of(last, issuer);
      if (signature == Signature::kInvalid) continue;
      is_dead_end = false;
      search.path.push_back(&issuer);
      if (list == &roots_) {
        search.conclude(true, is_proven && signature == Signature::kValid);
      } else {
        explore(search, is_proven && signature == Signature::kValid);
      }
      search.path.pop_back();
    }
  }
  if (is_dead_end) search.conclude(false, is_proven);
}

Signature ChainAuditor::signature_of(const X509Fields& certificate, const X509Fields& issuer) {
  const auto [known, is_new] = signatures_.try_emplace(hash64(certificate.raw, hash64(issuer.public_key)));
  if (is_new) known->second = check_signature(certificate, issuer);
  return known->second;
}

}  // namespace shoal::tls
