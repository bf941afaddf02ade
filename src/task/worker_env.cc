#include "task/worker_env.h"

#include <algorithm>
#include <array>
#include <string_view>

namespace shoal::task {
namespace {

constexpr std::string_view kPort = "PORT=";
constexpr std::string_view kJournal = "JOURNAL_STREAM=";

bool goes_on_to_worker(std::string_view entry) {
  if (entry.find('=') == std::string_view::npos) return false;
  if (entry.substr(0, 6) == "SHOAL_") return false;
  constexpr std::array<std::string_view, 8> kNotForWorker = {
      "LISTEN_PID=",    "LISTEN_PIDFDID=", "LISTEN_FDS=",   "LISTEN_FDNAMES=",
      "NOTIFY_SOCKET=", "WATCHDOG_USEC=",  "WATCHDOG_PID=", "FDSTORE="};
  for (const std::string_view key : kNotForWorker) {
    if (entry.substr(0, key.size()) == key) return false;
  }
  return true;
}

void set_variable(const std::string& entry, std::vector<std::string>& environment) {
  const std::string name = entry.substr(0, entry.find('=') + 1);
  std::erase_if(environment, [&name](const std::string& other) { return other.starts_with(name); });
  environment.push_back(entry);
}

void add_ports(const WorkerSurroundings& surroundings, std::vector<std::string>& out) {
  const bool has_port = std::any_of(out.begin(), out.end(), [](const auto& entry) { return entry.starts_with(kPort); });
  const std::string first_port = std::to_string(surroundings.services.front().port);
  out.push_back("SHOAL_PORT=" + first_port);
  out.push_back("SHOAL_ADDR=" + std::string(to_text(surroundings.addr).view()));
  std::string names;
  int fd = kListenerFd;
  for (const WorkerService& service : surroundings.services) {
    names += (names.empty() ? "" : ":") + (service.name.empty() ? std::string("shoal") : service.name);
    const int its_fd = fd++;
    if (service.name.empty()) continue;
    out.push_back("SHOAL_PORT_" + service.variable + "=" + std::to_string(service.port));
    if (surroundings.socket_is_passed)
      out.push_back("SHOAL_LISTENER_FD_" + service.variable + "=" + std::to_string(its_fd));
  }
  if (surroundings.socket_is_passed) {
    out.push_back("SHOAL_LISTENER_FD=" + std::to_string(kListenerFd));
    out.push_back("LISTEN_FDS=" + std::to_string(surroundings.services.size()));
    out.push_back("LISTEN_FDNAMES=" + names);
  }
  const std::uint16_t port = surroundings.socket_is_passed ? surroundings.offered_port : surroundings.services[0].port;
  if (!has_port && port != 0) out.push_back(std::string(kPort) + std::to_string(port));
}

}  // namespace

std::vector<std::string> inherited_environment(std::span<const std::string_view> ours) {
  std::vector<std::string> out;
  for (const std::string_view entry : ours) {
    if (goes_on_to_worker(entry)) out.emplace_back(entry);
  }
  return out;
}

std::vector<std::string> worker_environment(const WorkerSurroundings& surroundings) {
  std::vector<std::string> out;
  for (const std::string_view entry : surroundings.parent_environment) {
    if (!goes_on_to_worker(entry)) continue;
    if (surroundings.output_is_read && entry.substr(0, kJournal.size()) == kJournal) continue;
    out.emplace_back(entry);
  }
  if (!surroundings.directory.empty()) set_variable("PWD=" + surroundings.directory, out);
  for (const std::string& entry : surroundings.own_variables) set_variable(entry, out);
  if (!surroundings.services.empty()) add_ports(surroundings, out);
  if (!surroundings.notify_socket.empty()) out.push_back("NOTIFY_SOCKET=" + surroundings.notify_socket);
  return out;
}

}  // namespace shoal::task
