#include "app/worker/before_command.h"

#include <sysexits.h>

#include <cerrno>
#include <csignal>
#include <utility>

#include "app/worker/check_command.h"
#include "base/variables.h"
#include "config/values.h"
#include "reactor/process/process.h"
#include "reactor/process/process_info.h"
#include "task/supervisor.h"

namespace shoal::app {
namespace {

// Once the command has exited, its process group is checked this often, because its other members are not watched.
constexpr Duration kBeforeGroupPoll = 20ms;
// A lock that another task holds is tried this often, which adds little to a migration of a second or more.
constexpr Duration kBeforeLockPoll = 100ms;

}  // namespace

BeforeCommand::BeforeCommand(reactor::Loop& loop, const config::Config& config, ProcessLog& log,
                             std::function<void(const Result&)> on_ended)
    : loop_(loop),
      config_(config),
      log_(log),
      on_ended_(std::move(on_ended)),
      run_(task::stop_budget(config.task.drain_timeout, config.task.stop_timeout).kill_at),
      child_(loop,
             [this](const reactor::ExitStatus& status) {
               send(run_.on_exit(loop_.now(), {status.by_signal(), status.by_signal() ? status.signal : status.code}));
             }),
      timer_(loop, [this] { on_timer(); }) {}

void BeforeCommand::start(const config::Worker& launch, std::span<const ServiceSocket> sockets,
                          const IpAddress& advertised) {
  is_running_ = true;
  started_at_ = loop_.now();
  limit_ = launch.before_timeout;
  waiting_ = Waiting{launch, {sockets.begin(), sockets.end()}, advertised};
  start_when_free();
  if (waiting_) log_.log().info("worker.before waits until another unit's has ended");
}

bool BeforeCommand::take_lock() {
  if (variable_in(config_.worker.inherited, "CACHE_DIRECTORY").empty()) return true;
  shoal::Result<void> locked = reactor::make_directories(config_.trust.cache_dir, 0700);
  if (locked.ok()) locked = lock_.open(config_.trust.cache_dir + "/before.lock", 0600);
  if (locked.ok()) return true;
  if (locked.error().code == EWOULDBLOCK) return false;
  // A full disk must not keep an application from starting.
  log_.log().warn("worker.before runs without its lock",
                  {{"reason", locked.error().message}, {"fix", "make the unit's CacheDirectory writable"}});
  return true;
}

void BeforeCommand::fail_soon(Result result) {
  waiting_.reset();
  not_started_ = std::move(result);
  timer_.at(loop_.now());
}

void BeforeCommand::start_when_free() {
  if (!waiting_) return;
  const Duration left = started_at_ + limit_ - loop_.now();
  if (left <= Duration{}) {
    return fail_soon({EX_TEMPFAIL, "worker.before has waited " + config::duration_text(limit_) + " for another unit's",
                      "try again when that has ended, or raise worker.before_timeout"});
  }
  if (!take_lock()) return timer_.at(loop_.now() + kBeforeLockPoll);
  const Waiting run = std::move(*waiting_);
  waiting_.reset();
  const shoal::Result<pid_t> spawned = spawn(run.launch, run.sockets, run.advertised);
  if (!spawned.ok()) {
    return fail_soon(
        {reactor::exec_exit_code(spawned.error()), "worker.before could not be started: " + spawned.error().message});
  }
  pid_ = spawned.value();
  reactor::set_separate_group(pid_);  // A port that the command opens must never be taken for the worker's.
  child_.watch(pid());
  output_->started(pid());
  run_.start(loop_.now(), left);
  timer_.at(run_.next_deadline());
  log_.log().info("worker.before started", {{"pid", pid()}, {"command", run.launch.before[0]}});
}

shoal::Result<pid_t> BeforeCommand::spawn(const config::Worker& launch, std::span<const ServiceSocket> sockets,
                                          const IpAddress& advertised) {
  if (!launch.dir.empty()) {
    const shoal::Result<std::string> directory = reactor::resolve_directory(launch.dir);
    if (!directory.ok()) return Error{directory.error().code, "worker.dir: " + directory.error().message};
  }
  CheckContext context;
  context.directory = launch.dir;
  context.variables = launch.env;
  context.inherited = launch.inherited;
  task::WorkerSurroundings around = context.describe(config_, sockets, advertised);
  around.output_is_read = launch.log == config::WorkerLog::kWrap;
  if (!output_) output_.emplace(loop_, launch.log, log_, 1);
  const WorkerOutput::Ends ends = output_->open();
  reactor::SpawnOptions options;
  options.argv = context.filled(launch.before);
  options.env = task::worker_environment(around);
  options.directory = launch.dir;
  options.stdout_fd = ends.out.get();
  options.stderr_fd = ends.err.get();
  options.without_stdin = true;  // A command that asks a question then fails at once, and not at its timeout.
  return reactor::spawn(options);
}

void BeforeCommand::stop() {
  if (waiting_) return fail_soon({EX_TEMPFAIL, "worker.before has not run, because the task stops"});
  if (!run_.is_over()) send(run_.stop(loop_.now()));
}

void BeforeCommand::finish() {
  if (output_) output_->finish();
}

void BeforeCommand::send(int signal) {
  if (signal != 0) {
    static_cast<void>(reactor::signal_group(pid(), signal));
    if (signal == SIGTERM) static_cast<void>(reactor::signal_group(pid(), SIGCONT));
    // The command may have left its group.
    if (signal == SIGKILL && child_.pid() != 0) static_cast<void>(reactor::signal_process(child_.pid(), SIGKILL));
    if (run_.end() != task::BeforeRun::End::kByItself)
      log_.log().info("worker.before is told to stop", {{"pid", pid()}, {"signal", signal}});
  }
  timer_.at(earlier(run_.next_deadline(), child_.pid() == 0 ? loop_.now() + kBeforeGroupPoll : kNever));
}

void BeforeCommand::on_timer() {
  if (waiting_) return start_when_free();
  if (not_started_) return report(*std::exchange(not_started_, std::nullopt));
  const auto group = reactor::signal_group(pid(), 0);
  if (child_.pid() == 0 && !group.ok() && group.error().code == ESRCH) run_.on_gone();
  const int signal = run_.on_deadline(loop_.now());
  run_.is_over() ? report(result_of_run()) : send(signal);
}

BeforeCommand::Result BeforeCommand::result_of_run() {
  using End = task::BeforeRun::End;
  // This also logs the command's last lines ahead of its result.
  admin::LastOutput output = output_->last_output();
  if (run_.has_succeeded()) return {};
  if (run_.end() == End::kStopped) return {EX_TEMPFAIL, "worker.before was cut short, because the task stops"};
  if (run_.end() == End::kTimedOut) {
    return {EX_TEMPFAIL, "worker.before had not ended after " + config::duration_text(limit_) + ", and was stopped",
            "check what it has left half done, and raise worker.before_timeout if it needs longer", std::move(output)};
  }
  const task::WorkerExit exit = run_.exit();
  return {exit.shell_code(),
          (exit.by_signal ? "worker.before was killed by signal " : "worker.before exited with status ") +
              std::to_string(exit.number),
          {},
          std::move(output)};
}

void BeforeCommand::report(const Result& result) {
  is_running_ = false;
  lock_.close();
  pid_ = 0;
  reactor::set_separate_group(0);
  child_.cancel();
  const Duration elapsed = loop_.now() - started_at_;
  if (result.exit_code == 0) {
    log_.log().info("worker.before succeeded", {{"elapsed_ms", elapsed}});
  } else if (result.fix.empty()) {
    log_.log().error("worker.before failed", {{"reason", result.failure}, {"elapsed_ms", elapsed}});
  } else {
    log_.log().error("worker.before failed",
                     {{"reason", result.failure}, {"fix", result.fix}, {"elapsed_ms", elapsed}});
  }
  on_ended_(result);
}

}  // namespace shoal::app
