// LeaseProbe polls etcd to find out whether a lease has been renewed since a given time, which proves that the lease's
// holder was still alive.
//
// LeaseTimeToLive returns the remaining time in whole seconds, so each response gives bounds for the expiry time. If
// the expiry time moves later, the lease was renewed. However, a new etcd leader also extends every lease, to its full
// TTL plus the election timeout. We therefore compare only responses from the same raft term.
//
// An etcd member that missed the election may report the new leader's TTL with the old term, or the reverse. Three
// rules guard against this:
//   - After a gap between responses long enough for an election, two responses in a row must show the renewal.
//   - The first response with a new term is ignored.
//   - The first response about a lease is ignored, unless we knew its term before the call.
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
  /// A live holder renews every third of the TTL, so it renews within this time if the TTL is at most 30 s. With a
  /// longer TTL, the caller gets Finding::kLongWait after this time, and can decide to stop waiting for the proof.
  static constexpr Duration kLongWait = 10s;

  struct Subject {
    std::uint32_t id = 0;  // The caller chooses the IDs, and limits the number of subjects.
    std::int64_t lease = 0;
    Instant since{};  // Only renewals after this time count. It must not be in the future.
  };
  enum class Finding : std::uint8_t {
    kNotRenewed,
    kRenewed,
    // We have waited for LeaseProbe::kLongWait without seeing a renewal. That proves nothing, because the TTL is so
    // long that the holder's next renewal may not be due yet.
    kLongWait,
  };
  struct Result {
    Subject subject;
    Finding finding = Finding::kNotRenewed;
  };

  /// `calls` must outlive this object.
  LeaseProbe(Calls& calls, Rng rng) : calls_(calls), rng_(rng) {}
  ~LeaseProbe() { clear(); }
  LeaseProbe(const LeaseProbe&) = delete;
  LeaseProbe& operator=(const LeaseProbe&) = delete;

  /// Polls the subject's lease until `remove` is called. Does nothing if a subject with the same `id` and `since`
  /// exists.
  void add(Instant now, const Subject& subject);
  void remove(std::uint32_t id);
  void clear();
  /// Pops a result, or returns false if there is none. Each successful poll yields one result.
  [[nodiscard]] bool take_result(Result& out);
  /// Returns false during the backoff after a failed call.
  [[nodiscard]] bool is_available() const { return retry_at_ == kNever; }

  void on_deadline(Instant now);
  [[nodiscard]] Instant next_deadline() const { return is_available() ? next_at_ : retry_at_; }

 private:
  struct Poll {
    Subject subject;
    Instant at{};  // This is when the call in flight was sent, or else when the next call is due.
    // This is the latest possible expiry time, according to the responses in raft term `term`. A response that shows a
    // later expiry indicates a renewal.
    Instant expires_by = kNever;
    Instant answered_at{};
    std::uint64_t term = 0;
    CallId call = 0;
    bool is_answered = false;
    bool seems_renewed = false;  // True if the last response indicated a renewal.
    bool is_term_new = false;    // True if the last response had a new raft term.
  };

  void on_message(Instant now, CallId call, Bytes message) override;
  void on_end(Instant now, CallId call, const CallEnd& end) override;
  [[nodiscard]] Poll* find(CallId call);
  [[nodiscard]] static Finding judge(Instant now, Poll& poll, const LeaseTimeToLiveResponse& answer);

  Calls& calls_;
  Rng rng_;
  std::map<std::uint32_t, Poll> polls_;
  std::vector<Result> results_;
  std::map<CallId, Poll*> open_;  // Points to the entries of `polls_` that have a call in flight.
  std::uint32_t failures_ = 0;    // Counts consecutive failed calls.
  std::uint64_t term_ = 0;        // This is the raft term of the last response about any lease.
  Instant next_at_ = kNever;
  Instant retry_at_ = kNever;
};

}  // namespace shoal::etcd
