#include "app/worker/check_command.h"

#include <unistd.h>

#include <algorithm>
#include <utility>

#include "config/services.h"
#include "reactor/process/process.h"
#include "reactor/process/process_info.h"
#include "task/check_failure.h"

namespace shoal::app {
namespace {

// Keep the end of the output, because that is where a failing program usually prints its error.
constexpr reactor::Subprocess::Options kCheckProcess = {
    .capture = reactor::Subprocess::Capture::kTail, .output_bytes_max = 300, .kills_group_at_exit = true};

}  // namespace

task::WorkerSurroundings CheckContext::describe(const config::Config& config, std::span<const ServiceSocket> sockets,
                                                const IpAddress& address) {
  services.clear();
  listeners.clear();
  speaks_tls.clear();
  advertised = address;
  task::WorkerSurroundings around;
  around.addr = address;
  for (std::size_t i = 0; i < sockets.size(); ++i) {
    const std::string& name = config.task.services[i].name;
    const std::uint16_t port = sockets[i].bound().port;
    services.push_back({name, port, task::kListenerFd + static_cast<int>(i)});
    listeners.push_back(sockets[i].bound());
    speaks_tls.push_back(config.task.services[i].speaks_tls());
    if (!config.task.is_portless) around.services.push_back({name, config::name_in_variables(name), port});
  }
  if (inherited.empty()) inherited = config.worker.inherited;
  inherited_entries.clear();
  for (const std::string& variable : inherited) inherited_entries.push_back(variable.c_str());
  around.parent_environment = inherited_entries;
  around.directory = directory;
  const AddressText address_text = to_text(address);
  const config::PlaceholderValues values{address_text.view(), services, config::state_directory_in(inherited)};
  for (const std::string& variable : variables) around.own_variables.push_back(config::fill_variable(variable, values));
  // A check command does not get the listening socket. Nor does it get NOTIFY_SOCKET, so that it cannot send READY=1 in
  // the worker's name.
  around.socket_is_passed = false;
  around.output_is_read = true;
  environment = task::worker_environment(around);
  std::erase_if(environment, [](const std::string& variable) { return variable.starts_with("MAINPID="); });
  return around;
}

std::vector<std::string> CheckContext::filled(const std::vector<std::string>& command) const {
  const AddressText address = to_text(advertised);
  const config::PlaceholderValues values{address.view(), services, config::state_directory_in(inherited)};
  std::vector<std::string> out = command;
  for (std::string& word : out) word = config::fill_placeholders(word, values);
  return out;
}

void CheckContext::aim(WorkerProbe& probe, const config::Check& check, std::size_t service) const {
  for (std::size_t i = 0; i < services.size(); ++i) {
    if (!check.service.empty() && services[i].name == check.service) service = i;
  }
  probe.aim(listeners[service], advertised, check.port);
  const std::uint16_t port = check.port != 0 ? check.port : listeners[service].port;
  bool uses_tls = false;
  for (std::size_t i = 0; i < listeners.size(); ++i)
    uses_tls = uses_tls || (speaks_tls[i] && listeners[i].port == port);
  probe.use_tls(uses_tls);
}

bool CheckContext::owns(pid_t pid) const {
  return std::any_of(commands.begin(), commands.end(), [&](const CheckCommand* one) {
    return one->group() != 0 && one->group() == reactor::group_of(pid);
  });
}

CheckCommand::CheckCommand(reactor::Loop& loop, CheckContext& context, const std::vector<std::string>& argv,
                           std::function<void(Result)> handler)
    : loop_(loop),
      context_(context),
      argv_(argv),
      handler_(std::move(handler)),
      process_(loop, kCheckProcess),
      soon_(loop, [this] { handler_(result_); }) {
  if (!argv.empty()) context_.commands.push_back(this);
}

CheckCommand::~CheckCommand() { std::erase(context_.commands, this); }

void CheckCommand::run(pid_t worker) {
  end();
  // Do not let processes pile up if SIGKILL cannot end them, for example on a hung file system.
  if (process_.has_child()) return fail_soon(Result::kFailed, "the previous run of the command has not finished");
  reactor::SpawnOptions options;
  options.argv = context_.filled(argv_);
  options.env = context_.environment;
  options.directory = context_.directory;
  if (worker != 0) options.env.push_back("MAINPID=" + std::to_string(worker));
  options.without_stdin = true;
  const auto started =
      process_.try_start(std::move(options), [this](const reactor::ProcessResult& result) { on_exit(result); });
  if (started.ok()) return;
  const bool is_ours = reactor::is_resource_error(started.error());
  fail_soon(is_ours ? Result::kNotTried : Result::kFailed, started.error().message);
}

void CheckCommand::fail_soon(Result result, std::string why) {
  failure_ = std::move(why);
  result_ = result;
  soon_.at(loop_.now());
}

void CheckCommand::end() {
  soon_.stop();
  if (process_.is_running()) failure_ = task::check_failure("the command timed out", process_.stop());
}

void CheckCommand::on_exit(const reactor::ProcessResult& result) {
  if (result.succeeded()) return handler_(Result::kPassed);
  failure_ = task::check_failure("the command exited with " + std::to_string(result.status), result.output);
  handler_(Result::kFailed);
}

}  // namespace shoal::app
