#include "sidecar/table/server_retry.h"

#include "base/backoff.h"

namespace shoal::sidecar {

void ServerRetry::back_off(Instant now, Duration first, const RetryPolicy& policy) {
  not_before_ = now + policy.rng.jittered(wait_after(failures_++, first, policy.max));
}

void ServerRetry::on_step(Instant now, Step step, std::uint64_t batch, const RetryPolicy& policy) {
  retry_at_once();
  // If a step is repeated and the server's state has not changed, either HAProxy ignores the step or something undoes
  // it. Back off to avoid a busy loop.
  if (step == last_step_) back_off(now, policy.repeat_min, policy);
  // A purge of idle connections is followed by another `del server`. Forget the last step, so that neither command
  // counts as a repetition.
  last_step_ = step == Step::kPurgeIdle ? Step::kNone : step;
  last_batch_ = batch;
  in_doubt_ = in_doubt_ || brings_in(step);
}

void ServerRetry::on_progress() {
  if (is_refused() && last_step_ != Step::kNone && refused_in_batch_ < last_batch_) retry_at_once();
  last_step_ = Step::kNone;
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
  // Undo the short backoff for a repeated step, so that `refuse` can set the longer backoff for a refusal.
  if (not_before_ != kNever && failures_ > 0) {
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
