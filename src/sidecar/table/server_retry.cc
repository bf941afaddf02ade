#include "sidecar/table/server_retry.h"

#include "base/backoff.h"

namespace shoal::sidecar {

void ServerRetry::back_off(Instant now, Duration first, const RetryPolicy& policy) {
  not_before_ = now + policy.rng.jittered(wait_after(failures_++, first, policy.max));
}

void ServerRetry::on_step(Instant now, Step step, std::uint64_t batch, const RetryPolicy& policy) {
  retry_at_once();
  // The same step again although the row has not changed: something undoes it, or HAProxy ignores it.
  if (step == last_step_) back_off(now, policy.repeat_min, policy);
  last_step_ = step == Step::kPurgeIdle ? Step::kNone : step;  // A purge is followed by another delete.
  last_batch_ = batch;
  in_doubt_ = in_doubt_ || brings_in(step);
}

void ServerRetry::on_reconnect() {
  expects_row_ = false;
  on_progress();
  retry_at_once();
  clear_refusal();
}

void ServerRetry::on_id_taken(bool by_same_endpoint) {
  id_.on_taken(by_same_endpoint);
  on_progress();
}

bool ServerRetry::begin_refusal(std::uint64_t batch) {
  if (std::exchange(refused_in_batch_, batch) == batch) return false;
  if (not_before_ != kNever && failures_ > 0) {  // The refusal's wait replaces the shorter one of a repeated step.
    --failures_;
    retry_at_once();
  }
  return true;
}

bool ServerRetry::refuse(Instant now, haproxy::Outcome why, std::string_view text, const RetryPolicy& policy) {
  refusal_ = why;
  if (not_before_ == kNever) back_off(now, policy.refusal_min, policy);
  text = text.substr(0, Text::capacity());
  if (refusal_text_ == text) return false;
  refusal_text_.assign_cut(text);
  return true;
}

void ServerRetry::clear_refusal() {
  refusal_ = haproxy::Outcome::kDone;
  refusal_text_.clear();
  failures_ = 0;
}

}  // namespace shoal::sidecar
