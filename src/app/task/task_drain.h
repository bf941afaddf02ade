// TaskDrain does the I/O for task::Drain, which decides when `shoal task` may stop its worker (the user's server). It
// collects the reports of etcd and of the sidecars beside the HAProxies, and counts requests on the service ports. If
// an HAProxy cannot be notified of the drain, it blocks new connections so that HAProxy's health check fails.
//
// Each worker has a generation number. The "former" worker is one that has been replaced but is still running.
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

  /// Call this after passing any event to the supervisor, and before executing the actions that the supervisor emits.
  /// `is_paused` is true while the task is back in rotation because its backend has no other server.
  void follow(bool is_paused);
  void on_gossip_left() { drain_.on_gossip_left(); }
  /// Returns the next event of the drain, such as that the ports are idle. At the end of each event loop iteration,
  /// call this until it returns nullopt.
  [[nodiscard]] std::optional<task::Drain::Outcome> poll();

  /// Estimates the requests in flight on the ports being drained, and appends their connections to `open` if given.
  [[nodiscard]] task::Drain::Traffic look(Connections* open = nullptr);
  /// Counts the requests on the former worker's ports, excluding ports that it shares with the current worker.
  [[nodiscard]] std::uint64_t count_former(task::Evidence evidence);

  /// Call this when a drain ends before the requests have finished. Returns the estimated number of requests in flight,
  /// and adds it to requests_cut().
  std::uint64_t on_cut_short();
  /// Call this when the former worker is stopped before it has drained. Returns the number of connections that it still
  /// had open, and adds that number to requests_cut().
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
  const config::Config& config_;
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
  task::Drain::Criteria criteria_;     // The most recent check_ports() used these criteria.
  std::vector<WorkerRequests> ports_;  // This is filled when a drain begins, with one entry per service.
  std::uint32_t generation_ = 0;
  std::vector<WorkerRequests> former_ports_;
  std::uint32_t former_ = 0;
  // This is the number of connections that the last former worker had when it was stopped.
  std::uint64_t former_left_ = 0;
  // These are the processes of the worker that replaces the draining one. The drain ignores their connections.
  std::vector<pid_t> successor_;
  reactor::ConnectionBlock block_;
  bool is_blocking_ = false;
  bool keeps_block_ = false;  // If true, new connections stay blocked after the drain, until the old worker has exited.
  std::uint64_t drains_cut_ = 0;
  std::uint64_t requests_cut_ = 0;
};

}  // namespace shoal::app
