// Finds hosts that have stopped answering, long before gossip does, and frees the requests that wait for them.
//
//   a reason to ask ---> suspected: a connect every 100 ms ---> silent: out of rotation, not below the floor
//                          '--any answer--> nothing happens       '--later--> its requests are aborted, and retried
//
// The reasons: the kernel's keep-alive on the task's lifeline gets no answer; HAProxy's check, its requests or the
// floor's probe have failed; or, while HAProxy has traffic and few servers, simply that 400 ms have passed. The kernel
// answers for a paused process, so only the network counts. A worker whose listen queue is full drops connects as well:
// a host whose lifeline answers is never silent, and without a lifeline only HAProxy's own connections justify an
// abort.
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
  static constexpr Duration kProbeGap = 100ms;
  static constexpr Duration kSilentAfter = 1250ms;  // A probe sent this late has failed too: it was no pause of 1 s.
  static constexpr std::uint8_t kProbesMin = 7;     // At 5 % loss each way, all are lost once in ten million times.
  static constexpr Duration kAbortAfter = 2800ms;   // A link that was down for 1 s may need another for ARP.
  static constexpr Duration kRoundInterval = 400ms;
  static constexpr std::size_t kRoundServersMax = 20;
  static constexpr std::size_t kProbesOpenMax = 128;

  /// Connect, close at once, and always call `on_probe_result`.
  struct Probe {
    std::uint32_t record = 0;
    Endpoint to;
    Duration timeout{};
  };
  struct Effects {
    InlineVector<Probe, kProbesOpenMax> probes;
    InlineVector<std::uint32_t, 4> surveys;  // Records: look at the connections to their endpoints, then `on_survey`.
  };
  /// The connections from this network namespace to one endpoint.
  struct Survey {
    std::uint32_t all = 0;
    std::uint32_t answering = 0;  // The peer has been heard recently.
    std::uint32_t stuck = 0;      // It has not, although data or a keep-alive probe waits for its answer.
  };

  SilentHosts(Core& core, Solicits& solicits);

  /// The lifeline's keep-alive has had no answer since `quiet_since`; kNever: it has one again. `first` is the node's
  /// first record.
  void on_lifeline(Instant now, std::uint32_t first, Instant quiet_since);
  void on_probe_result(Instant now, std::uint32_t index, const Endpoint& to, ConnectResult result);
  /// True if those connections are to be aborted now.
  [[nodiscard]] bool on_survey(std::uint32_t index, const Survey& survey);
  /// Has HAProxy end the requests, where the kernel would not. False if no HAProxy would retry them after that.
  bool shut_down_sessions(std::uint32_t index, const Survey& survey);
  /// To be called at `next_deadline`, and about once a second. True if the core has something new to do.
  bool on_tick(Instant now, Effects& out);
  [[nodiscard]] Instant next_deadline() const { return next_at_; }
  /// Whether to ask the kernel about so many lifelines before a tick. That costs 2 us a second for each, too much for
  /// a large cluster without a client: there gossip finds a silent host.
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
  IndexSet watched_;  // Records that are suspected or silent.
  std::size_t open_probes_ = 0;
  Instant scanned_at_{};
  Instant next_round_at_ = kNever;
  Instant next_at_ = kNever;
};

}  // namespace shoal::sidecar
