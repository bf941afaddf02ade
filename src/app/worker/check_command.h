// Ready and health checks that run a program, and what every check has to know of the worker.
#pragma once

#include <sys/types.h>

#include <functional>
#include <span>
#include <string>
#include <vector>

#include "app/worker/service_socket.h"
#include "app/worker/worker_probe.h"
#include "config/config.h"
#include "config/placeholders.h"
#include "reactor/process/subprocess.h"
#include "task/worker_env.h"

namespace shoal::app {

class CheckCommand;

/// A CheckContext describes one generation of the worker to its checks. The Worker fills it in.
struct CheckContext {
  std::vector<config::PlaceholderValues::Service> services;
  std::vector<Endpoint> listeners;  // Of the same services.
  IpAddress advertised;
  std::vector<std::string> environment;
  std::string directory;  // This is worker.dir, as it was resolved when the generation started.
  pid_t serving = 0;      // The generation's leader.
  std::vector<CheckCommand*> commands;

  /// Sets all but `directory` and `serving`. Gives what a worker's environment has in common with a check's.
  task::WorkerSurroundings describe(const config::Config& config, std::span<const ServiceSocket> sockets,
                                    const IpAddress& address);
  /// At the port that the check names, on the address of this service.
  void aim(WorkerProbe& probe, const config::Check& check, std::size_t service) const;
  /// It belongs to a check, and not to the worker.
  [[nodiscard]] bool owns(pid_t pid) const;
};

/// Runs one command at a time, in a process group of its own that ends with it. Deadlines are the caller's.
class CheckCommand {
 public:
  enum class Result : std::uint8_t {
    kPassed,
    kFailed,
    kNotTried,  // No descriptor, process or memory: it says nothing about the worker.
  };
  /// `context` and `argv` outlive it.
  CheckCommand(reactor::Loop& loop, CheckContext& context, const std::vector<std::string>& argv,
               std::function<void(Result)> handler);
  ~CheckCommand();
  CheckCommand(const CheckCommand&) = delete;
  CheckCommand& operator=(const CheckCommand&) = delete;

  /// `worker`: for MAINPID; 0 where there is none. The result never comes inside the call.
  void run(pid_t worker);
  /// SIGKILL to what runs; no result comes.
  void end();
  /// Of the last run that did not pass, with the end of its output: one line of text.
  [[nodiscard]] const std::string& failure() const { return failure_; }
  /// Returns the process group of the last run, or 0.
  [[nodiscard]] pid_t group() const { return process_.group(); }

 private:
  void on_exit(const reactor::ProcessResult& result);
  void fail_soon(Result result, std::string why);

  reactor::Loop& loop_;
  CheckContext& context_;
  const std::vector<std::string>& argv_;
  std::function<void(Result)> handler_;
  reactor::Subprocess process_;
  reactor::Timer soon_;
  Result result_ = Result::kFailed;  // That `soon_` delivers.
  std::string failure_;
};

}  // namespace shoal::app
