// What tasks and sidecars say to each other, as plain values: the queries `announce`, `solicit`, `depart`, `steer`,
// `servers` and `lifeline`.
// The wire form is proto/shoal.proto; codec.h turns one into the other. Everything here is bounded and stored in place.
#pragma once

#include <cstdint>

#include "announce/idle_reasons.h"
#include "base/containers.h"
#include "base/error_kind.h"
#include "base/warm_up.h"

namespace shoal::announce {

inline constexpr std::string_view kAnnounceQuery = "announce";
inline constexpr std::string_view kSolicitQuery = "solicit";
inline constexpr std::string_view kDepartQuery = "depart";
inline constexpr std::string_view kSteerQuery = "steer";
inline constexpr std::string_view kServersQuery = "servers";
inline constexpr std::string_view kLifelineQuery = "lifeline";
inline constexpr std::string_view kReadmitQuery = "readmit";

using NodeName = FixedString<255>;
using PoolName = FixedString<64>;
using ServerName = FixedString<128>;
using ReasonText = FixedString<383>;

/// Which start of a node, and which word of that start. A higher start_id is newer; within one start the highest seq
/// wins, so that a late or repeated "ready" never brings back what has departed.
struct Generation {
  std::uint64_t start_id = 0;  // Unix milliseconds at the task's start; 0 = a Go peer, the oldest.
  std::uint64_t seq = 0;
  friend auto operator<=>(const Generation&, const Generation&) = default;
};

enum class TaskState : std::uint8_t {
  kReady,      // Serve me.
  kUnready,    // Alive, but do not send requests.
  kDeparting,  // Leaving: as after a depart.
  kUnknown,    // A word we do not know, from a newer peer: tolerated, not served.
};

/// A child ends with its task; an attached server outlives it.
enum class WorkerKind : std::uint8_t { kUnknown, kChild, kAttached };

/// What a task is to one of its backends.
struct BackendRole {
  bool is_backup = false;       // task.backup
  bool is_alternative = false;  // The backend is among health.any_of.
  bool has_routes = false;      // Its announcement or key has routes or their options, which are kept elsewhere.
  bool speaks_http2 = false;    // task.protocol
  WarmUp warm_up{};
  bool has_only_options = false;  // `has_routes` is true for options alone.
  bool is_protected = false;      // The routes have `auth` or `allow`, so only a proxy that enforces them may serve it.
  bool speaks_tls = false;        // task.protocol

  /// Returns true if a sidecar that ignored this role would do harm by sending the task requests.
  [[nodiscard]] bool is_guarded() const { return is_protected || speaks_tls; }
  friend bool operator==(const BackendRole&, const BackendRole&) = default;
};

struct Announcement {
  std::uint16_t port = 0;
  PoolName pool;  // Empty = the sidecar's default pool.
  TaskState state = TaskState::kReady;
  std::uint16_t weight = 100;  // 1-256.
  Generation generation;
  std::uint64_t nonce = 0;  // Only in the answer to a solicit.
  bool further = false;     // Of a backend beside the task's first one. There is one for each `pool`.
  // These count only in the answer to a solicit; 0 = not said.
  std::uint16_t bound_port = 0;  // The port that the task will announce, if `port` is still 0.
  std::uint16_t backends = 0;    // How many it joins.
  WorkerKind worker = WorkerKind::kUnknown;

