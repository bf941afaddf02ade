// Flags in etcd that no reader of keys sees: a flag is raised while a lease with its ID exists. Tasks and sidecars
// signal a drain with them, because the keys and values belong to a format that other controllers read.
//
//   flag       raised by       says of the key that had the lease
//   kLeaving   its task        it was deleted on purpose, and its server is to leave whatever the removal floor says
//   kUnready   its task        it was deleted on purpose, and the floor applies
//   kServing   any sidecar     a HAProxy still has its server in rotation, and is about to take it out
//
// notices.h and renewal_flags.h describe the other flags.
//
// The IDs derive from the key's lease, so a flag says nothing of a later life of the key. A lease without keys needs no
// permission. Whoever misses a flag acts as with a peer that raises none.
#pragma once

#include <cstddef>
#include <cstdint>
#include <deque>
#include <map>
#include <set>
#include <utility>

#include "base/rng.h"
#include "base/time.h"
#include "etcd/calls.h"

namespace shoal::etcd {

/// The values are fixed: other releases read them.
enum class Flag : std::int64_t {
  kLeaving = 0x5348'0000'0000'0001,
  kUnready = 0x5348'0000'0000'0002,
  kServing = 0x5348'0000'0000'0003,
  // A key's successive leases differ in their lowest bits, so these flags use higher ones.
  kFailing = 0x5348'0000'0004'0000,
  kSharedFailure = 0x5348'0000'0005'0000,
  kReadmit = 0x5348'0000'0006'0000,
  kReturning = 0x5348'0000'0007'0000,
  kNeeded = 0x5348'0000'0008'0000,
  kPortUnreachable = 0x5348'0000'0009'0000,
  kOldPortOpen = 0x5348'0000'000a'0000,
  kOldPortBusy = 0x5348'0000'000b'0000,
  kPortMoved = 0x5348'0000'000c'0000,
};

class LeaseFlags final : private CallHandler {
 public:
  static constexpr Duration kTtl = 10s;  // A raised flag outlives its process by so long at most.
  static constexpr Duration kPollGap = 250ms;

  struct Id {
    std::int64_t lease = 0;
    Flag flag = Flag::kLeaving;
    friend auto operator<=>(const Id&, const Id&) = default;
  };
  struct Result {
    Id id;
    bool is_raised = false;  // False also if etcd has not answered.
    bool is_answered = false;
  };

  /// `calls` outlives this, and has room for `calls_max` calls. The caller limits the number of flags.
  LeaseFlags(Calls& calls, std::size_t calls_max, Rng rng) : calls_(calls), calls_max_(calls_max), rng_(rng) {}
  ~LeaseFlags();
  LeaseFlags(const LeaseFlags&) = delete;
  LeaseFlags& operator=(const LeaseFlags&) = delete;

  /// It is polled until `drop`.
  void watch(Instant now, Id id) { add(now, id, Want::kWatch); }
  /// Likewise, and raised again whenever it has expired or somebody else has lowered it.
  void raise(Instant now, Id id) { add(now, id, Want::kRaise); }
  /// Lowers it if it was raised here.
  void drop(Instant now, Id id);
  /// One for each call about a flag that is watched or raised; false when there is no more.
  [[nodiscard]] bool take_result(Result& out);
  /// No flag is watched or raised, or still to be lowered.
  [[nodiscard]] bool is_idle() const { return flags_.empty(); }

  void on_deadline(Instant now);
  [[nodiscard]] Instant next_deadline() const;

 private:
  enum class Want : std::uint8_t { kWatch, kRaise, kLower };
  struct Entry {
    Want want = Want::kWatch;
    Instant since{};
    Instant due = kNever;  // kNever while a call is open.
    bool is_raised = false;
    std::uint32_t failures = 0;  // In a row.
  };
  struct Call {
    Id id;
    Method method = Method::kLeaseTimeToLive;
    bool has_lease = false;
  };

  void add(Instant now, Id id, Want want);
  void schedule(Id id, Entry& entry, Instant due);
  void on_message(Instant now, CallId call, Bytes message) override;
  void on_end(Instant now, CallId call, const CallEnd& end) override;

  Calls& calls_;
  std::size_t calls_max_;
  Rng rng_;
  std::map<Id, Entry> flags_;
  std::set<std::pair<Instant, Id>> queue_;
  std::map<CallId, Call> open_;
  std::deque<Result> results_;
};

}  // namespace shoal::etcd
