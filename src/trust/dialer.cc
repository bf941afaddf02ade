#include "trust/dialer.h"

#include <algorithm>
#include <utility>

#include "base/backoff.h"

namespace shoal::trust {
namespace {

constexpr std::size_t kTargetsMax = 96;  // A task announces itself to at most 64 proxies.
constexpr std::uint32_t kFirstAttempts = 3;
// Gossip needs about 5 s to notice a dead proxy, and withdraws the hint then. So the silence of an address counts as a
// trouble only after 9 s.
constexpr std::uint32_t kMissesUntilTrouble = 6;
constexpr Duration kProxyHintLife = 40s;  // The Guard repeats a hint every 10 s while it holds.
constexpr Duration kOtherHintLife = 1500ms;
constexpr Duration kRestartPause = 250ms;
constexpr Duration kDeferredWait = 100ms;
// A task waits this long after a proxy has refused it because its token has reached the limit of tasks. Thousands of
// tasks may be refused at once, so a shorter wait would flood the proxy.
constexpr Duration kRefusedWait = 2s;

constexpr const char* kSilentProxy =
    "it does not respond to tokens; check that its gossip port is open, and that it is a current shoal with "
    "--require-token or --trust-report-only";

}  // namespace

Duration wait_for_answer(std::uint32_t misses) {
  if (misses < kFirstAttempts) return goes_by_stream(misses) ? 1500ms : 250ms;
  return wait_after(misses - kFirstAttempts, 1s, 30s);
}

const Dialer::Target* Dialer::find(const Endpoint& address) const {
  const auto found = std::find_if(targets_.begin(), targets_.end(),
                                  [&address](const Target& target) { return same_place(target.address, address); });
  return found == targets_.end() ? nullptr : &*found;
}

Dialer::Target* Dialer::find_target(const Endpoint& address) {
  const Target* const found = find(address);
  return found == nullptr ? nullptr : &targets_[static_cast<std::size_t>(found - targets_.data())];
}

void Dialer::hint(Instant now, const Endpoint& address, Hint hint) {
  Target* target = find_target(address);
  if (target == nullptr) {
    if (targets_.size() == kTargetsMax) {
      const auto weak =
          std::find_if(targets_.begin(), targets_.end(), [](const Target& other) { return !other.hint.is_reliable; });
      if (!hint.is_reliable || weak == targets_.end()) return;
      targets_.erase(weak);
    }
    target = &targets_.emplace_back(Target{address, hint, 0, now, now});
  } else if (hint.is_news && target->misses > kFirstAttempts) {
    target->misses = 0;
    target->next_try = std::max(now, target->tried_at + kRestartPause);
  } else if (hint.is_news) {
    target->next_try = earlier(target->next_try, std::max(now, target->tried_at + wait_for_answer(0)));
  }
  target->hint.is_proxy = target->hint.is_proxy || hint.is_proxy;
  target->hint.is_reliable = target->hint.is_reliable || hint.is_reliable;
  target->until = std::max(target->until, now + (hint.is_proxy ? kProxyHintLife : kOtherHintLife));
}

void Dialer::withdraw(const Endpoint& address) {
  Target* const target = find_target(address);
  if (target == nullptr) return;
  target->hint.is_proxy = false;
  if (!target->hint.is_reliable) on_welcome(address);
}

void Dialer::on_welcome(const Endpoint& address) {
  std::erase_if(targets_, [&address](const Target& target) { return same_place(target.address, address); });
}

void Dialer::on_deferred(Instant now, const Endpoint& address) {
  Target* const target = find_target(address);
  if (target == nullptr) return;
  target->misses = 0;
  target->next_try = now + kDeferredWait;
  target->until = std::max(target->until, now + kOtherHintLife);
}

bool Dialer::on_refused(Instant now, const Endpoint& address, const std::string& reason) {
  Target* const target = find_target(address);
  if (target == nullptr) return false;
  target->misses = 0;
  target->next_try = now + kRefusedWait;
  target->until = std::max(target->until, now + kProxyHintLife);
  return on_trouble(address, reason);
}

bool Dialer::on_trouble(const Endpoint& address, const std::string& trouble) {
  Target* const target = find_target(address);
  return target != nullptr && std::exchange(target->trouble, trouble) != trouble;
}

std::optional<Dialer::Attempt> Dialer::poll(Instant now) {
  std::erase_if(targets_, [now](const Target& target) { return now >= target.next_try && now >= target.until; });
  for (Target& target : targets_) {
    if (now < target.next_try) continue;
    const bool is_silent = target.hint.is_proxy && target.misses >= kMissesUntilTrouble && target.trouble.empty();
    if (is_silent) target.trouble = kSilentProxy;
    target.tried_at = now;
    target.next_try = now + wait_for_answer(target.misses);
    return Attempt{target.address, goes_by_stream(target.misses++), is_silent};
  }
  return std::nullopt;
}

Instant Dialer::next_deadline() const {
  Instant next = kNever;
  for (const Target& target : targets_) next = earlier(next, target.next_try);
  return next;
}

bool Dialer::is_busy() const {
  return std::any_of(targets_.begin(), targets_.end(),
                     [](const Target& target) { return target.misses <= kFirstAttempts && target.trouble.empty(); });
}

}  // namespace shoal::trust
