#include "certificates/local_ca/local_signer.h"

#include "base/time.h"
#include "tls/client.h"
#include "tls/issuer.h"

namespace shoal::certificates {
namespace {

constexpr std::int64_t kRootLifeMs = to_ms(3652 * 24h);
// Users must install a new root in their clients, so they get a year to do that.
constexpr std::int64_t kRootNoticeMs = to_ms(365 * 24h);
constexpr std::int64_t kLeafLifeMs = to_ms(30 * 24h);
// A certificate starts in the past, so that a client whose clock is somewhat behind accepts it.
constexpr std::int64_t kBackdatingMs = to_ms(1h);

tls::Terms terms_from(std::int64_t now_ms, std::int64_t life_ms, const std::vector<std::string>& names) {
  const std::int64_t start_ms = now_ms / 1000 * 1000 - kBackdatingMs;
  return {names, start_ms, start_ms + life_ms};
}

Certificate certificate_with(const tls::Terms& terms) {
  Certificate out;
  out.names = terms.names;
  out.not_before_ms = terms.not_before_ms;
  out.not_after_ms = terms.not_after_ms;
  return out;
}

RootChange change_of_root(const std::optional<tls::Terms>& terms, const LocalScope& scope, std::int64_t now_ms) {
  if (!terms) return RootChange::kDamaged;
  if (terms->names != scope.names()) return RootChange::kScope;
  if (now_ms < terms->not_before_ms) return RootChange::kEarly;
  return now_ms < terms->not_after_ms - kRootNoticeMs ? RootChange::kNone : RootChange::kOld;
}

}  // namespace

Result<void> check_local_signing() {
  if (tls::is_built_in()) return {};
  return Error{0, "proxy.ca needs TLS, but this shoal was built without it; use a build with -Dtls=enabled"};
}

std::string_view to_text(RootChange change) {
  switch (change) {
    case RootChange::kNone:
    case RootChange::kFirst: break;
    case RootChange::kKeyLost: return "root.key was missing";
    case RootChange::kKeyDamaged: return "root.key was damaged";
    case RootChange::kLost: return "root.crt was missing or unreadable";
    case RootChange::kDamaged: return "root.crt was damaged, or did not belong to root.key";
    case RootChange::kScope: return "proxy.domains has changed";
    case RootChange::kEarly: return "the clock was set back to before the start of the previous root";
    case RootChange::kOld: return "the previous root had less than a year left";
  }
  return {};
}

LocalSigner::LocalSigner(void (*fill_random)(MutableBytes)) : issuer_(std::make_unique<tls::Issuer>(fill_random)) {}

LocalSigner::~LocalSigner() = default;

Result<LocalRoot> LocalSigner::open(const std::string& key_file, const std::optional<std::string>& key,
                                    const std::optional<std::string>& certificate, const LocalScope& scope,
                                    std::int64_t now_ms) {
  LocalRoot root;
  std::optional<tls::Terms> terms;
  if (const Result<void> used = issuer_->use_key(key.value_or("")); used.ok()) {
    root.key = key.value_or("");
    root.certificate = certificate.value_or("");
    terms = issuer_->read_root(root.certificate);
    root.change = certificate ? change_of_root(terms, scope, now_ms) : RootChange::kLost;
  } else if (used.error().code == tls::Issuer::kDamagedKey) {
    const Result<std::string> made = issuer_->make_key();
    if (!made.ok()) return made.error();
    root.key = made.value();
    root.change = key ? RootChange::kKeyDamaged : certificate ? RootChange::kKeyLost : RootChange::kFirst;
  } else {
    return Error{0, key_file + " " + used.error().message};
  }
  if (!terms || root.change != RootChange::kNone) {
    terms = terms_from(now_ms, kRootLifeMs, scope.names());
    const Result<std::string> issued = issuer_->issue_root(*terms);
    if (!issued.ok()) return issued.error();
    root.certificate = issued.value();
  }
  root.name = issuer_->name();
  root.not_before_ms = terms->not_before_ms;
  root.renew_at_ms = terms->not_after_ms - kRootNoticeMs;
  return root;
}

Result<LocalLeaf> LocalSigner::issue(const std::vector<std::string>& names, std::int64_t now_ms) {
  const tls::Terms terms = terms_from(now_ms, kLeafLifeMs, names);
  const Result<std::string> pem = issuer_->issue_leaf(terms);
  if (!pem.ok()) return pem.error();
  return LocalLeaf{pem.value(), certificate_with(terms)};
}

std::optional<Certificate> LocalSigner::inspect(std::string_view pem) {
  const std::optional<tls::Terms> terms = issuer_->read_leaf(pem);
  return terms ? std::optional(certificate_with(*terms)) : std::nullopt;
}

}  // namespace shoal::certificates
