// ReloadChecker checks that a server keeps its state when HAProxy reloads or restarts. In the new HAProxy process:
//
//   - A server that was draining, in maintenance or down gets no request.
//   - A server that was up does not repeat its slow start.
//   - Each server eventually has its previous name, address, and drain or maintenance state.
//
// A server is exempt if the sidecar had not read its state before the reload, or if its task has changed since.
#pragma once

#include <map>
#include <string>
#include <utility>

#include "sim/sidecar_world.h"

namespace shoal::test {

class ReloadChecker final : public WorldObserver {
 public:
  /// `stale` is the maximum age of a response from HAProxy by the time the sidecar reads it.
  explicit ReloadChecker(Duration stale) : stale_(stale) {}
  void on_change(World& world, std::size_t host, HaproxyProcess& process, Hand hand, const ModelPool& pool,
                 const ModelServer* before, const ModelServer* after) override;
  void on_process_end(World& world, std::size_t host, HaproxyProcess& process) override;
  void on_told(World& world, std::size_t node) override;
  void on_second(World& world) override;
  /// Runs the simulation until every server's state is restored, and fails on a timeout. Call this after fault
  /// injection has ended.
  void expect_restored(World& world);

 private:
  using Key = std::pair<std::size_t, std::string>;  // A Key holds a host's index and the string "backend/server".
  struct Expected {
    ModelServer server;
    std::size_t start = 0;
    Instant sidecar_started{};
    Instant read_at{};

    [[nodiscard]] bool is_met_by(const World& world, const ModelServer& next) const;
  };
  void forget_outdated(World& world);

  Duration stale_;
  std::map<Key, Expected> expected_;
  std::map<Key, Instant> changed_at_;
  std::map<Key, bool> is_down_;
  std::map<std::size_t, Told> told_;              // Holds what the sidecar last learned about each node.
  std::map<std::size_t, Instant> told_at_;        // Records when each entry of `told_` last changed.
  std::map<std::size_t, Instant> process_since_;  // Records when each host's previous HAProxy process ended.
};

}  // namespace shoal::test
