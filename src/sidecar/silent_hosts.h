// SilentHosts detects hosts that have stopped responding, long before gossip does, and aborts the requests that are
// stuck on them so that HAProxy can retry those elsewhere. It runs in the sidecar, beside HAProxy. A task (`shoal
// task`, the parent of the user's server, the worker) goes through these stages:
//
//   suspected     The sidecar probes the task with a TCP connect every 100 ms. Any response clears the suspicion.
//   silent        After kSilentAfter, its server leaves rotation, unless too few servers would remain.
//   still silent  After kAbortAfter, its requests are aborted.
//
// A task becomes suspected if TCP keep-alives go unanswered on its lifeline (an idle connection from the task to the
// sidecar), or if a health check, request or test connection fails. While HAProxy has traffic and only a few servers,
// each server whose health check is a plain connect is also probed every 400 ms as a routine.
//
// A paused process does not look silent, because its kernel still responds. But a worker with a full listen queue drops
// connects, just like a dead host. To tell the two apart, a host whose lifeline responds never counts as silent. If a
// task has no lifeline, its requests are aborted only if all of HAProxy's connections to it are stuck.
#pragma once

#include <cstddef>
#include <cstdint>

#include "base/containers.h"
#include "base/index_set.h"
#include "base/time.h"
#include "sidecar/core.h"
#include "sidecar/gossip/solicits.h"

namespace shoal::sidecar {

class SilentHosts {
 public:
  // This is the time between probes of a suspected task. It lets more than kProbesMin probes fit into kSilentAfter.
  static constexpr Duration kProbeGap = 100ms;
  // A task becomes silent only if a probe sent this long after the silence began also fails, so that a network pause of
  // 1 s is tolerated. In `test/bench/run silent`, a dead host gets its last new request after 1.5 s.
  static constexpr Duration kSilentAfter = 1250ms;
  // With 5% packet loss each way, this many probes are all lost only once in ten million times.
  static constexpr std::uint8_t kProbesMin = 7;
  // This tolerates a link that is down for 1 s and then needs another second for ARP. In `test/bench/run silent`, the
  // slowest retried request takes 3.6 s, compared with 30 s without aborts.
  static constexpr Duration kAbortAfter = 2800ms;
  // Routine probes run at this interval, so that they notice a dead host before the once-a-second keep-alive does. They
  // are used for at most kRoundServersMax servers, which makes 50 connects a second.
  static constexpr Duration kRoundInterval = 400ms;
  static constexpr std::size_t kRoundServersMax = 20;
  static constexpr std::size_t kProbesOpenMax = 128;

  /// For each Probe, the caller connects, closes the connection at once, and calls on_probe_result() whatever the
  /// outcome.
  struct Probe {
    std::uint32_t record = 0;
    Endpoint to;
    Duration timeout{};
  };
  struct Effects {
    InlineVector<Probe, kProbesOpenMax> probes;
    // For each of these Registry indexes, the caller takes a Survey of the task's endpoint and calls on_survey().
    InlineVector<std::uint32_t, 4> surveys;
  };
  /// A Survey counts the TCP connections from this network namespace to one endpoint.
  struct Survey {
    std::uint32_t all = 0;
    std::uint32_t answering = 0;  // These connections have received a packet recently.
    // These connections have received nothing recently, and have unacknowledged data or keep-alives.
    std::uint32_t stuck = 0;
  };

  SilentHosts(Core& core, Solicits& solicits);

  /// Reports that a lifeline's keep-alives have been unanswered since `quiet_since`. Pass kNever when they are answered
  /// again. `first` is the index of the task's first Registry record (it has one per backend).
  void on_lifeline(Instant now, std::uint32_t first, Instant quiet_since);
  void on_probe_result(Instant now, std::uint32_t index, const Endpoint& to, ConnectResult result);
  /// Returns true if the caller should abort the surveyed connections.
  [[nodiscard]] bool on_survey(std::uint32_t index, const Survey& survey);
  /// Asks HAProxy to end the server's sessions. This is the fallback if the kernel refuses to abort the connections.
  /// Returns false, and does nothing, if no HAProxy would retry the requests afterwards.
  bool shut_down_sessions(std::uint32_t index, const Survey& survey);
  /// Call this at next_deadline(), and also about once a second. Returns true if the caller should run Core, which
  /// applies the changes to HAProxy.
  bool on_tick(Instant now, Effects& out);
  [[nodiscard]] Instant next_deadline() const { return next_at_; }
  /// Returns true if the caller should read the TCP state of its `count` lifelines before on_tick(). Reading costs 2 us
  /// of CPU per lifeline per second, and 1,000 lifelines triple an idle sidecar's CPU use. So a large cluster without
  /// traffic relies on gossip instead.
  [[nodiscard]] bool reads_lifelines(std::size_t count) const {
    return count <= kRoundServersMax || next_at_ != kNever;
  }

 private:
  using Stage = Silence::Stage;
  using Lifeline = Silence::Lifeline;

  bool scan(Instant now, bool has_traffic);
  void probe_round(Instant now, std::size_t proxy, bool includes_lifelines);
  void suspect(Instant now, std::uint32_t index, Instant since);
  void advance_suspected(Instant now, std::uint32_t index, Effects& out);
  void advance_silent(Instant now, std::uint32_t index, Effects& out);
  bool probe(Instant now, std::uint32_t index, Duration timeout, Effects& out);
  void dismiss(Instant now, std::uint32_t index);
  [[nodiscard]] bool can_retry_elsewhere(Instant now, const TaskRecord& record) const;
  [[nodiscard]] bool is_only_silent_host(const TaskRecord& record) const;
  [[nodiscard]] bool may_have_requests(const TaskRecord& record) const;
  [[nodiscard]] bool has_lifeline(const TaskRecord& record) const { return registry_.node_of(record).lifeline != 0; }
  [[nodiscard]] bool is_lifeline(const TaskRecord& record, Lifeline state) const {
    return has_lifeline(record) && registry_.node_of(record).silence.lifeline_ == state;
  }

  Core& core_;
  Registry& registry_;
  Solicits& solicits_;
  IndexSet watched_;  // Holds the Registry indexes of the suspected and silent tasks.
  std::size_t open_probes_ = 0;
  Instant scanned_at_{};
  Instant next_round_at_ = kNever;
  Instant next_at_ = kNever;
};

}  // namespace shoal::sidecar
