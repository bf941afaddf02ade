#include "certificates/handshake/handshake_book.h"

#include <algorithm>
#include <functional>
#include <utility>

#include "base/backoff.h"
#include "tls/x509_fields.h"

namespace shoal::certificates {
namespace {

// A handshake takes some milliseconds, so this is more than fits into HandshakeBook::kBatchLasts.
constexpr std::size_t kBatchHostsMax = 128;
// After a batch, checks rest for a multiple of its duration. Routine checks thus take 3% of the time. Urgent checks
// take 20%, but do not rest until they have run for about two seconds.
constexpr int kRoutineRestFactor = 32, kUrgentRestFactor = 5;
constexpr Duration kUrgentCredit = 8s;
constexpr Duration kFirstDoubtWait = 500ms, kFirstFaultWait = 5s;
constexpr std::uint32_t kDoubtedChecksMin = 3;
// A host with at most this many bad results is checked before the other routine hosts, since it may be under repair.
constexpr std::uint32_t kFreshFailuresMax = 8;
// HAProxy logs each failed handshake, so a port that has turned us away is left alone for this long.
constexpr Duration kObstacleLasts = 1h;
constexpr std::uint32_t kRefusalWarningsMax = 20;
constexpr Duration kRefusalWarningsPeriod = 10min;

bool is_bad_verdict(const HandshakeVerdict& verdict) {
  return verdict.kind == HandshakeVerdict::Kind::kRefused || verdict.kind == HandshakeVerdict::Kind::kUntrusted;
}

}  // namespace

HandshakeBook::Der* HandshakeBook::shared_der(std::string_view pem) {
  const auto [known, is_new] = ders_.try_emplace(std::hash<std::string_view>()(pem));
  if (is_new) known->second.bytes = tls::der_list_from_pem(pem);
  return &known->second;
}

void HandshakeBook::set_hosts(const std::map<std::string, const Bundle*>& hosts) {
  constexpr std::string_view kBegin = "-----BEGIN CERTIFICATE";
  std::erase_if(hosts_, [&hosts](const auto& entry) {
    const auto given = hosts.find(entry.first);
    return given == hosts.end() || given->second == nullptr;
  });
  for (const auto& [name, bundle] : hosts) {
    if (bundle == nullptr) continue;
    std::string_view pem = bundle->pem;
    pem.remove_prefix(std::min(pem.find(kBegin), pem.size()));  // Skip the private key.
    const std::uint64_t chain_id = std::hash<std::string_view>()(pem);
    Host& host = hosts_[name];
    if (host.leaf != nullptr && host.chain_id == chain_id) continue;
    const std::size_t leaf_size = std::min(pem.find(kBegin, 1), pem.size());
    host = {.chain_id = chain_id,
            .leaf = shared_der(pem.substr(0, leaf_size)),
            .issuers = shared_der(pem.substr(leaf_size)),
            .verdict = {},
            .is_warned_of = host.is_warned_of};
  }
  for (auto& [id, der] : ders_) der.is_used = false;
  for (const auto& [name, host] : hosts_) host.leaf->is_used = host.issuers->is_used = true;
  std::erase_if(ders_, [](const auto& entry) { return !entry.second.is_used; });
}

const HandshakeVerdict* HandshakeBook::verdict(std::string_view host) const {
  const auto found = hosts_.find(host);
  return found != hosts_.end() && found->second.has_verdict ? &found->second.verdict : nullptr;
}

Instant HandshakeBook::next_batch_at() const {
  Instant first = kNever;
  for (const auto& [name, host] : hosts_) {
    first = std::min({first, std::max(host.urgent_at, urgent_from_), std::max(host.routine_at, routine_from_)});
  }
  return first;
}

std::vector<HandshakeRequest> HandshakeBook::begin_batch(Instant now, Instant stale_before) {
  std::multimap<std::pair<int, Instant>, const std::pair<const std::string, Host>*> due;
  for (const auto& entry : hosts_) {
    const Host& host = entry.second;
    const bool is_urgent = host.urgent_at <= now;
    if (std::max(host.urgent_at, urgent_from_) > now && std::max(host.routine_at, routine_from_) > now &&
        host.checked_at >= stale_before) {
      continue;
    }
    const bool has_fresh_fault = host.failures > 0 && host.failures <= kFreshFailuresMax;
    due.emplace(std::pair(is_urgent ? 0 : has_fresh_fault ? 1 : 2, host.checked_at), &entry);
    if (due.size() > kBatchHostsMax) due.erase(std::prev(due.end()));
  }
  batch_.clear();
  batch_began_at_ = now;
  std::vector<HandshakeRequest> requests;
  for (const auto& [order, entry] : due) {
    const auto& [name, host] = *entry;
    batch_.push_back({name, host.chain_id});
    requests.push_back({name, host.leaf->bytes + host.issuers->bytes, host.skips_handshake || now < obstructed_until_});
  }
  return requests;
}

bool HandshakeBook::end_batch(const std::vector<HandshakeOutcome>& outcomes, Instant now, std::int64_t now_ms) {
  // A batch that takes much longer than planned has been waiting, which costs nothing.
  const Duration work = std::min(now - batch_began_at_, 2 * kBatchLasts);
  routine_from_ = now + kRoutineRestFactor * work;
  urgent_from_ = std::max(urgent_from_, now - kUrgentCredit) + kUrgentRestFactor * work;
  bool has_changed = false;
  for (std::size_t i = 0; i < std::min(outcomes.size(), batch_.size()); ++i) {
    const auto found = hosts_.find(batch_[i].host);
    if (found == hosts_.end() || found->second.chain_id != batch_[i].chain_id) continue;
    has_changed = record(found->first, found->second, outcomes[i], now, now_ms) || has_changed;
  }
  batch_.clear();
  return has_changed;
}

bool HandshakeBook::record(const std::string& name, Host& host, const HandshakeOutcome& outcome, Instant now,
                           std::int64_t now_ms) {
  host.checked_at = batch_began_at_;
  host.skips_handshake = host.skips_handshake || outcome.obstacle == HandshakeOutcome::Obstacle::kThisHost;
  if (outcome.obstacle == HandshakeOutcome::Obstacle::kAllHosts) obstructed_until_ = now + kObstacleLasts;
  const bool is_news = !host.has_verdict || host.verdict != outcome.verdict;
  if (is_news && outcome.may_be_transient) {
    if (host.doubted_since == kNever) {
      host.doubted_since = now;
      host.failures = 0;
    }
    if (now - host.doubted_since < kDoubtLasts || host.failures + 1 < kDoubtedChecksMin) {
      host.urgent_at = now + wait_after(host.failures++, kFirstDoubtWait, kDoubtLasts);
      host.routine_at = kNever;
      return false;
    }
  }
  host.doubted_since = kNever;
  const bool is_bad = is_bad_verdict(outcome.verdict);
  if (is_news || !is_bad) host.failures = 0;
  host.routine_at = now + (is_bad ? wait_after(host.failures++, kFirstFaultWait, kRecheckAfter) : kRecheckAfter);
  // The limit keeps the sum from overflowing. Even with very many hosts, a routine check comes sooner than that.
  const std::int64_t left_ms = std::max(outcome.changes_at_ms, now_ms) - now_ms;
  host.urgent_at = left_ms < to_ms(30 * 24h) ? now + std::chrono::milliseconds(left_ms) : kNever;
  if (!is_news) return false;
  const bool has_same_fault = host.has_verdict && host.verdict.fault == outcome.verdict.fault;
  host.verdict = outcome.verdict;
  host.has_verdict = true;
  if (!has_same_fault) log_verdict(name, host, now);
  return true;
}

void HandshakeBook::log_verdict(const std::string& name, Host& host, Instant now) {
  if (host.verdict.kind == HandshakeVerdict::Kind::kAccepted && std::exchange(host.is_warned_of, false)) {
    log_.info("clients accept a certificate again", {{"host", name}});
  }
  if (!is_bad_verdict(host.verdict)) return;
  if (now >= warnings_reset_at_) {
    warnings_reset_at_ = now + kRefusalWarningsPeriod;
    warnings_ = 0;
  }
  if (++warnings_ <= kRefusalWarningsMax) {
    host.is_warned_of = true;
    log_.warn("clients refuse a certificate",
              {{"host", name}, {"reason", host.verdict.fault}, {"fix", host.verdict.fix}});
  } else if (warnings_ == kRefusalWarningsMax + 1) {
    log_.warn("clients refuse more certificates than are logged",
              {{"fix", "run `shoal certificates` to see them all"}});
  }
}

}  // namespace shoal::certificates
