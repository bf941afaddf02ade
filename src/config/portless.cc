#include "config/portless.h"

#include <algorithm>

#include "base/no_backend.h"

namespace shoal::config {
namespace {

// Without a ready check, a worker counts as ready after this time, in which most programs with a broken start exit.
constexpr Duration kPortlessReadyAfter = 1s;

}  // namespace

std::vector<CheckProblem> settle_portless(Config& config) {
  std::vector<CheckProblem> out;
  Worker& worker = config.worker;
  for (const char* key : {"task.route", "task.backend", "task.attach"}) {
    out.push_back({key, "needs a port, but task.listen is \"off\"; remove one of the two"});
  }
  for (const char* key : {"task.route_option", "task.protocol", "task.advertise_port", "task.weight", "task.warm_up",
                          "task.adaptive_weight", "task.backup", "worker.socket", "worker.backlog_wait"}) {
    out.push_back({key, "has no effect: task.listen is \"off\"", false});
  }
  constexpr const char* kNeedsPort = "needs a port, but task.listen is \"off\"; use a command, or name the port in ";
  if ((worker.ready == Ready::kHttp || worker.ready == Ready::kTcp) && !worker.ready_check.has_port()) {
    out.push_back({"worker.ready", std::string(kNeedsPort) + "worker.ready_port"});
  }
  if (worker.health != WorkerHealth::kOff && worker.health != WorkerHealth::kCommand &&
      !worker.health_check.has_port()) {
    out.push_back({"worker.health", std::string(kNeedsPort) + "worker.health_port"});
  }
  if (worker.ready == Ready::kAuto && worker.ready_check.command.empty()) {
    worker.ready = Ready::kDelay;
    worker.ready_delay = std::min(kPortlessReadyAfter, worker.ready_timeout / 2);
  }
  worker.socket = WorkerSocket::kReserve;
  worker.backlog_wait = config.task.warm_up = {};
  config.task.adaptive_weight = false;
  config.task.services.assign(1, {});
  Service& service = config.task.services[0];
  service.backends = {std::string(kNoBackend)};
  service.listen = config.task.listen;
  service.weight = config.task.weight;
  service.names_all_addresses = true;
  config.etcd.endpoints.clear();  // The task has no address to register.
  return out;
}

}  // namespace shoal::config
