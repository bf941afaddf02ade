// LeaseFlags sets and polls boolean flags in etcd. A flag is a lease without keys, and is "raised" while that lease
// exists. A `shoal task` process and the sidecars beside HAProxy coordinate a drain with flags, because they cannot
// change the format of the keys and values, which third-party controllers also read. Each flag refers to the key that
// registers one task as a server:
//
//   flag       raised by     meaning
//   kLeaving   the task      The key was deleted or drained on purpose, and its server must leave rotation.
//   kUnready   the task      The key was deleted on purpose, but its server may stay if too few others remain.
//   kServing   any sidecar   A HAProxy still has the key's server in rotation, and is about to take it out.
//
// notices.h and renewal_flags.h describe the other flags.
//
// A flag's lease ID is the key's lease ID XOR the Flag value, so each lease of a key has its own flags. A lease without
// keys needs no permission in etcd. A process that misses a flag behaves as if its peer did not support flags.
#pragma once

#include <cstddef>
#include <cstdint>
#include <deque>
#include <map>
#include <memory_resource>
#include <set>
#include <utility>

#include "base/rng.h"
#include "base/time.h"
#include "etcd/calls.h"

namespace shoal::etcd {

/// These values must not change, because other releases of shoal use them.
enum class Flag : std::int64_t {
  kLeaving = 0x5348'0000'0000'0001,
  kUnready = 0x5348'0000'0000'0002,
  kServing = 0x5348'0000'0000'0003,
  // A key's successive lease IDs differ in their low 16 bits, and the values below keep those bits zero. The three
  // above can collide for a task before 1.0, which counts its leases in steps of one: kLeaving of its lease 1 has the
  // same ID as kUnready of its lease 2.
  kFailing = 0x5348'0000'0004'0000,
  kSharedFailure = 0x5348'0000'0005'0000,
  kReadmit = 0x5348'0000'0006'0000,
  kReturning = 0x5348'0000'0007'0000,
  kNeeded = 0x5348'0000'0008'0000,
  kPortUnreachable = 0x5348'0000'0009'0000,
  kOldPortOpen = 0x5348'0000'000a'0000,
  kOldPortBusy = 0x5348'0000'000b'0000,
  kPortMoved = 0x5348'0000'000c'0000,
  kServedWell = 0x5348'0000'000d'0000,
  kFailsUntried = 0x5348'0000'000e'0000,
  kInRotation = 0x5348'0000'000f'0000,
  kRefused = 0x5348'0000'0010'0000,
};

class LeaseFlags final : private CallHandler {
 public:
  // This is the TTL of a flag's lease. A longer TTL leaves the flags of a dead process raised for longer. With a
  // shorter TTL, a live process has to raise its flags again more often.
  static constexpr Duration kTtl = 10s;
  /// A new flag is polled this often. A draining task waits 1 s for kServing (ServiceKey::kControllersAct), so several
  /// polls must fit into that time.
  static constexpr Duration kPollGap = 250ms;

  struct Id {
    std::int64_t lease = 0;
    Flag flag = Flag::kLeaving;
    friend auto operator<=>(const Id&, const Id&) = default;
  };
  struct Result {
    Id id;
    bool is_raised = false;  // This is also false if etcd did not respond.
    bool is_answered = false;
  };

  /// `calls` must outlive this object and allow it `calls_max` concurrent calls. The caller limits the number of flags.
  LeaseFlags(Calls& calls, std::size_t calls_max, Rng rng) : calls_(calls), calls_max_(calls_max), rng_(rng) {}
  ~LeaseFlags();
  LeaseFlags(const LeaseFlags&) = delete;
  LeaseFlags& operator=(const LeaseFlags&) = delete;

  /// Polls the flag until `drop` is called.
  void watch(Instant now, Id id) { add(now, id, Want::kWatch); }
  /// Raises the flag and polls it until `drop` is called. The flag is raised again if it expires or another process
  /// lowers it.
  void raise(Instant now, Id id) { add(now, id, Want::kRaise); }
  /// Polls the flag a single time.
  void look(Instant now, Id id) { add(now, id, Want::kLook); }
  /// Raises the flag, and leaves it to expire. This yields no result.
  void pulse(Instant now, Id id) { add(now, id, Want::kPulse); }
  /// Stops polling the flag, and lowers it if this object raised it.
  void drop(Instant now, Id id);
  /// Pops the next result, or returns false if there is none. Until a flag is dropped, each etcd call that polls or
  /// raises it yields one result.
  [[nodiscard]] bool take_result(Result& out);
  /// Returns true if no flag is being watched, raised or lowered.
  [[nodiscard]] bool is_idle() const { return flags_.empty(); }

  void on_deadline(Instant now);
  [[nodiscard]] Instant next_deadline() const;

 private:
  enum class Want : std::uint8_t { kWatch, kLook, kRaise, kPulse, kLower };
  struct Entry {
    Want want = Want::kWatch;
    Instant since{};
    Instant due = kNever;  // The flag's next call is due at this time. It is kNever while a call is in flight.
    bool is_raised = false;
    std::uint32_t failures = 0;  // Counts consecutive failed calls.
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
  // An idle task may poll for good, so the nodes of these containers are used again instead of being allocated.
  std::pmr::unsynchronized_pool_resource nodes_;
  std::pmr::map<Id, Entry> flags_{&nodes_};
  std::pmr::set<std::pair<Instant, Id>> queue_{&nodes_};
  std::pmr::map<CallId, Call> open_{&nodes_};
  std::pmr::deque<Result> results_{&nodes_};
};

}  // namespace shoal::etcd
