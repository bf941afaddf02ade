// PageTrial tests a new worker on a site that may have no visitors. It has the old and the new worker asked for the
// same page in turn, and does no I/O:
//
//   old  new  old  new  ...  old
//   200  500  200  200            The new worker was cold, and passes.
//   200  500  500                 The old worker fails too, so the page proves nothing, and the new one passes.
//   200  500  200  500  ...  200  The new worker fails, once this has gone on for the length of its probation.
//
// If the old worker has been stopped first, its first answer stands for all the later ones.
#pragma once

#include <cstdint>

#include "base/time.h"

namespace shoal::task {

class PageTrial {
 public:
  /// A page that takes the old worker longer may be a long poll, and is not used.
  static constexpr Duration kOldAnswerWait = 2s;
  static constexpr Duration kPause = 500ms;
  /// Silence and the status 503 are how a worker says that it is not warm yet, so they may last this much longer.
  static constexpr Duration kColdTime = 20s;

  enum class Side : std::uint8_t { kNone, kOld, kNew };
  enum class Answer : std::uint8_t {
    kServed,   // The status is below 500.
    kFailed,   // The status is 5xx, or the connection has ended without one.
    kNotYet,   // The status is 503, or there is none in time.
    kUnknown,  // shoal could not ask.
  };
  enum class Result : std::uint8_t { kPending, kPassed, kFailed };

  /// Begins with a question to the old worker. Until this is called, the result is kPassed.
  void begin(Instant now, Duration length);
  void on_new_worker_ready(Instant now, bool does_old_run);
  /// Returns the worker that is to be asked now. After answer_deadline(), its answer is kNotYet.
  [[nodiscard]] Side take_question(Instant now);
  [[nodiscard]] Instant answer_deadline() const { return answer_deadline_; }
  void on_answer(Instant now, Answer answer);

  /// Returns true until the old worker's first answer has come.
  [[nodiscard]] bool awaits_baseline() const { return result_ == Result::kPending && !has_baseline_; }
  [[nodiscard]] Result result() const { return result_; }

 private:
  Duration length_{};
  Instant ready_at_ = kNever;
  Instant ask_at_ = kNever;
  Instant answer_deadline_{};
  Side side_ = Side::kOld;  // This worker is being asked, or is next.
  Result result_ = Result::kPassed;
  bool has_baseline_ = false;
  bool does_old_run_ = false;
  bool has_lasted_ = false;  // The new worker's last failure has come after its time was up.
};

}  // namespace shoal::task
