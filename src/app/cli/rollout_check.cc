#include "app/cli/rollout_check.h"

#include <unistd.h>

#include <utility>

#include "config/text.h"
#include "config/values.h"
#include "reactor/process/process.h"
#include "reactor/system.h"

namespace shoal::app {

Result<std::vector<std::string>> check_argv(std::string_view command) {
  const std::string shell = "/bin/sh";
  if (reactor::is_program(shell)) return std::vector<std::string>{shell, "-c", std::string(command)};
  const bool sets_variable = command.find('=') < command.find(' ');
  if (sets_variable || command.find_first_of("\"'\\$`|&;<>()*\t\n") != std::string_view::npos) {
    return Error{
        1, "--check " + config::in_quotes(command) +
               " needs /bin/sh, which is missing; give a program and plain arguments, or use an image with a shell"};
  }
  std::vector<std::string> argv;
  for (const std::string_view word : config::split(command, ' ')) {
    if (!word.empty()) argv.emplace_back(word);
  }
  return argv;
}

RolloutCheck::RolloutCheck(reactor::Loop& loop, std::vector<std::string> argv, Duration timeout,
                           std::function<void(std::string)> on_end)
    : loop_(loop),
      argv_(std::move(argv)),
      timeout_(timeout),
      on_end_(std::move(on_end)),
      deadline_(loop, [this] { on_deadline(); }),
      reaper_(loop),
      process_(loop, {.capture = reactor::Subprocess::Capture::kNone, .kills_group_at_exit = true}) {}

void RolloutCheck::run(const std::vector<std::string>& variables) {
  reactor::SpawnOptions options;
  options.argv = argv_;
  for (const std::string_view inherited : reactor::environment()) options.env.emplace_back(inherited);
  reactor::set_variables(options.env, variables);
  options.stdout_fd = STDERR_FILENO;
  options.without_stdin = true;
  const Result<void> started = process_.try_start(std::move(options), [this](const reactor::ProcessResult& result) {
    end(result.succeeded() ? "" : "it exited with " + std::to_string(result.status));
  });
  if (!started.ok()) return end(started.error().message);
  is_overdue_ = false;
  deadline_.at(loop_.now() + timeout_);
}

void RolloutCheck::stop() {
  deadline_.stop();
  process_.stop();
}

void RolloutCheck::on_deadline() {
  // The event loop is blocked while the rollout queries the sidecars, so the command may have exited in time without
  // our noticing. Give the loop a moment to reap it before reporting a timeout.
  if (!std::exchange(is_overdue_, true)) return deadline_.at(loop_.now() + 50ms);
  end("it did not end within " + config::duration_text(timeout_) + ", see --check-timeout");
}

void RolloutCheck::end(std::string failure) {
  stop();
  on_end_(std::move(failure));
}

}  // namespace shoal::app
