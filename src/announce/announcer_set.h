// One Announcer for each backend of a task, and one result over all of them: a task is drained, or in rotation, only
// as far as its slowest backend is.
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
  static constexpr std::size_t kBackendsMax = 16;

  struct Target {
    std::size_t service = 0;  // A service can be in several backends.
    std::string pool;         // The backend's name; empty for the sidecar's default.
    BackendRole role{};
  };
  struct Backend {
    Target of;
    std::unique_ptr<Announcer> announcer;
  };
  /// Never AllDrained: see take_drained. Query tokens are unique in the whole set.
  struct Effect {
    std::string_view backend;
    AnnouncerEffect what;
  };
  /// Valid until the next input.
  using Effects = std::span<const Effect>;

  /// The first target is the primary backend, the only one that old sidecars are told of.
  AnnouncerSet(std::span<const Target> targets, std::uint64_t start_id, Rng rng, Instant now);

  // Inputs, as those of Announcer. `version` is the sidecar's tag `shoal`; 0 for another program.
  [[nodiscard]] Effects on_sidecar(Instant now, std::string_view name, const Endpoint& gossip, MemberStatus status,
                                   std::uint32_t version);
  /// The port of the first service, so that sidecars know of it before the worker is ready.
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
  /// Without `service`: all of them.
  [[nodiscard]] Effects set_unready(Instant now, std::optional<std::size_t> service);
  [[nodiscard]] Effects depart(Instant now, Duration timeout, bool returns);
  [[nodiscard]] Effects hold_requests(Instant now, bool holds);
  [[nodiscard]] Effects repeat(Instant now);
  [[nodiscard]] Effects confirm(Instant now, Instant since);

  /// Once after each depart, when the last backend has drained: whether all sidecars confirmed that.
  [[nodiscard]] std::optional<bool> take_drained();
  [[nodiscard]] Announcer::Drain drain() const;
  [[nodiscard]] Announcer::InFlight in_flight() const;
  /// Every sidecar has accepted the last announcement of each backend that has made one and is not drained.
  [[nodiscard]] bool is_accepted_everywhere() const;
  [[nodiscard]] bool is_confirmed(Instant since) const;
  // Each of these four returns the least favourable answer of any backend's Announcer.
  [[nodiscard]] bool can_move() const;
  [[nodiscard]] MoveProgress move_progress() const;
  [[nodiscard]] Others others() const;
  [[nodiscard]] bool holds_requests() const;
  /// The lowest count of any backend.
  [[nodiscard]] std::uint32_t proxies_in_rotation(Instant since) const;
  [[nodiscard]] std::size_t sidecars_here() const { return backends_.front().announcer->sidecars_here(); }
  [[nodiscard]] Instant next_deadline() const;
  [[nodiscard]] const SidecarHistory& history() const { return history_; }
  /// In the order of the targets.
  [[nodiscard]] const std::vector<Backend>& backends() const { return backends_; }

 private:
  struct Output {
    AnnouncerOutbox outbox;  // Holds the payloads that `effects_` points to.
    std::optional<AllDrained> drained;
  };

  /// Calls `input(index, announcer, outbox)` for each backend.
  template <typename Input>
  Effects for_each_backend(Input input);
  void collect(std::size_t index, AnnouncerEffect effect);

  std::vector<Backend> backends_;
  FixedVector<Output> outputs_;  // One for each backend.
  FixedVector<Effect> effects_;
  SidecarHistory history_;
  bool awaits_drain_ = false;
};

}  // namespace shoal::announce
