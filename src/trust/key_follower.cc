#include "trust/key_follower.h"

#include <algorithm>
#include <utility>

#include "base/backoff.h"
#include "base/hash.h"
#include "base/safe_text.h"

namespace shoal::trust {
namespace {

constexpr Duration kFirstFetchWait = 250ms;
constexpr Duration kFetchWaitMax = 30s;
constexpr Duration kSourceForgottenAfter = 1min;
constexpr std::size_t kSourcesMax = 96;
// A process tries its seeds first, and asks the proxies that it remembers only after these delays. The second delay
// follows the loss of the last proxy, and is longer because the seeds usually lead back to a proxy that restarts.
constexpr Duration kSearchAfterStart = 500ms;
constexpr Duration kSearchAfterLoss = 3s;
// The proxy from which the keys came normally sends its ledger within a second, but may die before that.
constexpr Duration kRevocationsWaitMax = 30s;
// Two proxies cannot agree which has run for longer if the difference is below the time of an exchange.
constexpr std::int64_t kSameUptimeMs = 1000;

std::int64_t milliseconds_in(Duration time) {
  return std::chrono::duration_cast<std::chrono::milliseconds>(time).count();
}

}  // namespace

KeyFollower::KeyFollower(Instant now, const Guard& guard, const Ledger& ledger, std::string label,
                         std::vector<std::string> keys, std::uint32_t epoch)
    : guard_(guard),
      ledger_(ledger),
      label_(std::move(label)),
      started_at_(now),
      keys_(std::move(keys)),
      mark_{epoch, digest_of_keys(keys_)},
      search_from_(now + kSearchAfterStart) {}

wire::Digest KeyFollower::draw_entropy() {
  return wire::hmac(guard_.options().entropy, {as_bytes("key fetch"), big_endian(++draws_)});
}

void KeyFollower::set_keys(std::vector<std::string> keys, bool is_commanded) {
  if (keys == keys_ && !is_commanded) return;
  keys_ = std::move(keys);
  mark_ = {is_proxy() ? std::max(mark_.epoch, highest_epoch()) + 1 : 0, digest_of_keys(keys_)};
}

// ---- the proxies

std::vector<const Peer*> KeyFollower::live_proxies() const {
  std::vector<const Peer*> out;
  for (const PeerId id : guard_.roster().proxies()) {
    const Peer& peer = guard_.roster().peers().find(id)->second;
    if (peer.is_alive()) out.push_back(&peer);
  }
  return out;
}

bool KeyFollower::has_session_with(const Endpoint& address) const {
  const std::vector<const Peer*> live = live_proxies();
  return std::any_of(live.begin(), live.end(),
                     [&address](const Peer* peer) { return same_place(peer->identity.address, address); });
}

std::uint32_t KeyFollower::highest_epoch() const {
  std::uint32_t highest = 0;
  for (const Peer* peer : live_proxies()) highest = std::max(highest, peer->keys.epoch);
  return highest;
}

std::uint64_t KeyFollower::state_of_proxies() const {
  std::uint64_t state = 0;
  for (const PeerId id : guard_.roster().proxies()) {
    const Peer& peer = guard_.roster().peers().find(id)->second;
    if (peer.is_alive()) state = mix64(mix64(state + id) + (std::uint64_t{peer.keys.epoch} << 32U) + peer.keys.digest);
  }
  return state;
}

void KeyFollower::remember(const Endpoint& proxy) {
  std::erase_if(remembered_, [&proxy](const Endpoint& known) { return same_place(known, proxy); });
  if (remembered_.size() == ClusterKeys::kProxiesMax) remembered_.erase(remembered_.begin());
  remembered_.push_back(proxy);
}

void KeyFollower::recall(const std::vector<std::string>& proxies) {
  for (const std::string& text : proxies) {
    if (const std::optional<Endpoint> address = Endpoint::parse(text)) remember(*address);
  }
}

ClusterKeys KeyFollower::memory() const {
  ClusterKeys out{keys_};
  for (const Endpoint& proxy : remembered_) out.proxies.emplace_back(to_text(proxy).view());
  return out;
}

// ---- fetching

KeyFollower::Source& KeyFollower::source_at(Instant now, const Endpoint& address) {
  std::erase_if(sources_, [now](const Source& one) { return now - one.not_before >= kSourceForgottenAfter; });
  const auto found = std::find_if(sources_.begin(), sources_.end(),
                                  [&address](const Source& one) { return same_place(one.address, address); });
  if (found != sources_.end()) return *found;
  if (sources_.size() == kSourcesMax) sources_.erase(sources_.begin());
  return sources_.emplace_back(Source{address, now});
}

bool KeyFollower::on_wrong_key(Instant now, const Endpoint& address) {
  Source& source = source_at(now, address);
  source.is_wanted = true;
  return source.fetches == 0;
}

const Peer* KeyFollower::proxy_with_newer_keys() {
  const std::uint32_t epoch = highest_epoch();
  const Peer* newest = nullptr;
  for (const Peer* peer : live_proxies()) {
    if (peer->keys.epoch != epoch || peer->keys.digest == 0) continue;
    if (newest == nullptr || peer->keys.digest == mark_.digest) newest = peer;
  }
  if (newest == nullptr) return nullptr;
  if (newest->keys.digest == mark_.digest) {
    followed_ = newest->keys;
    if (is_proxy()) mark_.epoch = std::max(mark_.epoch, epoch);
    return nullptr;
  }
  // A task does not undo a change that it has got first, such as through its keyring file.
  const bool is_newer = is_proxy() ? epoch > mark_.epoch : newest->keys != followed_;
  return is_newer && guard_.own_refusal().empty() ? newest : nullptr;
}

std::vector<Endpoint> KeyFollower::missing_proxies(Instant now) {
  if (!is_proxy()) {
    const std::vector<const Peer*> live = live_proxies();
    for (const Peer* peer : live) remember(peer->identity.address);
    if (std::exchange(had_proxy_, !live.empty()) && live.empty()) search_from_ = now + kSearchAfterLoss;
    if (had_proxy_) return {};
  }
  std::vector<Endpoint> out = is_proxy() ? ledger_.proxies() : remembered_;
  std::erase_if(out, [this](const Endpoint& address) { return has_session_with(address); });
  std::reverse(out.begin(), out.end());
  if (out.empty() || now >= search_from_) return out;
  deadline_ = search_from_;
  return {};
}

std::optional<KeyFollower::Fetch> KeyFollower::poll(Instant now) {
  deadline_ = kNever;
  if (guard_.has_live_proxy()) refusal_.clear();
  std::vector<Endpoint> due;
  if (const Peer* const proxy = proxy_with_newer_keys()) due.push_back(proxy->identity.address);
  for (const Source& source : sources_) {
    if (source.is_wanted) due.push_back(source.address);
  }
  for (const Endpoint& address : missing_proxies(now)) due.push_back(address);

  for (const Endpoint& address : due) {
    Source& source = source_at(now, address);
    if (now < source.not_before) {
      deadline_ = earlier(deadline_, source.not_before);
      continue;
    }
    source.is_wanted = false;
    source.not_before = now + wait_after(source.fetches++, kFirstFetchWait, kFetchWaitMax);
    const std::uint64_t nonce = std::max<std::uint64_t>(ByteReader(draw_entropy()).u64(), 1);
    return Fetch{address, nonce, announce::encoded(guard_.key_request(nonce)), mark_.digest};
  }
  return std::nullopt;
}

bool KeyFollower::should_take(Instant now, const Endpoint& from, const ClusterKeys& theirs) const {
  if (theirs.keys.empty()) return false;
  if (!is_proxy()) {
    if (has_session_with(from)) return theirs.epoch >= highest_epoch();
    // Nothing is known about the epoch of a proxy that has not stated its keys.
    const std::vector<const Peer*> live = live_proxies();
    return std::all_of(live.begin(), live.end(), [&theirs](const Peer* peer) {
      return peer->keys.digest != 0 && peer->keys.epoch < theirs.epoch;
    });
  }
  if (theirs.epoch != mark_.epoch) return theirs.epoch > mark_.epoch;
  const std::int64_t lead_ms = theirs.uptime_ms - milliseconds_in(now - started_at_);
  return std::abs(lead_ms) > kSameUptimeMs ? lead_ms > 0 : digest_of_keys(theirs.keys) > mark_.digest;
}

KeyFollower::Outcome KeyFollower::on_answer(Instant now, const Fetch& fetch, std::string_view answer) {
  const std::optional<ClusterKeys> theirs = open_keys(guard_.options().credential, fetch.nonce, label_, answer);
  if (!theirs) return {};
  Source& source = source_at(now, fetch.from);
  // If this process's keys have changed meanwhile, the answer may be older than they are.
  if (theirs->is_deferred || (fetch.keys_digest != mark_.digest && theirs->keys != keys_)) {
    source = {fetch.from, now + kFirstFetchWait, 0, true};
    return {};
  }
  refusal_ = plain_text(theirs->refusal);
  if (!refusal_.empty()) return {};
  if (!is_proxy()) {
    recall(theirs->proxies);
    remember(fetch.from);
  }
  const bool has_new_keys = theirs->keys != keys_ && should_take(now, fetch.from, *theirs);
  if (has_new_keys) {
    keys_ = theirs->keys;
    mark_ = {is_proxy() ? theirs->epoch : 0, digest_of_keys(keys_)};
    source = {fetch.from, now};
    awaited_revocations_ = theirs->revocations;
    awaits_revocations_until_ = now + kRevocationsWaitMax;
  }
  const bool lacks_session = is_proxy() ? !has_session_with(fetch.from) : has_new_keys || !guard_.has_live_proxy();
  return {has_new_keys, theirs->keys == keys_ && lacks_session && !has_session_with(fetch.from)};
}

// ---- answering

/// No proxy ever drops a revocation, so the counts of two proxies can be compared.
std::uint32_t KeyFollower::revocations() const {
  return static_cast<std::uint32_t>(std::count_if(ledger_.entries().begin(), ledger_.entries().end(),
                                                  [](const auto& row) { return row.second.revoked_seconds != 0; }));
}

bool KeyFollower::has_ledger_of_live_proxy() const {
  const std::vector<const Peer*> live = live_proxies();
  return std::any_of(live.begin(), live.end(), [](const Peer* peer) { return peer->has_sent_ledger; });
}

/// A proxy that has fetched new keys must not pass them on before it knows the revocations that have led to them.
bool KeyFollower::may_lack_revocations(Instant now) {
  if (now >= awaits_revocations_until_) return false;
  if (has_ledger_of_live_proxy() && revocations() >= awaited_revocations_) awaits_revocations_until_ = now;
  return now < awaits_revocations_until_;
}

KeyFollower::Answer KeyFollower::answer(Instant now, std::string_view request) {
  const std::optional<announce::KeyRequest> asked = announce::decode_key_request(as_bytes(request));
  const std::optional<Guard::KeyCaller> caller = asked ? guard_.check_key_request(*asked) : std::nullopt;
  if (!caller) return {};
  const bool is_for_proxy = trust::is_proxy(caller->credential.grant);
  ClusterKeys out;
  if (!caller->refusal.empty()) {
    out.refusal = caller->refusal;
  } else if (!is_for_proxy && (guard_.is_catching_up(now) || may_lack_revocations(now))) {
    out.is_deferred = true;
  } else {
    out = {keys_, {}, mark_.epoch, milliseconds_in(now - started_at_), is_for_proxy ? revocations() : 0};
    for (const Peer* peer : live_proxies()) {
      if (out.proxies.size() < ClusterKeys::kProxiesMax)
        out.proxies.emplace_back(to_text(peer->identity.address).view());
    }
  }
  // The other proxy may have the better keys, and be the only one that knows where both are.
  if (is_for_proxy && caller->address.port != 0 && !has_session_with(caller->address))
    on_wrong_key(now, caller->address);
  return {seal_keys(caller->credential, caller->nonce, label_, out, draw_entropy()), !out.keys.empty()};
}

}  // namespace shoal::trust
