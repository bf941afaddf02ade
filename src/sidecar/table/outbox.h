// Everything that one call of the sidecar's core wants from the outside world.
#pragma once

#include <cstdint>

#include "announce/messages.h"
#include "base/containers.h"
#include "base/endpoint.h"
#include "base/time.h"
#include "haproxy/runtime/runtime_session.h"
#include "sidecar/tasks/connects.h"

namespace shoal::sidecar {

enum class EventKind : std::uint8_t {
  kStandingChanged,  // Core::standing may answer otherwise than before: `node`, `fact`.
  // One line a state change, for the log.
  kTaskAnnounced,         // node, server, pool, place: it is ready, and is to be served
  kServerAdded,           // node, server, pool, place
  kServerInRotation,      // node, server, pool, place
  kServerOut,             // node, server, pool, place: seen in maintenance by our doing; text: why
  kServerDrained,         // node, server, pool
  kServerDeleted,         // node, server, pool
  kServerRefused,         // node, server, pool; text: HAProxy's words
  kServerUnreachable,     // node, place; text
  kServerHeldByOperator,  // node, server, pool: admin bits with a weight above 0
  kServerHeld,            // node, server, pool, place; text: why it stays in rotation although it is called gone
  kServerHoldEnded,       // node, server, pool, place; text: why
  kServerEjected,         // node, server, pool, place, pause; text: why
  kEjectionEnded,         // node, server, pool, place; text: why
  kHaproxyUp,             // text: version
  kHaproxyReplaced,       // text: version
  kHaproxyDown,           // text: why
  kHaproxyFault,          // text: what is wrong with this version, and what to do
  kPoolFault,             // text: why a pool that the settings name takes no task, and what to change
  kNoPersistence,         // server, pool: the pool has a cookie, and the server no value for it
  kSocketLevel,           // The socket is below level admin. text: its level
  kOldProcess,            // A process that is replaced or stopping goes on. text: version
  kOldProcessEnded,       // It has no request any more. text: why
  kOldProcessGivenUp,     // It may have requests, and is not asked any more. text: why
  kMembersFull,           // node: refused
  kSlotFreed,             // node, server, pool, place: as kServerDeleted, where a slot stood for the server
  kPoolLeftOut,           // pool: HAProxy has died of its servers.
  kPoolWithoutChecks,     // pool: HAProxy has died of its checks.
  kPoolBySlots,           // server, pool; text: HAProxy's words, for which its slots are filled
  // A server that is not shoal's and has a task's address: node, server, pool, place
  kForeignServer,  // It gets requests beside the task's own, and shoal may not touch it
  kForeignTaken,   // It goes: the task's own serves, or the task leaves
  kForeignKept,    // Out, and HAProxy cannot delete it. text: HAProxy's words
  // A task that is ready and not in rotation: node, pool; text: why, as it is told itself. Once for each reason
  kTaskWaits,     // It will mend itself.
  kTaskNeedsFix,  // Somebody has to change something.
  // Under a rule for shares
  kServerOnStandby,  // node, server, pool, place
  kSideEmpty,        // pool; text: the tag of a share that has no healthy server; empty: the others
  kSideBack,         // The same, and it has one again.
  kWronglyFailed,    // node, place: gossip calls it failed, and it answers there
  // See vacancies.h
  kSideSpills,   // As kSideEmpty.
  kSpillEnded,   // Likewise.
  kShareLapsed,  // pool
  kCensusTaken,  // pool
  kRolledBackServes,   // As kSideEmpty.
  kRolledBackIdle,     // As kSideEmpty.
  kFewAfterRollback,   // pool, text: how many serve
  kChosenAwaited,      // pool
};

struct Event {
  EventKind kind = EventKind::kStandingChanged;
  std::uint8_t proxy = 0;
  announce::NodeName node;  // Empty for a server of ours that no task claims.
  std::uint32_t fact = 0;   // With kStandingChanged: its place in the registry.
  haproxy::ServerName server;
  haproxy::BackendName pool;
  Endpoint place;
  Duration pause{};
  announce::ReasonText text;
  bool by_operator = false;  // With kTaskNeedsFix: an operator has taken the server out on purpose.
  haproxy::Loss loss = haproxy::Loss::kOther;  // With kHaproxyDown.
  bool is_cured_by_redispatch = false;         // With kHaproxyFault.
  bool is_haproxy_unreachable = false;         // With kTaskWaits.
};

/// With haproxy.dry_run: a command that HAProxy is not sent.
struct WouldSend {
  using Text = FixedString<1400>;  // A longest add; longer ones are cut.
  std::uint8_t proxy = 0;
  Text text;
};

/// The caller owns it, passes it in empty, and drains it before the next call.
class Outbox {
 public:
  static constexpr std::size_t kEventsMax = 512;

  static constexpr std::size_t kWouldSendMax = 256;

  Outbox(std::size_t proxies, const haproxy::SessionOptions& options, bool dry_run = false);

  [[nodiscard]] std::size_t proxies() const { return sessions_.size(); }
  /// Effects for the streams of one HAProxy. Its `events` are the core's own and always empty for the shell.
  [[nodiscard]] haproxy::SessionOutbox& session(std::size_t proxy) { return sessions_[proxy]; }

  FixedVector<Connect> connects{Connects::kOpenMax};  // Never full: no more are open at once.
  FixedVector<Event> events{kEventsMax};              // StandingChanged waits for room; log lines over it are dropped.

  FixedVector<WouldSend> would_send;  // Empty unless it was made for a dry run. What does not fit comes later.

  [[nodiscard]] bool empty() const;
  void clear();

 private:
  FixedVector<haproxy::SessionOutbox> sessions_;
};

}  // namespace shoal::sidecar
