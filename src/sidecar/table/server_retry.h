// The last step that was sent for one server, what HAProxy replied, and when the next step may be tried.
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

/// Waits double with each failure in a row, and have jitter.
struct RetryPolicy {
  Rng& rng;
  Duration repeat_min;   // Before the same step is sent again.
  Duration refusal_min;  // After a refusal.
  Duration max;
};

class ServerRetry {
 public:
  using Text = FixedString<200>;

  /// `step` goes out with batch number `batch`.
  void on_step(Instant now, Step step, std::uint64_t batch, const RetryPolicy& policy);
  /// HAProxy's row has changed, so the next step is not a repetition.
  void on_progress() { last_step_ = Step::kNone; }
  /// HAProxy's table shows what the last step did. True if it was in doubt until now.
  bool on_observed() { return std::exchange(in_doubt_, false); }
  /// A new connection starts without waits and refusals.
  void on_reconnect();

  /// The server is about to be added with this id.
  void set_id(haproxy::ServerId id) { id_ = id; }
  /// `add server` found the id taken: the next id is tried at once.
  void on_id_taken(bool by_same_endpoint);
  /// `del server` found connections attached.
  void on_still_in_use(Instant now, const RetryPolicy& policy) { back_off(now, policy.repeat_min, policy); }
  /// HAProxy refused a command of batch `batch`. False if it had already refused one of that batch: the first reply
  /// names the cause, and the others follow from it.
  [[nodiscard]] bool begin_refusal(std::uint64_t batch);
  /// Records why the server cannot be changed, and backs off unless it waits already. True if the text is new.
  bool refuse(Instant now, haproxy::Outcome why, std::string_view text, const RetryPolicy& policy);
  void clear_refusal();

  void retry_at_once() { not_before_ = kNever; }
  void wait_until(Instant until) { not_before_ = until; }

  /// The next `show stat` row of this server is asked for in place of the whole table.
  void expect_row() { expects_row_ = true; }
  [[nodiscard]] bool take_expected_row() { return std::exchange(expects_row_, false); }
  [[nodiscard]] bool expects_row() const { return expects_row_; }

  [[nodiscard]] bool must_wait(Instant now) const { return not_before_ != kNever && now < not_before_; }
  [[nodiscard]] Instant not_before() const { return not_before_; }  // kNever = no wait.
  [[nodiscard]] Step last_step() const { return last_step_; }
  [[nodiscard]] std::uint64_t last_batch() const { return last_batch_; }
  [[nodiscard]] bool is_taken_out_by(std::uint64_t batch) const {
    return last_step_ == Step::kTakeOut && last_batch_ == batch;
  }
  /// A step that may bring it into rotation was sent, and its result has not been seen.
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
  std::uint32_t failures_ = 0;  // In a row.
  haproxy::ServerId id_;
  Step last_step_ = Step::kNone;  // Since HAProxy's row last changed.
  haproxy::Outcome refusal_ = haproxy::Outcome::kDone;
  bool in_doubt_ = false;
  bool expects_row_ = false;
  Text refusal_text_;
};

}  // namespace shoal::sidecar
