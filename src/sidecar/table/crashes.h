// What HAProxy does not survive, so that it does not die of the same again and again, with every pool.
//
// A process that has died says nothing of why. Suspect is what it was told last: the pools whose changes were still
// unanswered, else those in which HAProxy's checks had only just begun. One alone is to blame; several are told apart
// by the next process, which is filled carefully: one pool after the other, and HAProxy's own checks begin when all
// have served for a while, again one pool after the other. Who is to blame twice is left out of that: a pool whose
// servers HAProxy does not survive gets none for a while, one whose checks it does not survive (`option
// external-check`) has none any more.
//
// An operator who restarts HAProxy looks the same. The second time in a row nothing is suspect, since no check has
// begun yet; and what has been done on suspicion costs nobody a request.
#pragma once

#include <cstdint>

#include "base/lazy_array.h"
#include "base/time.h"

namespace shoal::sidecar {

class Crashes {
 public:
  static constexpr std::uint32_t kNone = 0xffffffff;
  static constexpr std::uint32_t kFatalTimes = 2;
  static constexpr Duration kBeforeChecks = 10s;  // In a process that is filled carefully.
  static constexpr Duration kPauseMin = 1min;     // Of a pool that is left out; doubled each time.
  static constexpr Duration kPauseMax = 1h;

  /// What follows from a death: a pool, or kNone.
  struct Suspects {
    std::uint32_t left_out = kNone;
    std::uint32_t without_checks = kNone;
  };

  explicit Crashes(std::size_t pools_max) : pools_(pools_max) {}

  // ---- what HAProxy is told
  void comes(std::uint64_t batch, std::uint32_t pool);  // Servers into rotation.
  /// HAProxy makes the first of these checks within `first_within`.
  void checks_begin(Instant now, std::uint32_t pool, Duration first_within);
  void answered(std::uint64_t batch);

  // ---- what became of it
  /// `batch`: the one with changes that were not answered; 0 = none.
  void lost(Instant now, std::uint64_t batch);
  void still_there() { lost_at_ = kNever; }
  void replaced_on_purpose() { is_on_purpose_ = true; }
  /// Another process answers.
  [[nodiscard]] Suspects up_again(Instant now);

  // ---- what may be told
  [[nodiscard]] bool is_careful() const { return is_careful_; }
  /// kNever when it is not left out.
  [[nodiscard]] Instant left_out_until(Instant now, std::uint32_t pool) const;
  [[nodiscard]] bool has_checks(std::uint32_t pool) const { return !pools_[pool].has_no_checks; }
  /// While it is careful: from then on the checks of another pool may begin.
  [[nodiscard]] Instant turn_until() const { return turn_until_; }
  /// All have their servers and, where they may, their checks.
  void careful_no_more() { is_careful_ = false; }

 private:
  struct Pool {
    std::uint64_t batch = 0;       // The last one that brought servers in.
    Instant checks_from = kNever;  // The first in this process.
    Instant checks_until{};        // By then its checks are seen to do no harm.
    std::uint32_t fatal_servers = 0;
    std::uint32_t fatal_checks = 0;
    bool has_no_checks = false;
    Instant out_until{};
    std::uint32_t pauses = 0;
  };

  LazyArray<Pool> pools_;
  bool is_careful_ = false;
  Instant turn_until_{};
  Instant lost_at_ = kNever;
  bool is_on_purpose_ = false;
  std::uint64_t lost_batch_ = 0;
};

}  // namespace shoal::sidecar
