// task::Drain on the event loop: asks its witnesses, checks the service ports and blocks new connections for it.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "app/task/task_parts.h"
#include "app/worker/worker_requests.h"
#include "reactor/net/connection_block.h"
#include "task/drain.h"
#include "task/supervisor.h"

namespace shoal::app {

class TaskDrain {
 public:
  using Connections = std::vector<task::LongRequests::Connection>;

  explicit TaskDrain(const TaskParts& task);

  /// Call this after each input to the supervisor, before its effects are carried out. The drain is paused while the
  /// task is back in rotation as a last resort.
  void follow(bool is_paused);
  void on_gossip_left() { drain_.on_gossip_left(); }
  /// At the end of each turn, until there is none.
  [[nodiscard]] std::optional<task::Drain::Outcome> poll();

  /// Returns the likely requests at the ports of the present drain, and appends the connections to `open`.
  [[nodiscard]] task::Drain::Traffic look(Connections* open = nullptr);
  /// Returns the requests at the ports that only the supervisor's former generation has.
  [[nodiscard]] std::uint64_t count_former(task::Evidence evidence);

  /// The drain ends early. Gives the requests that may be in flight, and adds them to the totals.
  std::uint64_t on_cut_short();
  /// Returns the requests that a renewal's old worker had when it was told to stop, and adds them to the totals.
  std::uint64_t on_former_cut_short();
  [[nodiscard]] std::uint64_t drains_cut() const { return drains_cut_; }
  [[nodiscard]] std::uint64_t requests_cut() const { return requests_cut_; }

 private:
  struct BlockFailure {
    std::string reason;
    std::string_view fix;
    bool needs_tracing = false;
  };

  void check_ports();
  [[nodiscard]] task::Drain::Traffic count(const task::Drain::Criteria& criteria, Connections* open = nullptr);
  void follow_former();
  void add_former(task::Evidence evidence, task::Drain::Traffic& traffic, Connections* open);
  void update_block();
  [[nodiscard]] std::optional<BlockFailure> block(const ServiceSocket& socket);

  reactor::Loop& loop_;
  Log& log_;
  Announcements& announcements_;
  const EtcdKeys& etcd_;
  TaskServices& services_;
  const Worker& workers_;
  const task::Supervisor& supervisor_;
  task::Drain drain_;
  reactor::Timer timer_;
  bool is_draining_ = false;
  bool doubt_logged_ = false;
  task::Drain::Criteria criteria_;     // Of the last check.
  std::vector<WorkerRequests> ports_;  // One for each service, from the first drain on.
  std::uint32_t generation_ = 0;
  std::vector<WorkerRequests> former_ports_;
  std::uint32_t former_ = 0;
  std::uint64_t former_left_ = 0;  // The last former generation had so many connections at its end.
  std::vector<pid_t> successor_;   // The processes of a renewal's new generation, whose requests nobody waits for.
  reactor::ConnectionBlock block_;
  bool is_blocking_ = false;
  bool keeps_block_ = false;  // Beyond the drain.
  std::uint64_t drains_cut_ = 0;
  std::uint64_t requests_cut_ = 0;
};

}  // namespace shoal::app
