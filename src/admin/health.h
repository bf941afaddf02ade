// Whether a running shoal is well, judged from plain facts. Two questions, for two kinds of platform decision:
//
//   health   may the platform let it live? Latched: it is not to kill tasks because HAProxy or a sidecar is redeployed.
//   ready    does traffic arrive now? Strict, and changes with every cause.
//
//   task               health                                          ready
//   before rotation    red, until it has been in rotation once in      red
//                      health.min_proxies HAProxies at the same time
//   serving            green                                           green while that many have it in rotation, one
//                                                                      at the least
//   worker starts      green once it has been in rotation: a restart   red
//   fails before it    red                                             red
//   has served well
//   unhealthy          red                                             red
//   worker ended       red, also while a new one waits to be started   red
//   stopping           green: the platform has asked for it, or its    red
//                      SIGTERM is next
//
//   with etcd          health                                          ready
//   not in it yet      red, with the reason                            red
//   in it              green; where sidecars are known by gossip, as   the same
//                      above too
//   taken out of it    as above                                        red
//   on purpose
//   it was in it, and  green: whoever reads etcd goes on with what it  red
//   etcd is away or    knows, and to end every task would make it
//   refuses it         worse
//
//   sidecar            health                                          ready
//   no gossip yet      red                                             red
//   joining            green                                           red
//   running            green, whatever HAProxy does                    green while every socket is connected and its
//                                                                   table was compared lately, and shows no
//                                                                   reason why it would take no task
//   supervising        red until HAProxy has answered once, and when   the same
//                      none has run for a minute
//   stopping           green                                           red
//
// What else stops the work is added to `ready` by admin/blockers.h.
#pragma once

#include <cstdint>
#include <optional>
#include <span>
#include <string>
#include <string_view>

#include "base/containers.h"
#include "base/time.h"

namespace shoal::admin {

/// {"healthy": false, "reason": "the worker is not ready yet"}
struct Health {
  bool healthy = false;
  std::string reason;  // For people; also when it is well.
};
[[nodiscard]] std::string to_json(const Health& health);
[[nodiscard]] bool from_json(std::string_view text, Health& out);

enum class WorkerPhase : std::uint8_t {
  kNone,      // Not started yet.
  kStarting,  // It runs, or is about to, and has not been ready.
  kReady,
  kUnhealthy,  // Its own health probe says so.
  kGone,       // Ended: none takes its place, or only after a pause.
};

/// How the task stands in etcd.
enum class Registered : std::uint8_t {
  kUnasked,     // etcd is not used.
  kUnwanted,    // It is to be out of it: no ready worker, an operator's wish, a stop.
  kNo,          // It is to be in it, and is not yet, or no longer.
  kYes,         //
  kOutOfReach,  // It was, and etcd has not answered for longer than the key lasts without us.
};

/// Of kNo and kOutOfReach. `trouble` may be empty.
[[nodiscard]] std::string why_not_registered(Registered registered, std::string_view trouble);

struct TaskFacts {
  WorkerPhase worker = WorkerPhase::kNone;
  bool stopping = false;      // A stop was asked for.
  std::uint32_t proxies = 0;  // That have the task in rotation.
  std::string_view why_not;   // What keeps it out, as far as a sidecar said. May be empty.
  Registered registered = Registered::kUnasked;
  std::string_view etcd_trouble;    // Why it is not registered. May be empty.
  bool has_sidecars = true;         // Some are known. With etcd there need not be any.
  std::string_view worker_fault{};  // Why it is unhealthy or not ready. May be empty.
  bool by_hand = false;             // An operator has taken it out of rotation.
  std::string_view idle_reason{};   // This is "on standby" or "ejected" if none of `proxies` sends it requests.
  bool fails_untried = false;  // True if the task fails requests that its peers serve, and has never served well.
  bool is_refused = false;     // True if a sidecar refuses the task's key in etcd, and none has ever served it.
};

class TaskHealth {
 public:
  explicit TaskHealth(std::uint32_t min_proxies) : min_proxies_(min_proxies) {}

  /// To be told whenever it may have changed. Allocates nothing.
  void observe(WorkerPhase worker, std::uint32_t proxies) {
    latched_ = latched_ || (worker == WorkerPhase::kReady && proxies >= min_proxies_);
  }
  /// It has been where it should be once.
  [[nodiscard]] bool is_latched() const { return latched_; }

  [[nodiscard]] Health health(const TaskFacts& facts) const;
  [[nodiscard]] Health ready(const TaskFacts& facts) const;

 private:
  [[nodiscard]] static Health missing(const TaskFacts& facts, std::uint32_t wanted);

  std::uint32_t min_proxies_;
  bool latched_ = false;
};

/// One HAProxy of a sidecar.
struct ProxyFacts {
  std::string_view socket;
  bool up = false;
  bool was_up = false;
  std::string_view down_text;          // Why not.
  std::optional<Duration> compared;    // Since its whole table was last compared.
  FixedString<383> pool_fault;         // Why it takes no task into a pool that the settings name; empty = it does.
  std::optional<Duration> nobody_for;  // For so long nobody has listened on the socket: no process is left.
};

struct SidecarFacts {
  bool gossips = false;           // It has begun to: it knows its address.
  bool waits_for_etcd = false;    // Which is a source of backends, and has not been read since the start.
  std::string_view etcd_trouble;  // Why not. May be empty.
  bool stopping = false;
  bool supervises = false;  // The first HAProxy is shoal's own: the container is HAProxy.
  Duration reconcile_interval{};
  std::span<const ProxyFacts> proxies;
  bool waits_for_file = false;  // A HAProxy has none of the servers that it is to get by the written file.
  bool is_joining = false;      // It has not found its cluster yet, nor that it is the first.
  std::string_view start_obstacle{};  // This says why a new sidecar cannot serve yet, and is empty once it could.
};

/// No HAProxy for so long in a container that is to run one. Longer than the longest wait before it is started again.
inline constexpr Duration kNoProxyMost = 60s;
/// A comparison is fresh for three intervals and so much more: one may be late, and HAProxy may take its time.
inline constexpr Duration kComparisonSlack = 2s;

inline constexpr std::string_view kJoiningText = "this sidecar has not joined its cluster yet (gossip.join)";

[[nodiscard]] Health sidecar_health(const SidecarFacts& facts);
[[nodiscard]] Health sidecar_ready(const SidecarFacts& facts);

}  // namespace shoal::admin
