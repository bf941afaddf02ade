#include "config/backend_roles.h"

#include <algorithm>
#include <string>

#include "config/text.h"

namespace shoal::config {
namespace {

bool lists_backend(const std::vector<std::string>& backends, std::string_view backend) {
  return std::find(backends.begin(), backends.end(), backend) != backends.end();
}

}  // namespace

bool is_backup_in(const Task& task, const Service& service, std::string_view backend) {
  return service.backup_in ? lists_backend(*service.backup_in, backend) : task.backup;
}

bool is_alternative(const Health& health, std::string_view backend) { return lists_backend(health.any_of, backend); }

std::vector<CheckProblem> check_backend_roles(const Config& config) {
  std::vector<CheckProblem> out;
  const std::vector<Service>& services = config.task.services;
  const bool writes_address = !config.etcd.endpoints.empty() && config.etcd.value != EtcdValue::kJson;
  for (const Service& service : services) {
    if (!writes_address || !is_backup_in(config.task, service, service.backends.front())) continue;
    out.push_back({service.backup_in ? "task.service" : "task.backup",
                   R"(makes a backup, which a plain address in etcd cannot say; set etcd.value = "json")"});
    break;
  }
  if (writes_address && !config.gossip.enabled && config.task.warm_up > Duration{})
    out.push_back({"task.warm_up", R"(cannot be said by a plain address in etcd; set etcd.value = "json")"});
  for (const std::string& backend : config.health.any_of) {
    const auto joins = [&backend](const Service& service) { return lists_backend(service.backends, backend); };
    if (std::none_of(services.begin(), services.end(), joins))
      out.push_back({"health.any_of", "has " + in_quotes(backend) + ", which is not a backend in task.service"});
  }
  if (config.health.any_of.size() == 1)
    out.push_back({"health.any_of", "has no effect with one backend; name all of which one is enough", false});
  return out;
}

}  // namespace shoal::config
