#include "certificates/acme/order_planner.h"

#include <algorithm>
#include <span>
#include <tuple>
#include <utility>

#include "base/backoff.h"
#include "base/hash.h"
#include "certificates/acme/lego.h"
#include "route/route.h"

namespace shoal::certificates {
namespace {

// Retries wait 1, 4, 16, 64 minutes and so on, which leaves one of the five failed validations of the first hour to an
// operator's SIGHUP.
constexpr Duration kFirstRetry = 1min;
// A failing name is still tried about twice a day, so that it gets its certificate after the cause has been fixed.
constexpr Duration kLongestRetry = 12h;
// After a general failure all orders pause. The pause begins short, because a machine's network may be late at boot. It
// stays short, because a try that places no order costs nothing.
constexpr Duration kFirstPause = 10s;
constexpr Duration kLongestPause = 10min;
// A network file system may show another proxy's new certificate a minute late.
constexpr Duration kFileDelay = 90s;
constexpr Duration kLongestRateLimit = 7 * 24h;
// Let's Encrypt allows ten new accounts in three hours for each IP address.
constexpr Duration kNewAccountInterval = 1h;
// If lego cannot ask for advice, it is looked at again after this time, because it may have been upgraded.
constexpr Duration kOldLegoPause = 12h;

/// An Allowance lets something happen `most` times at once, and then once for each `interval`.
struct Allowance {
  std::int64_t most;
  Duration interval;

