#include "app/keeper/proxy_process.h"

#include <algorithm>
#include <csignal>
#include <utility>

#include "app/haproxy/marked_haproxy.h"
#include "base/check.h"
#include "reactor/process/process.h"
#include "reactor/process/process_info.h"

namespace shoal::app {
namespace {

constexpr Duration kLoadTimeout = 120s;  // Thousands of certificates take their time.

/// The master above a worker, else the process itself.
pid_t master_of(pid_t pid) {
  const pid_t parent = reactor::parent_of(pid);
  return parent > 0 && reactor::same_program(parent, pid) ? parent : pid;
}

bool has_worker(pid_t pid) {
  const std::vector<pid_t> children = reactor::children_of(pid);
  return std::any_of(children.begin(), children.end(), [&](pid_t child) { return reactor::same_program(child, pid); });
}

/// Also while it loads, and has no worker yet.
bool is_master(pid_t pid) {
  if (has_worker(pid) || is_reexecuted_master(pid)) return true;
  const std::string words = reactor::text_of(pid, "cmdline");
  const bool is_haproxy =
      words.substr(0, words.find('\0')).ends_with("haproxy");  // A script has its interpreter there.
  return is_haproxy && words.find(std::string(1, '\0') + "-W") != std::string::npos;
}

}  // namespace

ProxyProcess::ProxyProcess(reactor::Loop& loop, const std::string& socket, Ended ended)
    : child_(loop, [this](const reactor::ExitStatus& status) { on_ended(status.shell_code()); }),
      adopted_(loop, [this] { on_ended(-1); }),
      reload_signal_(loop, [this](pid_t) { signal(SIGUSR2); }),
      ended_(std::move(ended)),
      mark_(haproxy_mark(socket)) {}

Result<pid_t> ProxyProcess::start(const std::vector<std::string>& argv, std::vector<std::string> env, int stderr_fd) {
  SHOAL_ASSERT(pid() == 0);
  env.push_back(mark_);
  reactor::SpawnOptions options;
  options.argv = argv;
  options.env = std::move(env);
  options.stderr_fd = stderr_fd;
  options.die_with_parent = false;
  options.drops_unread_output =
      true;  // HAProxy prints each change of a server, and would stop serving until it is read.
  const Result<pid_t> spawned = reactor::spawn(options);
  if (spawned.ok()) {
    group_ = spawned.value();
    child_.watch(group_);
  }
  return spawned;
}

bool ProxyProcess::adopt(pid_t answering) {
  SHOAL_ASSERT(pid() == 0);
  const pid_t master = master_of(answering);
  if (!adopted_.hold(master).ok()) return false;
  // Only now is it sure that all this is about the process that is held.
  // The master shows no environment while it executes itself again, which it does just when a new worker first answers.
  const bool is_marked = reactor::was_given_variable(master, mark_) || reactor::was_given_variable(answering, mark_);
  if (is_marked && master_of(answering) == master) {
    group_ = master;
    return true;
  }
  adopted_.release();
  return false;
}

void ProxyProcess::on_ended(int status) {
  reload_signal_.cancel();
  ended_(status);
}

void ProxyProcess::signal(int number) {
  reload_signal_.cancel();
  // It may have ended meanwhile; that is told another way.
  if (child_.pid() != 0) static_cast<void>(reactor::signal_process(child_.pid(), number));
  if (adopted_.is_held()) static_cast<void>(adopted_.signal(number));
  if (number == SIGKILL && group_ > 1) static_cast<void>(reactor::signal_group(group_, number));
}

bool ProxyProcess::reload() {
  if (!is_master(pid())) return false;
  reload_signal_.request(pid(), kLoadTimeout);
  return true;
}

void ProxyProcess::retire_group() {
  if (group_ > 1) static_cast<void>(reactor::signal_group(std::exchange(group_, 0), SIGUSR1));
}

bool ProxyProcess::leads_to(pid_t answering) const {
  return answering == pid() || (reactor::parent_of(answering) == pid() && reactor::same_program(answering, pid()));
}

bool ProxyProcess::is_launcher_of(pid_t answering) const {
  const pid_t child = child_.pid();
  return child != 0 && reactor::same_program(answering, child) && reactor::group_of(answering) != group_;
}

}  // namespace shoal::app
