// Shows checkers which tasks of a backend are healthy and which get requests, after each change of either.
//
// A sidecar needs time to act, and faults can hold it up for any length of time. So a checker's patience is counted in
// rounds, in each of which the sidecar has read HAProxy's table and could have changed it. A condition that has held
// for some rounds is *established*, and stays so through reloads and outages for as long as it holds. For example, once
// it is established that enough chosen tasks are healthy, a single command that opens a standby server is a breach.
#pragma once

#include <cstddef>
#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "base/time.h"
#include "sim/sidecar_world.h"

namespace shoal::test {

struct Rounds {
  std::uint64_t count = 0;
  std::uint64_t hindered_at = 0;  // This was the count when the sidecar was last unable to change HAProxy.
};

class Condition {
 public:
  /// Notes whether the condition holds at present, and returns true if it is established.
  bool update(bool holds, const Rounds& rounds);

 private:
  std::optional<std::uint64_t> since_;
  bool is_established_ = false;
};

struct TaskView {
  const Start* start = nullptr;
  const VersionRole* role = nullptr;
  const ModelServer* server = nullptr;  // This is null if HAProxy has no server at the task's address.
  bool gets_requests = false;
  bool is_known = false;    // The sidecar can tell whose server this is.
  bool is_healthy = false;  // It is established that the task could take requests, and that the sidecar knows so.
  bool is_unready = false;  // The task has told the sidecar that it is unready, and nothing else is wrong with it.
  bool counts_for_floor = false;  // The task may be part of the total that the removal floor is a share of.
  bool is_excused = false;        // The sidecar has not had time to correct a server that it did not choose to open.

  [[nodiscard]] bool is_backup() const { return start->kind.is_backup; }
  [[nodiscard]] bool serves_by_choice() const { return gets_requests && !is_excused; }
};

using BackendKey = std::pair<std::size_t, std::string>;  // This is the number of the host and the backend's name.

struct BackendView {
  BackendKey key;
  const ModelPool* pool = nullptr;
  Rounds rounds;
  std::vector<TaskView> tasks;  // A task keeps its index from one view to the next.
  std::size_t unclaimed = 0;    // The sidecar cannot know the version of so many servers.
  bool is_served = false;       // Some server gets the requests, which need not be one of shoal's.

  [[nodiscard]] std::string name_of(const TaskView& task) const;
};

class BackendChecker {
 public:
  virtual ~BackendChecker() = default;
  virtual void check(World& world, const BackendView& backend) = 0;
};

class BackendWatch final : public WorldObserver {
 public:
  explicit BackendWatch(std::vector<BackendChecker*> checkers) : checkers_(std::move(checkers)) {}

  void on_line(World& world, std::size_t host, haproxy::Stream stream, std::string_view line) override;
  void on_change(World& world, std::size_t host, HaproxyProcess& process, Hand hand, const ModelPool& pool,
                 const ModelServer* before, const ModelServer* after) override;
  void on_process_end(World& world, std::size_t host, HaproxyProcess& process) override;
  void on_told(World& world, std::size_t node) override;
  void on_rule(World& world, const std::string& backend) override;
  void on_core_event(World& world, const sidecar::Event& event) override;
  void on_second(World& world) override;

 private:
  struct TaskState {
    Condition healthy;
    Condition gone;
    Condition undisturbed;
    bool was_healthy = false;
    bool was_known = false;
    bool was_silent = false;
    bool is_disturbed = false;
    bool is_blocked = false;  // HAProxy last showed the server as down, or with an operator's mark.
  };
  struct HostState {
    Rounds rounds;
    Instant last_round{};
    Instant refuses_until{};  // HAProxy has refused commands, and the sidecar may not repeat them before this.
    Duration crash_pause = 1min;
    std::vector<TaskState> tasks;  // The index is that of the start.
  };
  struct Listed {
    const ModelServer* server = nullptr;
    const ModelServer* elsewhere = nullptr;  // This one stands at an address that the task has left.
  };

  void count_round(World& world, std::size_t host);
  void look_at_all(World& world);
  void look_at(World& world, std::size_t host, const ModelPool& pool);
  static TaskView view_task(const World& world, HostState& host, std::size_t which, const Listed& listed);

  std::vector<BackendChecker*> checkers_;
  std::map<std::size_t, HostState> hosts_;
};

}  // namespace shoal::test
