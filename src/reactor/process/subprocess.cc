#include "reactor/process/subprocess.h"

#include <sysexits.h>

#include <algorithm>
#include <array>
#include <cerrno>
#include <csignal>
#include <string_view>
#include <utility>

#include "base/check.h"

namespace shoal::reactor {
namespace {

// Sixteen reads of 4 KiB empty a full 64 KiB pipe. The limit keeps a program with endless output from blocking the
// loop.
constexpr int kOutputReadsPerTurn = 16;
constexpr std::size_t kOutputReadBytes = 4096;

std::string_view last_bytes(std::string_view text, std::size_t count) {
  return text.substr(text.size() - std::min(text.size(), count));
}

}  // namespace

Subprocess::Subprocess(Loop& loop) : Subprocess(loop, Options{}) {}

Subprocess::Subprocess(Loop& loop, const Options& options)
    : loop_(loop),
      options_(options),
      child_(loop, [this](const ExitStatus& status) { on_exit(status); }),
      pipe_(loop, [this] { read_output(); }),
      timer_(loop, [this] { on_timer(); }) {}

Subprocess::~Subprocess() { stop(); }

void Subprocess::start(SpawnOptions command, Duration timeout, Done done) {
  SHOAL_ASSERT(!is_running());
  done_ = std::move(done);
  const Result<OwnedFd> write_end = redirect_output(command);
  const Result<void> launched = launch(command);
  if (launched.ok()) return timer_.at(loop_.now() + timeout);
  // A lack of descriptors, processes or memory is temporary, so it must not look like a missing program.
  result_.status = is_resource_error(launched.error()) ? EX_OSERR : exec_exit_code(launched.error());
  result_.output = launched.error().message;
  timer_.at(loop_.now());
}

Result<void> Subprocess::try_start(SpawnOptions command, Done done) {
  SHOAL_ASSERT(!is_running());
  const Result<OwnedFd> write_end = redirect_output(command);
  // Report any failure to create the pipe as EMFILE, so that callers treat it as a temporary lack of resources.
  if (!write_end.ok()) return Error{EMFILE, write_end.error().message};
  Result<void> launched = launch(command);
  if (launched.ok()) done_ = std::move(done);
  return launched;
}

std::string Subprocess::stop() {
  if (is_running() && has_child()) kill();
  done_ = nullptr;
  return take_result().output;
}

Result<OwnedFd> Subprocess::redirect_output(SpawnOptions& command) {
  if (options_.capture == Capture::kNone) return OwnedFd();
  Result<OwnedFd> write_end = pipe_.open();
  if (write_end.ok()) command.stdout_fd = command.stderr_fd = write_end->get();
  return write_end;
}

Result<void> Subprocess::launch(const SpawnOptions& command) {
  SHOAL_ASSERT(command.own_group);
  // Stop watching any previously killed program, so that its exit is not mistaken for the new program's.
  child_.cancel();
  const Result<pid_t> spawned = spawn(command);
  if (!spawned.ok()) {
    pipe_.close();
    return spawned.error();
  }
  group_ = spawned.value();
  child_.watch(group_);
  return {};
}

void Subprocess::read_output() {
  const std::size_t limit = options_.output_bytes_max;
  std::string& output = result_.output;
  std::array<std::uint8_t, kOutputReadBytes> buffer;
  for (int i = 0; i < kOutputReadsPerTurn; ++i) {
    const std::size_t size = pipe_.read(buffer);
    if (size == 0) return;
    const std::string_view text = as_text(Bytes(buffer.data(), size));
    if (options_.capture == Capture::kHead) {
      output += text.substr(0, limit - output.size());
    } else {
      output += last_bytes(text, limit);
      if (output.size() > limit) output.erase(0, output.size() - limit);
    }
  }
}

void Subprocess::kill() {
  static_cast<void>(signal_group(group_, SIGKILL));
  if (has_child()) static_cast<void>(signal_process(child_.pid(), SIGKILL));  // The program may have left its group.
}

void Subprocess::on_timer() {
  if (!has_child()) return finish();  // The program could not be started.
  result_.timed_out = true;
  kill();
}

void Subprocess::on_exit(const ExitStatus& status) {
  if (!is_running()) return;
  if (options_.kills_group_at_exit) kill();
  result_.status = status.shell_code();
  finish();
}

// A child of the program may keep the pipe open, so we read what is available instead of waiting for EOF.
ProcessResult Subprocess::take_result() {
  read_output();
  pipe_.close();
  timer_.stop();
  return std::exchange(result_, {});
}

void Subprocess::finish() {
  const Done done = std::exchange(done_, nullptr);
  done(take_result());
}

ProcessResult run_to_end(SpawnOptions command, Duration timeout) {
  Loop loop;
  const Reaper reaper(loop);
  Subprocess process(loop);
  ProcessResult out;
  process.start(std::move(command), timeout, [&](const ProcessResult& result) {
    out = result;
    loop.stop();
  });
  loop.run();
  return out;
}

void set_variables(std::vector<std::string>& environment, std::span<const std::string> variables) {
  for (const std::string& variable : variables) {
    const std::string name = variable.substr(0, variable.find('=') + 1);
    std::erase_if(environment, [&name](const std::string& present) { return present.starts_with(name); });
    environment.push_back(variable);
  }
}

}  // namespace shoal::reactor
