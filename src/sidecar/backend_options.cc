#include "sidecar/backend_options.h"

namespace shoal::sidecar {

void BackendOptions::begin_batch() {
  if (!next_configs_) return;
  configs_ = std::move(*next_configs_);
  next_configs_.reset();
  merged_.clear();
}

const haproxy::ServerOptions& BackendOptions::server_options(std::string_view backend) const {
  const haproxy::ServerOptions& own = options_.server_options_of(backend);
  const auto config = configs_.find(backend);
  if (config == configs_.end() || config->second.default_server.all().empty()) return own;
  if (const auto known = merged_.find(backend); known != merged_.end()) return known->second;
  return merged_.emplace(backend, own.inheriting(config->second.default_server)).first->second;
}

bool BackendOptions::has_application_check(std::string_view backend) const {
  const auto config = configs_.find(backend);
  return config != configs_.end() && config->second.has_application_check;
}

}  // namespace shoal::sidecar
