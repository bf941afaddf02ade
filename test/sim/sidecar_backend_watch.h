// BackendWatch reports to the simulation's checkers which tasks of a backend are healthy and which get requests. It
// calls the checkers once a second, and after events that can change either.
//
// A sidecar needs time to react, and injected faults can delay it indefinitely. Its deadlines are therefore measured in
// rounds instead of seconds. A *round* passes when the sidecar reads HAProxy's server table and is able to change it,
// at most four times a second. A condition becomes *established* once it has been true for several rounds. It stays
// established, even across reloads and outages, until it becomes false. For example, suppose that version v2 should get
// all the traffic. Once it is established that v2 has enough healthy tasks, any command that sends requests to v1 is a
// violation.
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
  std::uint64_t hindered_at = 0;  // This was the value of `count` when the sidecar was last unable to change HAProxy.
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
  bool is_known = false;    // True if the sidecar knows that the server belongs to this task.
  bool is_healthy = false;  // True if the task can take requests, and the sidecar has known so for several rounds.
  // True if the task has told the sidecar that it is unready, and the sidecar still considers it alive.
  bool is_unready = false;
  // True if the sidecar might include this task in the backend's size. A minimum percentage of that size (the removal
  // floor) must stay in rotation.
  bool counts_for_floor = false;
  // True if the checkers must tolerate this server being in rotation. For example, an operator may have enabled it, and
  // the sidecar has not yet had time to react.
  bool is_excused = false;

  [[nodiscard]] bool is_backup() const { return start->kind.is_backup; }
  [[nodiscard]] bool serves_by_choice() const { return gets_requests && !is_excused; }
};

// A BackendKey holds the index of an HAProxy host and the name of a backend.
using BackendKey = std::pair<std::size_t, std::string>;

struct BackendView {
  BackendKey key;
  const ModelPool* pool = nullptr;
  Rounds rounds;
  std::vector<TaskView> tasks;  // A task keeps its index from one view to the next.
  std::size_t unclaimed = 0;    // Counts the servers whose task, and therefore version, is unknown to the sidecar.
  bool is_served = false;       // True if any server is in rotation, whether or not shoal manages it.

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
    // This is the start time of the last sidecar that saw the server in HAProxy without knowing its task.
    Instant unclaimed_for = kNever;
    bool is_disturbed = false;
    bool is_blocked = false;  // True if the server was down, or taken out by an operator, when last seen in HAProxy.
  };
  struct HostState {
    Rounds rounds;
    Instant last_round{};
    Instant refuses_until{};  // After HAProxy refuses commands or crashes, the sidecar might back off until this time.
    Duration crash_pause = 1min;
    std::vector<TaskState> tasks;  // This vector is indexed like World::starts().
  };
  struct Listed {
    const ModelServer* server = nullptr;
    const ModelServer* elsewhere = nullptr;  // Points to the task's server at a previous address, if any.
  };

  void count_round(World& world, std::size_t host);
  void look_at_all(World& world);
  void look_at(World& world, std::size_t host, const ModelPool& pool);
  static TaskView view_task(const World& world, HostState& host, std::size_t which, const Listed& listed);

  std::vector<BackendChecker*> checkers_;
  std::map<std::size_t, HostState> hosts_;
};

}  // namespace shoal::test
