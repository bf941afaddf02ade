#include "announce/direct_query.h"

#include "base/check.h"

namespace shoal::announce {
namespace {

// The gossip layer accepts responses to an attempt for this long. This exceeds the timeout that callers give a single
// attempt, so a slow response still counts after a retry has been sent.
constexpr Duration kAttemptLifetime = 5s;

}  // namespace

std::optional<std::uint64_t> DirectQueries::start(Instant now, const Request& request) {
  if (pending_.full()) return std::nullopt;
  Pending& query = pending_.push_back(
      {next_token_++, request.node, request.to, request.query, {}, request.waits, 0, now, request.deadline});
  SHOAL_ASSERT(query.payload.assign(request.payload));
  return query.token;
}

bool DirectQueries::on_response(std::uint64_t token, std::string_view from) {
  for (std::size_t i = 0; i < pending_.size(); ++i) {
    if (pending_[i].token != token || pending_[i].node != from) continue;
    pending_.swap_erase(i);
    return true;
  }
  return false;
}

std::optional<SendQuery> DirectQueries::poll_send(Instant now) {
  for (Pending& query : pending_) {
    if (now < query.retry_at || now >= query.deadline) continue;
    const Duration wait = query.waits[query.attempts];
    const bool is_last = ++query.attempts == query.waits.size();
    query.retry_at = is_last ? kNever : now + rng_.jittered(wait);
    if (is_last) query.deadline = earlier(query.deadline, now + wait);
    const Route route = is_last ? Route::kDirectTcp : Route::kDirectUdp;
    return SendQuery{query.token, query.node, query.to, query.query, query.payload.view(), kAttemptLifetime, route};
  }
  return std::nullopt;
}

std::optional<std::uint64_t> DirectQueries::poll_timeout(Instant now) {
  for (std::size_t i = 0; i < pending_.size(); ++i) {
    if (now < pending_[i].deadline) continue;
    const std::uint64_t token = pending_[i].token;
    pending_.swap_erase(i);
    return token;
  }
  return std::nullopt;
}

Instant DirectQueries::next_deadline() const {
  Instant next = kNever;
  for (const Pending& query : pending_) next = earlier(next, earlier(query.retry_at, query.deadline));
  return next;
}

}  // namespace shoal::announce
