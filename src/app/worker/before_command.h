// BeforeCommand runs worker.before, a command such as a database migration, in a process group of its own. The command
// gets the worker's directory and variables, but neither its sockets nor shoal's standard input.
//
// The units of one application share their CACHE_DIRECTORY. A lock there lets one at a time run the command.
#pragma once

#include <sys/types.h>

#include <functional>
#include <optional>
#include <span>
#include <string>
#include <vector>

#include "admin/renewal.h"
#include "app/common/process.h"
#include "app/worker/service_socket.h"
#include "app/worker/worker_output.h"
#include "reactor/fs/file.h"
#include "reactor/process/reaper.h"
#include "task/before_run.h"

namespace shoal::app {

class BeforeCommand {
 public:
  struct Result {
    int exit_code = 0;      // A task whose first run fails exits with this code. It is 0 after a success.
    std::string failure{};  // This sentence says what went wrong.
    std::string fix{};
    admin::LastOutput output{};
  };

  /// `on_ended` is never called from within start() or stop().
  BeforeCommand(reactor::Loop& loop, const config::Config& config, ProcessLog& log,
                std::function<void(const Result&)> on_ended);

  /// Runs `launch.before`. `sockets` and `advertised` fill in its placeholders. The wait for the lock counts towards
  /// its timeout. REQUIRES: !is_running().
  void start(const config::Worker& launch, std::span<const ServiceSocket> sockets, const IpAddress& advertised);
  /// Sends SIGTERM, and SIGKILL at the time at which a stopping task kills its worker.
  void stop();
  /// Forwards the remaining output. Call this before the task exits.
  void finish();

  /// Returns true until `on_ended` is called.
  [[nodiscard]] bool is_running() const { return is_running_; }
  /// Returns the command's process id, or 0.
  [[nodiscard]] pid_t pid() const { return pid_; }
  [[nodiscard]] Instant started_at() const { return started_at_; }

 private:
  struct Waiting {
    config::Worker launch;
    std::vector<ServiceSocket> sockets;
    IpAddress advertised;
  };

  /// Returns false while another task holds the lock.
  [[nodiscard]] bool take_lock();
  void start_when_free();
  void fail_soon(Result result);
  [[nodiscard]] shoal::Result<pid_t> spawn(const config::Worker& launch, std::span<const ServiceSocket> sockets,
                                           const IpAddress& advertised);
  void send(int signal);
  void on_timer();
  [[nodiscard]] Result result_of_run();
  void report(const Result& result);

  reactor::Loop& loop_;
  const config::Config& config_;
  ProcessLog& log_;
  std::function<void(const Result&)> on_ended_;
  task::BeforeRun run_;
  // This is separate from the worker's output, because a worker may be restarted while the command runs.
  std::optional<WorkerOutput> output_;
  reactor::ChildWatch child_;
  reactor::Timer timer_;
  reactor::AppendFile lock_;
  std::optional<Waiting> waiting_;
  std::optional<Result> not_started_;
  pid_t pid_ = 0;  // This is also the number of its process group.
  Instant started_at_{};
  Duration limit_{};
  bool is_running_ = false;
};

}  // namespace shoal::app
