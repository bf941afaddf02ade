// Whether a lease has been renewed since a given time, which shows that its holder was alive after it.
//
// LeaseTimeToLive gives the remaining time in whole seconds, so each answer brackets the moment when the lease expires.
// A renewal moves that moment later. So does a new leader, which restarts all leases with their full TTL and its
// election timeout: only answers of one raft term are compared. A member that has missed the election may give the new
// leader's TTL under the old term, or the reverse. So a renewal that shows after a pause has to show twice, and the
// answer that brings a new term is not used. Neither is a lease's first, unless its term was known before the call.
#pragma once

#include <cstddef>
#include <cstdint>
#include <map>
#include <vector>

#include "base/rng.h"
#include "base/time.h"
#include "etcd/calls.h"
#include "etcd/messages.h"

namespace shoal::etcd {

class LeaseProbe final : private CallHandler {
 public:
  static constexpr std::size_t kCallsMax = 4;
  static constexpr Duration kLongWait = 10s;

  struct Subject {
    std::uint32_t id = 0;  // The caller's; it limits their number.
    std::int64_t lease = 0;
    Instant since{};  // Not in the future.
  };
  enum class Finding : std::uint8_t {
    kNotRenewed,
    kRenewed,
    kLongWait,  // Not renewed for kLongWait, and its TTL is so long that a living holder need not have done so.
  };
  struct Result {
    Subject subject;
    Finding finding = Finding::kNotRenewed;
  };

  /// `calls` outlives this.
  LeaseProbe(Calls& calls, Rng rng) : calls_(calls), rng_(rng) {}
  ~LeaseProbe() { clear(); }
  LeaseProbe(const LeaseProbe&) = delete;
  LeaseProbe& operator=(const LeaseProbe&) = delete;

  /// It is polled until it is removed. Does nothing if its `id` is there with the same `since`.
  void add(Instant now, const Subject& subject);
  void remove(std::uint32_t id);
  void clear();
  /// One for each answer; false when there is no more.
  [[nodiscard]] bool take_result(Result& out);
  /// False for a while after a call has failed.
  [[nodiscard]] bool is_available() const { return retry_at_ == kNever; }

  void on_deadline(Instant now);
  [[nodiscard]] Instant next_deadline() const { return is_available() ? next_at_ : retry_at_; }

 private:
  struct Poll {
    Subject subject;
    Instant at{};                 // When the open call was sent, or the next one is due.
    Instant expires_by = kNever;  // Unless it has been renewed since the first answer of `term`.
    Instant answered_at{};
    std::uint64_t term = 0;
    CallId call = 0;
    bool is_answered = false;
    bool seems_renewed = false;  // By the last answer.
    bool is_term_new = false;    // Likewise.
  };

  void on_message(Instant now, CallId call, Bytes message) override;
  void on_end(Instant now, CallId call, const CallEnd& end) override;
  [[nodiscard]] Poll* find(CallId call);
  [[nodiscard]] static Finding judge(Instant now, Poll& poll, const LeaseTimeToLiveResponse& answer);

  Calls& calls_;
  Rng rng_;
  std::map<std::uint32_t, Poll> polls_;
  std::vector<Result> results_;
  std::map<CallId, Poll*> open_;  // Those of `polls_` that wait for an answer.
  std::uint32_t failures_ = 0;    // In a row.
  std::uint64_t term_ = 0;        // Of the last answer about any lease.
  Instant next_at_ = kNever;
  Instant retry_at_ = kNever;
};

}  // namespace shoal::etcd
