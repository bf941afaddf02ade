// What is looked at while a worker accepts at one of its services: its health there, and the accept queue of the
// service socket with the weight that follows from it. The shell of task::Health and task::LoadFeedback.
#pragma once

#include "app/worker/check_command.h"
#include "app/worker/service_socket.h"
#include "app/worker/worker_probe.h"
#include "base/log.h"
#include "config/config.h"
#include "task/health.h"
#include "task/load_feedback.h"
#include "task/queue_gauge.h"

namespace shoal::app {

class WorkerWatchHandler {
 public:
  virtual ~WorkerWatchHandler() = default;
  // `service`: its place in config::Task::services.
  /// It has been said in the log.
  virtual void on_health(std::size_t service, bool healthy) = 0;
  /// WorkerWatch::weight has changed. Only while the worker is ready and healthy.
  virtual void on_weight(std::size_t service) = 0;
  /// An accept queue of the ready worker is not empty.
  virtual void on_connections_wait() = 0;
};

class WorkerWatch {
 public:
  WorkerWatch(reactor::Loop& loop, const config::Config& config, Log& log, Rng rng, std::size_t service,
              CheckContext& context, WorkerWatchHandler& handler);

  /// `service` always holds the serving generation's socket, and stays until `close`.
  void open(const ServiceSocket& service);
  /// Where others reach the worker: see WorkerProbe::aim.
  void advertised_at(const IpAddress& address);
  /// Nothing more is looked at.
  void close();
  /// Which generation of the worker is ready, 0 = none. Another one than before begins anew, as healthy and with the
  /// whole weight. Costs nothing when nothing has changed.
  void follow(std::uint32_t ready_generation);

  /// Not known where the worker binds the port itself.
  [[nodiscard]] const task::QueueGauge& queue() const { return gauge_; }
  /// The weight to announce.
  [[nodiscard]] std::uint16_t weight() const { return feedback_.weight(); }
  /// In the place of task.weight, also for later workers. An adaptive weight starts from it anew.
  void set_weight(std::uint16_t whole) { feedback_ = task::LoadFeedback(whole, loop_.now()); }
  [[nodiscard]] const task::Health& health() const { return health_; }
  /// Most tasks of this service's backend fail too: see task::Health::pardon.
  void on_shared_failure();
  /// Why it is unhealthy; empty while it is not.
  [[nodiscard]] std::string_view reason() const { return health_.is_healthy() ? std::string_view() : reason_; }
  /// It is worker.health that is asked: what becomes of it concerns the whole worker, not this service alone.
  [[nodiscard]] bool is_of_worker() const { return !settings_.health; }

 private:
  void take_socket();
  [[nodiscard]] int fd() const { return socket_ == nullptr ? -1 : socket_->listener(); }
  void read_queue();
  [[nodiscard]] bool read_gauge();
  [[nodiscard]] bool has_other_port() const { return check_.has_port() && how_ != config::WorkerHealth::kQueue; }
  void on_result(WorkerProbe::Result result, int status);
  void on_joined_result(WorkerProbe::Result result);
  template <typename F>
  void drive(F&& f);
  void carry_out(const task::HealthEffect& effect);
  void on_command_result(CheckCommand::Result result);
  [[nodiscard]] std::string_view fault_text() const;
  void start_probe();
  void look_at_joined();
  [[nodiscard]] bool is_crowded() const;

  reactor::Loop& loop_;
  const config::Config& config_;
  Log& log_;
  const std::size_t service_;
  const config::Service& settings_;
  config::WorkerHealth how_;
  const config::Check& check_;
  CheckContext& context_;
  WorkerWatchHandler& handler_;
  Rng rng_;
  task::Health health_;
  task::HealthOutbox out_;
  task::LoadFeedback feedback_;
  task::QueueGauge gauge_;
  task::QueueReading reading_;
  WorkerProbe probe_;
  CheckCommand command_;
  std::string reason_;
  reactor::Timer health_timer_;
  reactor::Timer queue_timer_;
  Endpoint listener_;
  IpAddress advertised_;
  const ServiceSocket* socket_ = nullptr;
  std::uint32_t generation_ = 0;
  bool untried_told_ = false;
};

}  // namespace shoal::app
