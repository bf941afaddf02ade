// ServerRetry holds the retry state of one HAProxy server: the last step that was sent, HAProxy's reply, and the time
// at which the next step may be tried. A step is one change to the server, such as adding or enabling it.
#pragma once

#include <cstdint>
#include <string_view>
#include <utility>

#include "base/containers.h"
#include "base/rng.h"
#include "base/time.h"
#include "haproxy/runtime/runtime_codec.h"
#include "haproxy/server_id.h"
#include "sidecar/policy/reconciler.h"

namespace shoal::sidecar {

/// Configures the backoff. Delays double with each consecutive failure, and have jitter.
struct RetryPolicy {
  Rng& rng;
  Duration repeat_min;   // This is the initial delay between repetitions of the same step.
  Duration refusal_min;  // This is the initial delay after HAProxy has refused a command.
  Duration max;
};

class ServerRetry {
 public:
  using Text = FixedString<200>;

  /// Records that `step` is being sent in the command batch with the number `batch`.
  void on_step(Instant now, Step step, std::uint64_t batch, const RetryPolicy& policy);
  /// Records that the server's state in HAProxy has changed, so that the next step does not count as a repetition.
  /// If earlier steps were refused but HAProxy has accepted the latest one, this also ends the backoff.
  void on_progress();
  /// Records that the result of the last step has been read back from HAProxy. Returns the previous value of
  /// `is_in_doubt()`.
  bool on_observed() { return std::exchange(in_doubt_, false); }
  /// Clears the backoff and any refusal, because the sidecar has a new connection to HAProxy.
  void on_reconnect();

  /// Records the id that the next `add server` will request.
  void set_id(haproxy::ServerId id) { id_ = id; }
  /// Handles an `add server` that failed because the id was in use. The next id is tried without delay.
  void on_id_taken(bool by_same_endpoint);
  /// Handles a `del server` that failed because the server still has connections.
  void on_still_in_use(Instant now, const RetryPolicy& policy) { back_off(now, policy.repeat_min, policy); }
  /// Records that HAProxy refused a command in `batch`. Returns true only for the batch's first refusal, because that
  /// reply names the cause and later refusals are its consequences.
  [[nodiscard]] bool begin_refusal(std::uint64_t batch);
  /// Records why the server cannot be changed, and starts a backoff unless one is already set. Returns true if `text`
  /// differs from the text of the previous refusal.
  bool refuse(Instant now, haproxy::Outcome why, std::string_view text, const RetryPolicy& policy);
  void clear_refusal();

  void retry_at_once() { not_before_ = kNever; }
  void wait_until(Instant until) { not_before_ = until; }

  /// Records that the sidecar will read the step's result from this server's `show stat` row, instead of from the state
  /// of all servers.
  void expect_row() { expects_row_ = true; }
  [[nodiscard]] bool take_expected_row() { return std::exchange(expects_row_, false); }
  [[nodiscard]] bool expects_row() const { return expects_row_; }

  [[nodiscard]] bool must_wait(Instant now) const { return not_before_ != kNever && now < not_before_; }
  [[nodiscard]] Instant not_before() const { return not_before_; }  // Returns kNever if no delay is set.
  [[nodiscard]] Step last_step() const { return last_step_; }
  [[nodiscard]] std::uint64_t last_batch() const { return last_batch_; }
  [[nodiscard]] bool is_taken_out_by(std::uint64_t batch) const {
    return last_step_ == Step::kTakeOut && last_batch_ == batch;
  }
  /// Returns true if a step that may put the server into rotation was sent, and its result has not been read back.
  [[nodiscard]] bool is_in_doubt() const { return in_doubt_; }
  [[nodiscard]] bool is_refused() const { return refusal_ != haproxy::Outcome::kDone; }
  [[nodiscard]] haproxy::Outcome refusal() const { return refusal_; }
  [[nodiscard]] std::string_view refusal_text() const { return refusal_text_; }
  [[nodiscard]] haproxy::ServerId id() const { return id_; }

 private:
  void back_off(Instant now, Duration first, const RetryPolicy& policy);

  Instant not_before_ = kNever;
  std::uint64_t last_batch_ = 0;
  std::uint64_t refused_in_batch_ = 0;
  std::uint32_t failures_ = 0;  // Counts consecutive failures.
  haproxy::ServerId id_;
  Step last_step_ = Step::kNone;  // This is reset to kNone when the server's state in HAProxy changes.
  haproxy::Outcome refusal_ = haproxy::Outcome::kDone;
  bool in_doubt_ = false;
  bool expects_row_ = false;
  Text refusal_text_;
};

}  // namespace shoal::sidecar