  BackendRole role{};
  bool has_moved = false;  // This start has announced another port before, so the server's name includes the port.
};

struct Departure {
  std::uint16_t port = 0;
  PoolName pool;
  std::uint32_t timeout_seconds = 0;
  Generation generation;
  bool returns = false;  // Not final for its start: a later announce of it, with a higher seq, counts again.
  bool further = false;  // As in Announcement.
  bool is_backup = false;
  bool has_moved = false;       // As in Announcement.
  bool holds_requests = false;  // The worker is being renewed, so requests may wait longer for this task.
};

/// How far a sidecar's HAProxies have followed a task to its new port, from worst to best. The wire has these numbers.
enum class MoveStage : std::uint8_t {
  kUnsupported,  // The sidecar has sent no stage, or a value that this version does not know.
  kBlocked,      // The new port cannot get requests, and the answer's reason says why.
  kMoving,       // A server at an earlier port may still get new requests.
  kDraining,     // It gets no new requests, but some are in flight.
  kDone,         // A task that has never moved is told this too.
};

/// Whether other servers can take the requests of a departing task's backend. kNone means that some HAProxy has none.
enum class Others : std::uint8_t { kUnknown, kServe, kNone };

enum class Reason : std::uint8_t { kNone, kRetry, kFix };

/// A reason with `by_operator` begins with these words. They must stay, because a task of 1.0.0 looks for them.
inline constexpr std::string_view kOperatorPrefix = "an operator ";

/// Returns true if somebody has to change something. An operator's drain is sent as kFix too, but is no fault.
[[nodiscard]] constexpr bool needs_a_fix(Reason reason, bool by_operator) {
  return reason == Reason::kFix && !by_operator;
}

/// Which HAProxy processes a sidecar's counts cover: see DepartResponse in shoal.proto.
struct ProcessWatch {
  std::uint32_t id = 0;
  std::uint32_t processes = 0;
};

/// What a sidecar knows of one task's server, over all its HAProxy processes. Both answers are made from it.
struct Standing {
  bool in_rotation = false;  // In every connected HAProxy, at least one.
  bool out = false;          // In maintenance or absent in every HAProxy, and none is silent.
  bool drained = false;      // `out`, and no request in flight or queued anywhere.
  std::uint32_t in_flight = 0;
  std::uint32_t proxies_up = 0;
  std::uint32_t proxies_total = 0;
  std::uint32_t proxies_in_rotation = 0;  // Of those connected, which have it in rotation.
  std::uint32_t proxies_ejected = 0;      // And which have ejected it. To its task they count as having it.
  std::uint32_t proxies_standby = 0;      // Likewise.
  Reason reason = Reason::kNone;          // Why it is not where it is wanted.
  ReasonText reason_text;                 // Names what to change.
  ServerName server;
  ProcessWatch watch;
  bool lacks_route = false;  // A route of its task does not work, whatever HAProxy shows of the server.
  bool by_operator = false;  // The reason is that an operator has taken the server out on purpose.
  bool is_haproxy_unreachable = false;  // The reason is that no HAProxy answers.
  MoveStage move = MoveStage::kDone;
  Others others = Others::kUnknown;
  bool holds = false;  // Every HAProxy lets requests wait while this backend is empty.
};

struct AnnounceAnswer {
  bool accepted = false;
  bool pending = false;
  Reason reason = Reason::kNone;
  ReasonText reason_text;
  ServerName server;
  std::uint32_t proxies_up = 0;
  std::uint32_t proxies_total = 0;
  std::uint32_t proxies_in_rotation = 0;
  bool takes_lifelines = false;  // The sidecar notices the end of a connection that the task holds to it.
  ProcessWatch watch;
  Idle idle = Idle::kNo;
  bool by_operator = false;

  MoveStage move = MoveStage::kUnsupported;
  bool holds = false;  // Every HAProxy lets requests wait while this backend is empty.
};

struct DepartAnswer {
  bool accepted = false;
  bool pending = false;
  bool drained = false;
  std::uint32_t in_flight = 0;
  Reason reason = Reason::kNone;
  ReasonText reason_text;
  ServerName server;
  std::uint32_t proxies_up = 0;
  std::uint32_t proxies_total = 0;
  ProcessWatch watch;
  bool by_operator = false;
  Others others = Others::kUnknown;
};

/// What an operator wants of a task's server in every HAProxy, until it is undone. The task keeps it as a tag.
enum class Wish : std::uint8_t { kNone, kDrain, kMaint };
inline constexpr std::string_view kWishTag = "wish";
/// The tag's value, empty for kNone.
[[nodiscard]] std::string_view to_text(Wish wish);
/// Of a tag's value. A word that we do not know, from a newer peer, is no wish.
[[nodiscard]] Wish wish_of(std::string_view text);

struct Steering {
  Wish wish = Wish::kNone;
  bool stop = false;         // Stop as on SIGTERM; the wish does not matter then.
  std::uint16_t weight = 0;  // Above 0: only the weight changes.
};

struct SteeringAnswer {
  bool accepted = false;
  ReasonText reason_text;  // Why not.
  ErrorKind refusal = ErrorKind::kOther;  // Only kStopping and kDenied are sent.
};

/// A server as a sidecar tells other members of it.
struct ServerNote {
  NodeName node;
  PoolName pool;
  ServerName server;
  FixedString<63> address;
  std::uint32_t weight = 0;
  FixedString<15> state;
  ReasonText reason;
  std::uint32_t proxies = 0;
  std::uint32_t proxies_in_rotation = 0;
  bool is_counted = false;  // The next two are known.
  std::uint64_t requests_now = 0;
  std::uint64_t requests = 0;
  FixedString<255> key;
  FixedString<23> told_by;
  bool is_measured = false;  // The next five are known.
  std::uint32_t window_ms = 0;
  std::uint32_t recent_requests = 0;
  std::uint32_t recent_errors = 0;
  std::uint32_t recent_retries = 0;
  std::uint32_t response_ms_plus_one = 0;
  bool by_hand = false;
  std::uint32_t proxies_standby = 0;
  FixedBytes<512> tags;  // As serf encodes a member's. Empty: not known.
  std::uint32_t backup = 0;
  std::uint32_t proxies_excused = 0;
  std::uint32_t unanswered = 0;
  std::uint32_t waiting = 0;
  std::uint32_t recent_4xx = 0;
  InlineVector<std::uint32_t, 5> totals;
  bool lacks_spare_slot = false;
  bool is_backend_in_maintenance = false;
  bool is_warming_up = false;
};

struct ServersAnswer {
  static constexpr std::size_t kMost = 16;
  InlineVector<ServerNote, kMost> servers;
  std::uint32_t next = 0;     // The number to ask for next; 0: that was all.
  std::uint32_t list_id = 0;  // The same for all pages of one list.
  std::uint32_t age_ms = 0;
  FixedString<47> doubt;
};

}  // namespace shoal::announce
