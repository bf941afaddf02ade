// A reload or restart keeps a server's state. Of each server whose state the sidecar has read, and while nothing new is
// said of its task, the next process
//
//   gives no request to it if it was drained, in maintenance or down,
//   does not ramp it again if it was up,
//   and in the end has it under the same name (slot), at the same address, in the same drain or maintenance.
#pragma once

#include <map>
#include <string>
#include <utility>

#include "sim/sidecar_world.h"

namespace shoal::test {

class ReloadChecker final : public WorldObserver {
 public:
  /// `stale`: how old an answer may be when the sidecar reads it.
  explicit ReloadChecker(Duration stale) : stale_(stale) {}
  void on_change(World& world, std::size_t host, HaproxyProcess& process, Hand hand, const ModelPool& pool,
                 const ModelServer* before, const ModelServer* after) override;
  void on_process_end(World& world, std::size_t host, HaproxyProcess& process) override;
  void on_told(World& world, std::size_t node) override;
  void on_second(World& world) override;
  /// After all faults have ended.
  void expect_restored(World& world);

 private:
  using Key = std::pair<std::size_t, std::string>;  // The host, and "backend/server".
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
  std::map<std::size_t, Told> told_;              // By node,
  std::map<std::size_t, Instant> told_at_;        // and since when.
  std::map<std::size_t, Instant> process_since_;  // By host.
};

}  // namespace shoal::test
