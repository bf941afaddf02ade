// task::Drain on the event loop: asks its witnesses, checks the service ports and blocks new connections for it.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "app/task/announcements.h"
#include "app/task/etcd_keys.h"
#include "app/task/task_services.h"
#include "app/worker/worker.h"
#include "app/worker/worker_requests.h"
#include "reactor/net/connection_block.h"
#include "task/drain.h"
#include "task/supervisor.h"

namespace shoal::app {

class TaskDrain {
 public:
  TaskDrain(reactor::Loop& loop, Log& log, Announcements& announcements, const EtcdKeys& etcd, TaskServices& services,
            const Worker& workers);

  /// After each input to the supervisor, before its effects are carried out.
  void follow(const task::Supervisor& supervisor);
  void on_gossip_left() { drain_.on_gossip_left(); }
  /// At the end of each turn, until there is none.
  [[nodiscard]] std::optional<task::Drain::Outcome> poll();

  /// The drain ends early. Gives the requests that may be in flight, and adds them to the totals.
  std::uint64_t on_cut_short();
  [[nodiscard]] std::uint64_t drains_cut() const { return drains_cut_; }
  [[nodiscard]] std::uint64_t requests_cut() const { return requests_cut_; }

 private:
  struct BlockFailure {
    std::string reason;
    std::string_view fix;
    bool needs_tracing = false;
  };

  void check_ports();
  [[nodiscard]] task::Drain::Traffic count(const task::Drain::Criteria& criteria);
  void update_block();
  [[nodiscard]] std::optional<BlockFailure> block(const ServiceSocket& socket);

  reactor::Loop& loop_;
  Log& log_;
  Announcements& announcements_;
  const EtcdKeys& etcd_;
  TaskServices& services_;
  const Worker& workers_;
  task::Drain drain_;
  reactor::Timer timer_;
  bool is_draining_ = false;
  bool doubt_logged_ = false;
  task::Drain::Criteria criteria_;     // Of the last check.
  std::vector<WorkerRequests> ports_;  // One for each service, from the first drain on.
  std::uint32_t generation_ = 0;
  std::vector<pid_t> successor_;  // The processes of a renewal's new generation, whose requests nobody waits for.
  reactor::ConnectionBlock block_;
  bool is_blocking_ = false;
  bool keeps_block_ = false;  // Beyond the drain.
  std::uint64_t drains_cut_ = 0;
  std::uint64_t requests_cut_ = 0;
};

}  // namespace shoal::app
