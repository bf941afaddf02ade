#include "app/proxy/memory/proxy_processes.h"

#include <unistd.h>

#include <algorithm>
#include <csignal>
#include <tuple>
#include <utility>

#include "reactor/process/process.h"

namespace shoal::app {
namespace {

using ProxyProcess = ProxyProcesses::Process;

ProxyProcess proxy_process(pid_t pid) { return {pid, reactor::footprint_of(pid)}; }

bool has_started_before(const ProxyProcess& a, const ProxyProcess& b) {
  return std::tie(a.footprint.start_ticks, a.pid) < std::tie(b.footprint.start_ticks, b.pid);
}

/// Returns false if the process has exited, even if another one has got its pid since.
bool measure_again(ProxyProcess& process) {
  const reactor::ProcessFootprint now = reactor::footprint_of(process.pid);
  const bool exists = now.resident_bytes > 0 && now.start_ticks == process.footprint.start_ticks;
  process.footprint = exists ? now : reactor::ProcessFootprint{.start_ticks = process.footprint.start_ticks};
  return exists;
}

}  // namespace

void ProxyProcesses::find(pid_t current) {
  current_ = proxy_process(current);
  const pid_t master = reactor::parent_of(current);
  if (master <= 0) return;
  others_ = {proxy_process(master), proxy_process(::getpid()), proxy_process(::getppid())};
  old_.clear();
  const std::string name = reactor::text_of(current, "comm");
  // If the master has died, its workers have been adopted by a process whose other children are strangers.
  if (reactor::text_of(master, "comm") != name) return;
  // A younger worker is one that a reload is just starting.
  for (const pid_t pid : reactor::children_of(master)) {
    const Process worker = proxy_process(pid);
    if (has_started_before(worker, current_) && reactor::text_of(pid, "comm") == name) old_.push_back(worker);
  }
  std::sort(old_.begin(), old_.end(), has_started_before);
}

void ProxyProcesses::measure() {
  measure_again(current_);
  for (std::vector<Process>* group : {&old_, &others_}) {
    for (Process& process : *group) measure_again(process);
    std::erase_if(*group, [](const Process& process) { return process.footprint.resident_bytes == 0; });
  }
}

void ProxyProcesses::trim(const Process& process) {
  // Without a handler, SIGQUIT would end the process.
  if (process.footprint.resident_bytes == 0 || reactor::would_miss_signal(process.pid, SIGQUIT)) return;
  static_cast<void>(reactor::signal_process(process.pid, SIGQUIT));
}

void ProxyProcesses::end(std::size_t index) {
  Process& process = old_[index];
  const int signal = std::exchange(process.was_told_to_end, true) ? SIGKILL : SIGTERM;
  static_cast<void>(reactor::signal_process(process.pid, signal));
}

std::uint64_t ProxyProcesses::resident_bytes() const {
  std::uint64_t sum = current_.footprint.resident_bytes;
  for (const std::vector<Process>* group : {&old_, &others_}) {
    for (const Process& process : *group) sum += process.footprint.resident_bytes;
  }
  return sum;
}

}  // namespace shoal::app
