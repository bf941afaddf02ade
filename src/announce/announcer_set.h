// AnnouncerSet runs in `shoal task`, and announces the task to the sidecar beside each HAProxy, using one Announcer for
// each of the task's backends. It combines their results, so that the task counts as drained, or as in rotation, only
// when this is true in every backend.
#pragma once

#include <cstddef>
#include <cstdint>
#include <memory>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "announce/announcer.h"
#include "announce/sidecar_history.h"

namespace shoal::announce {

class AnnouncerSet {
 public:
  // This matches config::kTaskBackendsMax, the number of backends that a task's settings may name.
  static constexpr std::size_t kBackendsMax = 16;

  struct Target {
    std::size_t service = 0;  // This is an index into the task's services. Several targets may have the same service.
    std::string pool;         // This is the backend's name, or empty for the sidecar's default backend.
    BackendRole role{};
  };
  struct Backend {
    Target of;
    std::unique_ptr<Announcer> announcer;
  };
  /// An Effect is an action or event for the caller to handle. `what` is never AllDrained, which take_drained() reports
  /// instead. A query's token, which the caller passes back to on_response(), is unique across all backends.
  struct Effect {
    std::string_view backend;
    AnnouncerEffect what;
  };
  /// A returned span is valid until the next call that returns Effects.
  using Effects = std::span<const Effect>;

  /// The first target is the primary backend. A sidecar that is not shoal learns of no other.
  AnnouncerSet(std::span<const Target> targets, std::uint64_t start_id, Rng rng, Instant now);

  // The methods below forward to the Announcer methods of the same names.
  [[nodiscard]] Effects on_sidecar(Instant now, std::string_view name, const Endpoint& gossip, MemberStatus status,
                                   bool is_shoal);
  /// Sets the details that the task gives to a sidecar that asks before the worker is ready. `port` is the port that
  /// the task's first service will announce.
  void describe_task(std::uint16_t port, WorkerKind worker) {
    backends_[0].announcer->describe_task(port, static_cast<std::uint16_t>(backends_.size()), worker,
                                          PoolName(backends_[0].of.pool));
  }
  [[nodiscard]] Effects on_solicit(Instant now, std::uint64_t query_ref, std::string_view from, Bytes payload);
  [[nodiscard]] Effects on_response(Instant now, std::uint64_t token, std::string_view from, Bytes payload);
  [[nodiscard]] Effects on_send_failed(Instant now, std::uint64_t token);
  [[nodiscard]] Effects on_deadline(Instant now);
  [[nodiscard]] Effects set_ready(Instant now, std::size_t service, std::uint16_t port, std::uint16_t weight,
                                  WarmUp warm_up = {});
  /// If `service` is nullopt, all services become unready.
  [[nodiscard]] Effects set_unready(Instant now, std::optional<std::size_t> service);
  [[nodiscard]] Effects depart(Instant now, Duration timeout, bool returns);
  [[nodiscard]] Effects hold_requests(Instant now, bool holds);
  [[nodiscard]] Effects repeat(Instant now);
  /// `backend` is an index into backends().
  [[nodiscard]] Effects set_role(Instant now, std::size_t backend, const BackendRole& role);
  [[nodiscard]] Effects confirm(Instant now, Instant since);

  /// Returns whether all sidecars confirmed the drain that depart() began. The result is returned once, when every
  /// backend has finished draining. All other calls return nullopt.
  [[nodiscard]] std::optional<bool> take_drained();
  [[nodiscard]] Announcer::Drain drain() const;
  [[nodiscard]] Announcer::InFlight in_flight() const;
  /// Returns true if every sidecar has accepted each backend's latest announcement. Backends that are drained or were
  /// never announced are ignored.
  [[nodiscard]] bool is_accepted_everywhere() const;
  [[nodiscard]] bool is_confirmed(Instant since) const;
  // Each of the next four methods combines the results of all backends:
  // - can_move() is true if every backend lets the task change its port without an outage.
  // - move_progress() describes the backend that is slowest to switch to the new port.
  // - others() tells whether other servers can take over from this task, and returns the worst backend's answer.
  // - holds_requests() is true if, in every backend, HAProxy makes requests wait while the backend has no server.
  [[nodiscard]] bool can_move() const;
  [[nodiscard]] MoveProgress move_progress() const;
  [[nodiscard]] Others others() const;
  [[nodiscard]] bool holds_requests() const;
  /// Returns how many HAProxies have the task in rotation, in the backend where this number is lowest. Responses older
  /// than `since` are ignored.
  [[nodiscard]] std::uint32_t proxies_in_rotation(Instant since) const;
  [[nodiscard]] std::size_t sidecars_here() const { return backends_.front().announcer->sidecars_here(); }
  [[nodiscard]] Instant next_deadline() const;
  [[nodiscard]] const SidecarHistory& history() const { return history_; }
  /// Returns the backends in the order of the constructor's `targets`.
  [[nodiscard]] const std::vector<Backend>& backends() const { return backends_; }

 private:
  struct Output {
    AnnouncerOutbox outbox;  // The outbox owns the payloads that `effects_` points to.
    std::optional<AllDrained> drained;
  };

  /// Calls `input(index, announcer, outbox)` for each backend.
  template <typename Input>
  Effects for_each_backend(Input input);
  void collect(std::size_t index, AnnouncerEffect effect);

  std::vector<Backend> backends_;
  FixedVector<Output> outputs_;  // outputs_[i] belongs to backends_[i].
  FixedVector<Effect> effects_;
  SidecarHistory history_;
  bool awaits_drain_ = false;
};

}  // namespace shoal::announce
