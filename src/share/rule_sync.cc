#include "share/rule_sync.h"

#include <algorithm>
#include <utility>

namespace shoal::share {
namespace {

/// Limits the requests in one exchange. In the worst case each page holds a single rule, and is sent twice because
/// newly added rules have shifted the positions.
constexpr std::uint32_t kRequestsMax = 2 * RuleBook::kCapacity + 1;

}  // namespace

DigestText digest_text(std::uint64_t digest) {
  constexpr std::string_view kDigits = "ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789-_";
  DigestText text;
  for (std::size_t i = 0; digest != 0 && i < DigestText::capacity(); ++i) {
    SHOAL_ASSERT(text.append(kDigits.substr((digest >> (6 * i)) % kDigits.size(), 1)));
  }
  return text;
}

std::uint64_t next_version(const RuleBook& book, std::string_view backend, std::int64_t unix_ms, std::uint64_t after) {
  const VersionedRule* const known = book.find(backend);
  const std::uint64_t seen = std::max(std::min(after, kVersionMax), known == nullptr ? 0 : known->version);
  return std::max(seen + 1, static_cast<std::uint64_t>(std::max<std::int64_t>(unix_ms, 0)));
}

std::size_t RuleSync::find_peer(std::string_view node) const {
  std::size_t i = 0;
  while (i < peers_.size() && peers_[i].node != node) ++i;
  return i;
}

std::size_t RuleSync::find_exchange(std::string_view node) const {
  std::size_t i = 0;
  while (i < exchanges_.size() && exchanges_[i].node != node) ++i;
  return i;
}

Duration RuleSync::pace() const {
  if (awaits_until_ != kNever) return {};
  return kPacePerMember * static_cast<std::int64_t>(is_sidecar_ ? peers_.size() : host_.members());
}

void RuleSync::meet(Instant now) {
  if (!std::exchange(has_met_, true) && is_sidecar_) awaits_until_ = now + kAwaitMost;
  follow_book(now);
}

void RuleSync::on_sidecar(Instant now, std::string_view node, std::string_view digest) {
  meet(now);
  DigestText text;
  text.assign_cut(digest);
  const std::size_t at = find_peer(node);
  if (at == peers_.size()) {
    peers_.emplace_back().node = node;
  } else if (peers_[at].digest == text) {
    return;
  }
  Peer& peer = peers_[at];
  peer.digest = text;
  peer.is_task = false;
  peer.retry.reset();
  peer.due = text == digest_ ? kNever : earlier(peer.due, now + rng_.below(pace()));
}

void RuleSync::on_other(Instant now, std::string_view node) {
  meet(now);
  const std::size_t at = find_peer(node);
  if (at < peers_.size() && !peers_[at].is_task) peers_.erase(peers_.begin() + static_cast<std::ptrdiff_t>(at));
  if (!is_sidecar_ && tasks_due_ == kNever) tasks_due_ = now + rng_.below(pace());
}

void RuleSync::on_announced(Instant now, std::string_view node, const RulePage& page) {
  for (const VersionedRule& rule : page.rules) host_.merge(rule, node);
  meet(now);
  const DigestText text = digest_text(page.digest);
  const auto tasks = std::count_if(peers_.begin(), peers_.end(), [](const Peer& peer) { return peer.is_task; });
  const bool has_room = static_cast<std::size_t>(tasks) < kExchangesMax && find_peer(node) == peers_.size();
  if (awaits_until_ == kNever || text.empty() || text == digest_ || !has_room) return;
  peers_.push_back({std::string(node), text, true, now});
}

RulePage RuleSync::answer(std::string_view node, const RulePage& request) {
  for (const VersionedRule& rule : request.rules) host_.merge(rule, node);
  RulePage page = page_of(book_, request.position);
  if (page.digest == request.digest) page.rules.clear();
  page.position = request.position + static_cast<std::uint32_t>(page.rules.size());
  return page;
}

void RuleSync::on_answer(Instant now, std::string_view node, const RulePage* page) {
  const std::size_t at = find_exchange(node);
  if (at == exchanges_.size()) return;
  if (page == nullptr) return end_exchange(now, at, false);
  for (const VersionedRule& rule : page->rules) host_.merge(rule, node);
  follow_book(now);
  Exchange& exchange = exchanges_[at];
  if (page->digest == book_.digest()) return end_exchange(now, at, true);
  const bool is_over = exchange.has_sent_all && page->position <= exchange.its_position;
  if (is_over || exchange.requests == kRequestsMax) return end_exchange(now, at, false);
  exchange.its_position = page->position;
  exchange.is_waiting = false;
}

void RuleSync::end_exchange(Instant now, std::size_t index, bool is_equal) {
  const Exchange exchange = std::move(exchanges_[index]);
  exchanges_.erase(exchanges_.begin() + static_cast<std::ptrdiff_t>(index));
  if (exchange.is_with_any_task) {
    task_budget_ -= is_equal ? 2 : 1;
    tasks_due_ = is_equal ? now : now + rng_.jittered(kRetryFirst);
  }
  const std::size_t at = find_peer(exchange.node);
  if (at == peers_.size()) return;
  Peer& peer = peers_[at];
  if (peer.is_task) {
    peers_.erase(peers_.begin() + static_cast<std::ptrdiff_t>(at));
    return;
  }
  if (is_equal && !peer.digest.empty()) awaits_until_ = kNever;
  // Schedule another exchange even after a success, in case the peer loses its rules again. Normally the peer soon
  // publishes a digest (a hash of its rules) that matches ours, which cancels that exchange.
  const Duration wait = peer.retry.take();
  peer.due = peer.digest == digest_ ? kNever : now + rng_.jittered(wait) + rng_.below(pace());
}

void RuleSync::follow_book(Instant now) {
  const DigestText digest = digest_text(book_.digest());
  if (digest == digest_) return;
  digest_ = digest;
  // Our rules have changed. Wait before contacting the sidecars, because they probably have the change already, and
  // their new digests just have not reached us yet.
  for (Peer& peer : peers_) {
    peer.retry.reset();
    const Instant due = now + rng_.jittered(kRetryFirst) + rng_.below(pace());
    peer.due = peer.digest == digest_ ? kNever : earlier(peer.due, due);
  }
  task_budget_ = kTaskBudget;
  if (!is_sidecar_) tasks_due_ = earlier(tasks_due_, now);
}

/// Returns the index of the peer that is due first and has no exchange in progress, or peers_.size() if there is none.
std::size_t RuleSync::next_peer() const {
  std::size_t best = peers_.size();
  for (std::size_t i = 0; i < peers_.size(); ++i) {
    const Instant to_beat = best == peers_.size() ? kNever : peers_[best].due;
    if (peers_[i].due < to_beat && find_exchange(peers_[i].node) == exchanges_.size()) best = i;
  }
  return best;
}

Instant RuleSync::next_begin() const {
  if (exchanges_.size() == kExchangesMax) return kNever;
  const std::size_t peer = next_peer();
  const bool asks_tasks = peers_.empty() && exchanges_.empty() && task_budget_ > 0;
  return std::max(paced_until_, peer < peers_.size() ? peers_[peer].due : asks_tasks ? tasks_due_ : kNever);
}

void RuleSync::begin_exchange(Instant now) {
  Exchange exchange;
  exchange.is_with_any_task = peers_.empty();
  exchange.node = peers_.empty() ? host_.pick_task(rng_) : peers_[next_peer()].node;
  if (exchange.node.empty()) {
    tasks_due_ = kNever;  // There is no task to contact. on_other() restarts the timer when a member appears.
    return;
  }
  paced_until_ = now + rng_.jittered(pace());
  exchanges_.push_back(std::move(exchange));
}

std::optional<RuleSync::Request> RuleSync::poll(Instant now) {
  if (now >= awaits_until_) awaits_until_ = kNever;
  follow_book(now);
  if (now >= next_begin()) begin_exchange(now);
  for (Exchange& exchange : exchanges_) {
    if (std::exchange(exchange.is_waiting, true)) continue;
    Request request{exchange.node, page_of(book_, exchange.own_position)};
    request.page.position = exchange.its_position;
    exchange.own_position += static_cast<std::uint32_t>(request.page.rules.size());
    exchange.has_sent_all = request.page.rules.empty();
    ++exchange.requests;
    return request;
  }
  return std::nullopt;
}

Instant RuleSync::next_deadline() const { return earlier(awaits_until_, next_begin()); }

bool RuleSync::awaits_rules() const {
  const auto knows_more = [this](const Peer& peer) { return !peer.digest.empty() && peer.digest != digest_; };
  return awaits_until_ != kNever && std::any_of(peers_.begin(), peers_.end(), knows_more);
}

}  // namespace shoal::share
