// The shell of task::Readiness: one connection to the worker's own listener, the readings of its accept queue, what the
// worker says of itself, and what is said of one that does not come up. Each service has one: the first one's says when
// the worker is ready, by worker.ready; another's when that service is.
#pragma once

#include <functional>
#include <optional>
#include <string>

#include "app/worker/check_command.h"
#include "app/worker/port_gate.h"
#include "app/worker/worker_inspection.h"
#include "app/worker/worker_notify.h"
#include "app/worker/worker_probe.h"
#include "base/log.h"
#include "config/config.h"
#include "reactor/net/listener.h"
#include "task/readiness.h"

namespace shoal::app {

class ReadyProbe final {
 public:
  /// `on_ready` is called once for each worker; `on_late`, of a service beside the first, when nobody accepts there for
  /// some seconds. `service`: its place in config::Task::services.
  ReadyProbe(reactor::Loop& loop, const config::Config& config, Log& log, Rng rng, std::size_t service,
             CheckContext& context, std::function<void(task::ReadyBy)> on_ready, std::function<void()> on_late);

  /// What workers may say.
  [[nodiscard]] Result<void> open() { return notify_.open(); }
  /// The value of NOTIFY_SOCKET for a worker that is about to be started.
  [[nodiscard]] const std::string& new_notify_socket();
  /// What that worker alone has in its environment: the probes of its other services have to know it too.
  [[nodiscard]] const std::string& mark() const { return mark_; }
  /// Call this before worker_started() with the socket that the worker has got.
  void watch_gate(const ServiceSocket& socket);
  /// The worker's listener stays open while it is watched. `advertised`: where others reach it.
  void worker_started(const WatchedWorker& worker, const IpAddress& advertised);
  /// Looks for the same worker at another socket. `on_ready` is called again if it has been before.
  void move_to(const ServiceSocket& socket, bool is_shared);
  /// Replaces the probe's connection, which shoal has reset. Its absence from the queue must not count as readiness.
  void probe_anew();
  /// Sets why the worker is not ready, and keeps the probe from logging a guess. An empty trouble undoes that.
  void explain(const status::WorkerTrouble& trouble) {
    trouble_ = trouble;
    is_explained_ = !trouble.seen.empty();
  }
  void stop();
  /// It has ended; `by_itself`: not by a signal.
  void worker_ended(bool by_itself);
  /// Of the last watch: connections of ours that were not accepted by the worker that is watched.
  [[nodiscard]] std::uint32_t taken_by_others() const { return readiness_.taken_by_others(); }
  /// What the log has said last of the worker that is watched, when it was not ready for some seconds; else empty.
  [[nodiscard]] const status::WorkerTrouble& trouble() const { return trouble_; }
  /// Why the check of that worker last failed, until it passes; may be empty.
  [[nodiscard]] std::string_view check_failure() const { return check_failure_; }

 private:
  template <typename F>
  void drive(F&& f);
  template <typename F>
  void answer(F&& f);
  void aim(const IpAddress& advertised);
  void carry_out();
  void tell_if_ready();
  void on_result(WorkerProbe::Result result, int status);
  void run_check();
  void end_probes();
  void on_check_result(WorkerProbe::Result result, int status);
  void on_check(bool passed, std::string_view failure);
  [[nodiscard]] std::string status_failure(int status) const;
  void say_late(const task::NotReadyYet& late);
  void read_queue();
  [[nodiscard]] task::Owner owner() const;

  reactor::Loop& loop_;
  const config::Config& config_;
  Log& log_;
  const std::size_t service_;
  const status::ReadyCheck ready_;
  CheckContext& context_;
  task::Readiness readiness_;
  task::ReadinessOutbox out_;
  std::optional<task::ReadyBy> ready_by_;
  std::function<void(task::ReadyBy)> on_ready_;
  std::function<void()> on_late_;
  PortGate gate_;
  WorkerProbe probe_;
  std::optional<WorkerProbe> check_probe_;  // For a check on another port.
  CheckCommand command_;
  bool check_runs_ = false;
  std::string check_failure_;
  reactor::Timer timer_;
  WorkerNotify notify_;
  std::string mark_;
  WatchedWorker worker_;
  std::uint16_t given_port_ = 0;  // The worker was probed at this port before any move_to().
  status::WorkerTrouble trouble_;
  bool is_explained_ = false;
};

}  // namespace shoal::app
