#include "app/worker/check_command.h"

#include <unistd.h>

#include <algorithm>
#include <array>
#include <csignal>
#include <utility>

#include "base/utf8.h"
#include "config/services.h"
#include "reactor/process/process.h"
#include "reactor/process/process_info.h"

namespace shoal::app {
namespace {

constexpr std::size_t kOutputBytesKept = 300;
constexpr int kOutputReadsPerTurn = 16;  // What a pipe holds.

/// One line of UTF-8 without control characters, whatever a program has written.
std::string as_one_line(std::string_view output) {
  std::string line;
  while (!output.empty()) {
    const std::size_t size = utf8_size(output);
    const std::string_view letter = output.substr(0, std::max<std::size_t>(size, 1));
    output.remove_prefix(letter.size());
    const bool is_control = letter <= " " || (letter >= "\x7f" && letter <= "\xc2\x9f");
    if (size == 0) {
      line += '?';
    } else if (!is_control) {
      line += letter;
    } else if (!line.empty() && line.back() != ' ') {
      line += ' ';
    }
  }
  if (line.ends_with(' ')) line.pop_back();
  return line;
}

}  // namespace

task::WorkerSurroundings CheckContext::describe(const config::Task& task, std::span<const ServiceSocket> sockets,
                                                const IpAddress& address) {
  services.clear();
  listeners.clear();
  advertised = address;
  task::WorkerSurroundings around;
  around.addr = address;
  for (std::size_t i = 0; i < sockets.size(); ++i) {
    const std::string& name = task.services[i].name;
    const std::uint16_t port = sockets[i].bound().port;
    services.push_back({name, port, task::kListenerFd + static_cast<int>(i)});
    listeners.push_back(sockets[i].bound());
    around.services.push_back({name, config::name_in_variables(name), port});
  }
  std::size_t variables = 0;
  while (environ[variables] != nullptr) ++variables;
  around.parent_environment = {environ, variables};
  // A check gets no socket, and cannot speak for the worker.
  around.socket_is_passed = false;
  around.output_is_read = true;
  if (has_commands()) environment = task::worker_environment(around);
  std::erase_if(environment, [](const std::string& variable) { return variable.starts_with("MAINPID="); });
  return around;
}

void CheckContext::aim(WorkerProbe& probe, const config::Check& check, std::size_t service) const {
  for (std::size_t i = 0; i < services.size(); ++i) {
    if (!check.service.empty() && services[i].name == check.service) service = i;
  }
  probe.aim(listeners[service], advertised, check.port);
}

bool CheckContext::on_child_exit(pid_t pid, const reactor::ExitStatus& status) const {
  const auto found = std::find_if(commands.begin(), commands.end(), [&](const auto* one) { return one->pid_ == pid; });
  if (found == commands.end()) return false;
  (*found)->on_exit(status);
  return true;
}

bool CheckContext::owns(pid_t pid) const {
  return std::any_of(commands.begin(), commands.end(), [&](const CheckCommand* one) {
    return one->group_ != 0 && one->group_ == reactor::group_of(pid);
  });
}

CheckCommand::CheckCommand(reactor::Loop& loop, CheckContext& context, const std::vector<std::string>& argv,
                           std::function<void(Result)> handler)
    : loop_(loop),
      context_(context),
      argv_(argv),
      handler_(std::move(handler)),
      pipe_(loop, [this] { read_output(); }),
      soon_(loop, [this] { handler_(result_); }) {
  if (!argv.empty()) context_.commands.push_back(this);
}

CheckCommand::~CheckCommand() { std::erase(context_.commands, this); }

void CheckCommand::run(pid_t worker) {
  end();
  // So that commands which SIGKILL does not end (a hung file system) do not pile up.
  if (pid_ != 0) return fail_soon(Result::kFailed, "the previous run of the command has not finished");
  const AddressText address = to_text(context_.advertised);
  reactor::SpawnOptions options;
  for (const std::string& word : argv_) {
    options.argv.push_back(config::fill_placeholders(word, {address.view(), context_.services}));
  }
  options.env = context_.environment;
  if (worker != 0) options.env.push_back("MAINPID=" + std::to_string(worker));
  const auto output = pipe_.open();
  if (!output.ok()) return fail_soon(Result::kNotTried, output.error().message);
  options.stdout_fd = options.stderr_fd = output.value().get();
  options.without_stdin = true;
  const auto spawned = reactor::spawn(options);
  if (!spawned.ok()) {
    pipe_.close();
    const bool is_ours = reactor::is_resource_error(spawned.error());
    return fail_soon(is_ours ? Result::kNotTried : Result::kFailed, spawned.error().message);
  }
  pid_ = group_ = spawned.value();
  is_wanted_ = true;
}

void CheckCommand::fail_soon(Result result, std::string why) {
  failure_ = std::move(why);
  result_ = result;
  soon_.at(loop_.now());
}

void CheckCommand::end() {
  soon_.stop();
  if (is_wanted_) finish("the command timed out");
}

void CheckCommand::on_exit(const reactor::ExitStatus& status) {
  pid_ = 0;
  if (!is_wanted_) return;
  const bool passed = status.shell_code() == 0;
  std::string before = failure_;
  finish("the command exited with " + std::to_string(status.shell_code()));
  if (passed) failure_ = std::move(before);
  handler_(passed ? Result::kPassed : Result::kFailed);
}

void CheckCommand::finish(std::string what) {
  is_wanted_ = false;
  static_cast<void>(reactor::signal_group(group_, SIGKILL));
  if (pid_ != 0) static_cast<void>(reactor::signal_process(pid_, SIGKILL));  // It may have left its group.
  read_output();
  pipe_.close();
  failure_ = std::move(what);
  const std::string line = as_one_line(std::exchange(output_, {}));
  if (!line.empty()) failure_.append(": ").append(line);
}

// The end is kept: that is where a program says why it gives up.
void CheckCommand::read_output() {
  std::array<std::uint8_t, 4096> part;
  for (int i = 0; i < kOutputReadsPerTurn; ++i) {
    const std::size_t size = pipe_.read(part);
    if (size == 0) return;
    output_.append(as_text(Bytes(part).first(size).last(std::min(size, kOutputBytesKept))));
    output_.erase(0, output_.size() - std::min(output_.size(), kOutputBytesKept));
  }
}

}  // namespace shoal::app