  /// Returns when the next use is allowed, if the allowance is whole again at `repaid_at_ms`.
  [[nodiscard]] std::int64_t has_room_at_ms(std::int64_t repaid_at_ms) const {
    return repaid_at_ms - (most - 1) * to_ms(interval);
  }
  void use(std::int64_t now_ms, std::int64_t& repaid_at_ms) const {
    repaid_at_ms = std::max(repaid_at_ms, now_ms) + to_ms(interval);
  }
};

// Failed retries of all names together get at most 45 orders in an hour, which is half of all orders. The allowance
// refills evenly, so that a burst of SIGHUPs delays the next retry by two minutes, and not until the hour has passed.
constexpr Allowance kFailedRetries{15, 2min};

/// Returns how often a certificate may be ordered again before its time. Let's Encrypt issues the same certificate five
/// times a week. For other authorities the allowance only ends a loop, such as one with a program that keeps deleting
/// the files.
Allowance allowance_at(std::string_view server) {
  return is_lets_encrypt(server) ? Allowance{5, 34h} : Allowance{20, 1h};
}

void use_allowance(std::int64_t now_ms, std::string_view server, OrderBook::Attempt& attempt) {
  allowance_at(server).use(now_ms, attempt.repaid_at_ms);
}

/// Returns when another event is allowed, if an hour may have `most`. `times` are the recent events, oldest first.
std::int64_t hour_has_room_at_ms(std::span<const std::int64_t> times, std::size_t most) {
  return times.size() < most ? 0 : times[times.size() - most] + to_ms(1h);
}

/// Returns a hash of the settings, besides acme.server, whose change may be the cure for a failed order.
std::int64_t hash_of(const config::Config& config) {
  const config::Acme& acme = config.acme;
  std::string text = acme.email + " " + acme.ca_file + " " + acme.dns + " " + std::to_string(to_ms(acme.dns_wait));
  for (const std::string& resolver : acme.dns_resolvers) text += " " + resolver;
  // The address is left out, because it differs between the proxies that share acme.dir.
  text += " " + acme.eab_kid + " " + std::to_string(config.proxy.http.value_or(Endpoint{}).port);
  return static_cast<std::int64_t>(hash64(as_bytes(text)) >> 1);
}

/// Lists the classes of steps, most urgent first.
enum class Rank : std::uint8_t {
  kAtOnce,
  kWildcard,
  kMissing,
  kRenewal,
  kRetryBeforeExpiry,
  kRetry,
  kAfterGeneralFailure,
  kQuestion,
  kNotDue
};

/// `stored` is null if the step's name has no certificate.
Rank rank_of(std::int64_t now_ms, const OrderStep& step, const OrderBook::Attempt& last,
             const Holdings::Stored* stored) {
  if (step.reason == Reason::kRequested || step.kind == OrderStep::Kind::kRetire) return Rank::kAtOnce;
  if (step.kind == OrderStep::Kind::kAsk) return Rank::kQuestion;
  // One name can cause a failure that looks general. It goes after the other names, so that it cannot block them.
  if (is_general(last.failure.cause)) return Rank::kAfterGeneralFailure;
  if (step.name.starts_with('*')) return Rank::kWildcard;
  if (last.count == 0) return step.reason == Reason::kMissing ? Rank::kMissing : Rank::kRenewal;
  const bool expires_soon =
      stored != nullptr && now_ms >= stored->certificate.warn_at_ms() && now_ms < stored->certificate.not_after_ms;
  return expires_soon ? Rank::kRetryBeforeExpiry : Rank::kRetry;
}

/// Returns the longest wait after a failure. It shrinks as the name's certificate nears its end, so that little time is
/// lost once the cause has been fixed.
Duration longest_retry(std::int64_t now_ms, const std::string& name, const OrderBook& book) {
  const auto origin = book.origins.find(name);
  if (origin == book.origins.end() || origin->second.not_after_ms <= now_ms) return kLongestRetry;
  const std::int64_t quarter_ms = (origin->second.not_after_ms - now_ms) / 4;
  return std::chrono::milliseconds(std::clamp(quarter_ms, to_ms(30min), to_ms(kLongestRetry)));
}

/// Returns true if the step, which record_order() has recorded in `attempt`, counts against kFailedRetries.
bool is_counted_retry(const OrderStep& step, const OrderBook::Attempt& attempt) {
  return attempt.count > 1 && step.reason != Reason::kRequested;
}

void record_order(std::int64_t now_ms, const OrderStep& step, OrderBook& book, Rng& rng) {
  const std::string& name = step.name;
  OrderBook::Attempt& attempt = book.attempts[name];
  const std::uint32_t before = std::min(attempt.count, 1000U);
  attempt.at_ms = now_ms;
  const Duration wait = wait_after(2 * before, kFirstRetry, longest_retry(now_ms, name, book));
  attempt.retry_at_ms = now_ms + to_ms(rng.jittered(wait));
  attempt.count = before + 1;
  attempt.failed_ms.push_back(now_ms);
  book.recent_ms.push_back(now_ms);
  attempt.limited_until_ms = 0;
  if (is_counted_retry(step, attempt)) kFailedRetries.use(now_ms, book.retries_repaid_at_ms);
}

}  // namespace

OrderPlanner::OrderPlanner(const config::Config& settings, std::int64_t now_ms, bool sees_files_late)
    : settings_(settings.acme),
      settings_hash_(hash_of(settings)),
      started_ms_(now_ms),
      sees_files_late_(sees_files_late) {}

void OrderPlanner::end_waits() {
  news_ = News::kHangup;
  paused_until_ms_ = account_failed_ms_ = asks_from_ms_ = 0;
  for (auto& [name, stale] : stale_arrivals_) stale.retry_at_ms = 0;
}

void OrderPlanner::prepare(std::int64_t now_ms, OrderBook& book) const {
  book.forget_around(now_ms);
  if (news_ == News::kNone) return;
  if (!book.server.empty() && book.server != settings_.server) {
    book.attempts.clear();
    book.recent_ms.clear();
    book.retries_repaid_at_ms = book.closed_until_ms = 0;
  }
  const bool ends_all = news_ == News::kHangup || book.settings != settings_hash_;
  for (auto& [name, attempt] : book.attempts) {
    // A restart may have brought new credentials in the environment, which the hash of the settings does not cover.
    const Cause cause = attempt.failure.cause;
    // The caller holds the lock, so an order without a result was interrupted. Only the first in a row is repeated at
    // once, so that a proxy that keeps restarting still backs off.
    const bool is_first_interruption = attempt.count == 1 && attempt.failure.text.empty();
    if (ends_all || is_first_interruption || is_general(cause) || cause == Cause::kDnsProvider) {
      attempt.retry_at_ms = std::min(attempt.retry_at_ms, now_ms);
    }
  }
  book.server = settings_.server;
  book.settings = settings_hash_;
}

OrderBook::Origin OrderPlanner::origin_from(const Certificate& certificate, std::string_view url) const {
  const bool is_ours = host_and_port_of(url) == host_and_port_of(settings_.server);
  return {.not_after_ms = certificate.not_after_ms, .server = is_ours ? settings_.server : ""};
}

CertificateNeeds OrderPlanner::needs(const Holdings& holdings, const OrderBook& book) const {
  return {holdings, book, settings_.server, started_ms_};
}

std::int64_t OrderPlanner::may_begin_at_ms(std::int64_t now_ms, const OrderBook& book, std::string_view name) const {
  // The pause would last too long if the clock has been set back.
  const bool is_pause_real = paused_until_ms_ <= now_ms + to_ms(2 * kLongestPause);
  const OrderBook::Attempt& attempt = book.attempt_of(name);
  const std::int64_t room_ms = attempt.count == 0
                                   ? hour_has_room_at_ms(book.recent_ms, kOrdersPerHour)
                                   : std::max(hour_has_room_at_ms(book.recent_ms, kOrdersPerHourForRetries),
                                              kFailedRetries.has_room_at_ms(book.retries_repaid_at_ms));
  return std::max({is_pause_real ? paused_until_ms_ : 0, room_ms, book.closed_until_ms, attempt.limited_until_ms,
                   attempt.retry_at_ms, hour_has_room_at_ms(attempt.failed_ms, kFailedValidationsPerHour)});
}

std::int64_t OrderPlanner::stale_wait_ends_ms(std::int64_t now_ms, std::string_view name) const {
  const auto found = stale_arrivals_.find(name);
  // The wait also ends when the clock is set back.
  if (found == stale_arrivals_.end() || now_ms < found->second.last_ms) return 0;
  const StaleArrivals& stale = found->second;
  const std::int64_t end_ms =
      std::max(stale.retry_at_ms, allowance_at(settings_.server).has_room_at_ms(stale.repaid_at_ms));
  return end_ms > now_ms ? end_ms : 0;
}

std::int64_t OrderPlanner::order_at_ms(std::int64_t now_ms, const Holdings& holdings, const OrderBook& book,
                                       const std::string& name) const {
  const CertificateNeeds all = needs(holdings, book);
  if (all.leaves_it_to_wildcard(name, now_ms)) return kNeverMs;
  const std::int64_t allowed_ms = allowance_at(settings_.server).has_room_at_ms(book.attempt_of(name).repaid_at_ms);
  const std::int64_t stale_ms = holdings.find(name) == nullptr ? 0 : stale_wait_ends_ms(now_ms, name);
  return std::max({all.of_stored(name).at_ms, all.covered_until_ms(name), allowed_ms, stale_ms,
                   may_begin_at_ms(now_ms, book, name)});
}

bool OrderPlanner::needs_order(std::int64_t now_ms, const Holdings& holdings, const OrderBook& book,
                               const std::string& name) const {
  const CertificateNeeds all = needs(holdings, book);
  return std::max(all.of_stored(name).at_ms, all.covered_until_ms(name)) <= now_ms &&
         !all.leaves_it_to_wildcard(name, now_ms);
}

OrderStep OrderPlanner::step_for(std::int64_t now_ms, const Holdings& holdings, const OrderBook& book,
                                 const std::string& name) const {
  using Kind = OrderStep::Kind;
  const CertificateNeeds all = needs(holdings, book);
  // After an unrecognized failure, place a plain order, in case the authority objected to replacing the present
  // certificate.
  const OrderFailure& last = book.attempt_of(name).failure;
  const bool can_replace = all.is_from_server(name) && (last.text.empty() || last.cause != Cause::kOther);
  const Kind order = can_replace ? Kind::kReplace : Kind::kOrder;
  if (is_requested(name)) return {order, name, Reason::kRequested, 0};
  const Need need = all.of_stored(name);
  const std::int64_t covered_ms = all.covered_until_ms(name);
  const bool has_file = holdings.find(name) != nullptr || holdings.damaged.contains(name);
  if (has_file && std::max(need.at_ms, now_ms) < covered_ms) {
    return {Kind::kRetire, name, need.reason, need.at_ms};
  }
  const std::int64_t order_ms = order_at_ms(now_ms, holdings, book, name);
  const std::int64_t free_ms = may_begin_at_ms(now_ms, book, name);
  const bool can_ask = asks_from_ms_ <= now_ms || asks_from_ms_ > now_ms + to_ms(kOldLegoPause);
  const std::int64_t ask_ms = std::max({all.ask_at_ms(name, now_ms), free_ms, can_ask ? 0 : asks_from_ms_});
  if (need.at_ms > now_ms && ask_ms < order_ms && order_ms != kNeverMs)
    return {Kind::kAsk, name, Reason::kAdvised, ask_ms};
  return {order, name, need.reason, order_ms};
}

OrderStep OrderPlanner::next_step(std::int64_t now_ms, const Holdings& holdings, const OrderBook& book) const {
  // Among steps of one rank, the name that has failed least often comes first, because it is the likeliest to succeed.
  // After that, it is the one that has waited longest since its last attempt.
  const auto urgency = [&](const OrderStep& step) {
    if (step.at_ms > now_ms) return std::tuple(Rank::kNotDue, 0U, step.at_ms);
    const OrderBook::Attempt& last = book.attempt_of(step.name);
    const Rank rank = rank_of(now_ms, step, last, holdings.find(step.name));
    // A general failure does not raise the count, so the same name would come first each time.
    return std::tuple(rank, rank == Rank::kAfterGeneralFailure ? 0U : last.count, last.at_ms);
  };
  OrderStep best;
  for (const std::string& name : requested_.empty() ? holdings.wanted : requested_) {
    OrderStep step = step_for(now_ms, holdings, book, name);
    if (urgency(step) < urgency(best)) best = std::move(step);
  }
  return best;
}

bool OrderPlanner::may_replace_account(std::int64_t now_ms) const {
  return now_ms < account_failed_ms_ || now_ms - account_failed_ms_ >= to_ms(kNewAccountInterval);
}

void OrderPlanner::on_begin(std::int64_t now_ms, const OrderStep& step, OrderBook& book, Rng& rng) const {
  if (step.kind == OrderStep::Kind::kRetire) {
    book.origins.erase(step.name);
  } else if (step.kind == OrderStep::Kind::kAsk) {
    book.origins[step.name].asked_ms = now_ms;
  } else {
    record_order(now_ms, step, book, rng);
  }
}

void OrderPlanner::on_end(std::int64_t now_ms, const OrderStep& step, const OrderOutcome& outcome,
                          const Certificate* issued, OrderBook& book, Rng& rng) {
  if (step.reason == Reason::kRequested) requested_.erase(step.name);
  asks_from_ms_ = outcome.can_ask ? 0 : now_ms + to_ms(kOldLegoPause);
  const auto origin = book.origins.find(step.name);
  // Advice to renew stays until it is followed. Advice to wait lapses if the authority does not repeat it.
  if (origin != book.origins.end() && (step.kind == OrderStep::Kind::kAsk || outcome.advice == Advice::kRenew)) {
    origin->second.advice = outcome.advice;
  }
  if (outcome.is_issued) book.closed_until_ms = 0;
  if (is_general(outcome.failure.cause) && outcome.retry_after > Duration{}) {
    book.closed_until_ms = now_ms + to_ms(std::min(outcome.retry_after, OrderBook::kLongestClosure));
  }
  if (step.kind == OrderStep::Kind::kAsk) {
    if (!outcome.is_issued && outcome.advice != Advice::kRenew) return;
    record_order(now_ms, step, book, rng);
  }
  OrderBook::Attempt& attempt = book.attempts[step.name];
  // A retry that succeeds is given back, so that all hosts follow at once when their common fault has been fixed.
  if (is_counted_retry(step, attempt) && (outcome.is_issued || !outcome.has_ordered)) {
    book.retries_repaid_at_ms -= to_ms(kFailedRetries.interval);
  }
  const bool was_validated = outcome.has_failed() && may_have_failed_validation(outcome.failure.cause);
  // The authority counts a failure at the end of the order, and record_order() has counted it at the start.
  if (!attempt.failed_ms.empty()) attempt.failed_ms.pop_back();
  if (was_validated) attempt.failed_ms.push_back(now_ms);
  if (!outcome.is_issued && !outcome.has_ordered && !book.recent_ms.empty()) book.recent_ms.pop_back();
  outcome.is_issued ? on_issued(now_ms, step, *issued, book) : on_failed(now_ms, outcome, attempt, rng);
}

void OrderPlanner::on_issued(std::int64_t now_ms, const OrderStep& step, const Certificate& issued, OrderBook& book) {
  // The success shows that the authority works, and the DNS provider too. The host's wildcard then goes first, before
  // the other hosts below it use up the weekly limit.
  const std::string wildcard = route::wildcard_of(step.name);
  for (auto& [name, other] : book.attempts) {
    const Cause cause = other.failure.cause;
    if (is_general(cause) || (name == wildcard && cause != Cause::kRateLimit && cause != Cause::kNameRejected)) {
      other.retry_at_ms = std::min(other.retry_at_ms, now_ms);
    }
  }
  OrderBook::Attempt& attempt = book.attempts[step.name];
  attempt.retry_at_ms = now_ms + (sees_files_late_ ? to_ms(kFileDelay) : 0);
  attempt.count = 0;
  attempt.failure = {};
  // If this machine's clock is far ahead, each new certificate is due at once. Such renewals must use up the allowance,
  // or they would never end.
  const bool is_timely =
      (step.reason == Reason::kDue || step.reason == Reason::kAdvised) && issued.renew_at_ms() > now_ms;
  if (!is_timely || is_lets_encrypt(settings_.server)) use_allowance(now_ms, settings_.server, attempt);
  back_off_if_stale(now_ms, step.name, issued);
  const auto before = book.origins.find(step.name);
  if (before == book.origins.end() || before->second.server != settings_.server) attempt.first_ms = now_ms;
  book.origins[step.name] = {.not_after_ms = issued.not_after_ms,
                             .server = settings_.server,
                             .settings_ms = started_ms_,
                             .asked_ms = now_ms,
                             .is_second_try = step.reason == Reason::kRefused};
  general_failure_ = {};
  general_failures_ = 0;
  paused_until_ms_ = account_failed_ms_ = 0;
}

void OrderPlanner::back_off_if_stale(std::int64_t now_ms, const std::string& name, const Certificate& issued) {
  if (issued.renew_at_ms() > now_ms) {
    stale_arrivals_.erase(name);
    return;
  }
  StaleArrivals& stale = stale_arrivals_[name];
  if (now_ms < stale.last_ms) stale = {};
  // A very short certificate can be due because its order was slow, so no wait exceeds half of the lifetime.
  const std::int64_t wait_ms = std::min(to_ms(wait_after(2 * stale.count, kFirstRetry, kLongestRetry)),
                                        (issued.not_after_ms - issued.not_before_ms) / 2);
  stale.count = std::min(stale.count + 1, 1000U);
  stale.last_ms = now_ms;
  stale.retry_at_ms = now_ms + wait_ms;
  allowance_at(settings_.server).use(now_ms, stale.repaid_at_ms);
}

void OrderPlanner::on_failed(std::int64_t now_ms, const OrderOutcome& outcome, OrderBook::Attempt& attempt, Rng& rng) {
  attempt.failure = outcome.failure;
  if (outcome.is_lost) use_allowance(now_ms, settings_.server, attempt);
  if (outcome.has_new_account && may_replace_account(now_ms)) account_failed_ms_ = now_ms;
  if (!is_general(outcome.failure.cause)) {
    general_failure_ = {};
    general_failures_ = 0;
    paused_until_ms_ = 0;
    const std::int64_t named_ms =
        std::min(std::max(outcome.retry_at_ms, now_ms + to_ms(outcome.retry_after)), now_ms + to_ms(kLongestRateLimit));
    if (named_ms > now_ms) attempt.limited_until_ms = named_ms;
    attempt.retry_at_ms = std::max(named_ms > now_ms ? named_ms : attempt.retry_at_ms, now_ms + to_ms(kFirstRetry / 2));
    return;
  }
  const std::int64_t pause_ms = to_ms(rng.jittered(wait_after(general_failures_++, kFirstPause, kLongestPause)));
  general_failure_ = outcome.failure;
  paused_until_ms_ = now_ms + pause_ms;
  // This name waits for two pauses, so that another name is tried next. The failure does not count towards the name's
  // own back-off, because the name is probably not its cause.
  attempt.retry_at_ms = now_ms + 2 * pause_ms;
  attempt.count -= std::min(attempt.count, 1U);
}

}  // namespace shoal::certificates
