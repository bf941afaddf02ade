#include "app/task/before_gate.h"

#include <utility>

namespace shoal::app {

BeforeGate::BeforeGate(const TaskParts& task, ProcessLog& log, TaskRenewal& renewal, WorkerSettings& settings,
                       WorkerReleases& releases, Handler handler)
    : task_(task),
      renewal_(renewal),
      settings_(settings),
      releases_(releases),
      handler_(std::move(handler)),
      command_(task.loop, task.config, log, [this](const BeforeCommand::Result& result) { on_ended(result); }),
      timer_(task.loop, [this] { begin_queued(); }) {}

bool BeforeGate::start() {
  if (task_.config.worker.before.empty()) return false;
  settings_.on_preparation(false);
  run_command(releases_.choose_first());
  return true;
}

std::uint32_t BeforeGate::request(Asker asker) {
  const bool is_open = !command_.is_running() && !is_prepared_ && queued_.requests == 0;
  if ((task_.config.worker.before.empty() && is_open) || task_.supervisor.is_stopping()) return 0;
  ++queued_.requests;
  queued_.has_reload = queued_.has_reload || asker == Asker::kReload;
  queued_.has_sighup = queued_.has_sighup || asker == Asker::kSighup;
  follow();
  return queued_.number;
}

void BeforeGate::withdraw(std::uint32_t run) {
  --(is_running(run) ? running_ : queued_).requests;
  if (!is_running(run) && queued_.requests == 0) settings_.on_cancelled();
  handler_.on_idle();
}

void BeforeGate::follow() {
  if (task_.supervisor.is_stopping()) command_.stop();
  // The requests may have been withdrawn after the command has succeeded.
  if (!is_first_ && !renewal_.renewer().is_renewing()) is_prepared_ = false;
  if (!is_first_ && !is_prepared_ && !command_.is_running() && settings_.drop_preparation()) handler_.on_idle();
  // The renewal that waits for its turn may bring the fix for a crash, so that crash must not end the task.
  const bool renewal_waits =
      task_.supervisor.has_ready_worker() && (queued_.requests > 0 || renewal_.renewer().is_wanted());
  task_.supervisor.set_always_restarts(!is_first_ && (command_.is_running() || is_prepared_ || renewal_waits));
  if (is_due()) timer_.at(task_.loop.now());
}

bool BeforeGate::is_due() const {
  const task::Supervisor& supervisor = task_.supervisor;
  if (queued_.requests == 0 || is_first_ || command_.is_running() || supervisor.is_stopping()) return false;
  // A worker that has been replaced must be gone, because a migration need only suit the release that it follows.
  return !renewal_.renewer().is_renewing() && !supervisor.is_renewing() &&
         (supervisor.can_renew() || !supervisor.has_ready_worker());
}

void BeforeGate::begin_queued() {
  if (!is_due()) return;
  running_ = std::exchange(queued_, {queued_.number + 1});
  settings_.on_preparation(true);
  const config::Worker launch = releases_.try_present();
  launch.before.empty() ? pass() : run_command(launch);
}

void BeforeGate::run_command(const config::Worker& launch) {
  const ServicePorts& ports = task_.services.sockets();
  command_.start(launch, {ports.begin(), ports.end()}, handler_.advertised());
  follow();
}

void BeforeGate::on_ended(const BeforeCommand::Result& result) {
  if (task_.supervisor.is_stopping()) return handler_.on_stopped();
  if (is_first_) {
    is_prepared_ = result.exit_code == 0;
    return handler_.on_first_ended(result.exit_code);
  }
  result.exit_code == 0 ? pass() : handler_.on_failed(running_.number, result);
  follow();
  handler_.on_idle();
}

void BeforeGate::pass() {
  if (running_.requests == 0) return;
  is_prepared_ = true;
  if (running_.has_reload) renewal_.on_reload();
  if (running_.has_sighup) renewal_.note_sighup();
  std::uint32_t ticket = 0;
  for (std::uint32_t i = 0; i < running_.requests; ++i) ticket = renewal_.renewer().request();
  handler_.on_passed(running_.number, ticket);
}

config::Worker BeforeGate::on_spawn(std::uint32_t generation) {
  const bool is_first = std::exchange(is_first_, false);
  const bool is_renewal = renewal_.is_new(generation);
  const bool is_prepared = (is_first || is_renewal) && std::exchange(is_prepared_, false);
  const bool has_command = !task_.config.worker.before.empty() || command_.is_running();
  const std::uint32_t serving = task_.supervisor.generation();
  if (!is_first && !is_renewal && has_command) {
    settings_.on_restart_with_good(generation, serving);
    return releases_.good();
  }
  settings_.on_start(generation, is_renewal, serving);
  if (!is_first && !is_renewal) return releases_.restart_present(generation);
  if (is_first) return is_prepared ? releases_.good() : releases_.choose_first();
  return is_prepared ? releases_.tried() : releases_.try_present();
}

}  // namespace shoal::app
