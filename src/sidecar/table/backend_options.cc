#include "sidecar/table/backend_options.h"

namespace shoal::sidecar {

void BackendOptions::begin_batch() {
  if (!next_configs_) return;
  configs_ = std::move(*next_configs_);
  next_configs_.reset();
  merged_.clear();
}

const haproxy::ServerOptions& BackendOptions::server_options(std::string_view backend) const {
  const haproxy::ServerOptions& own = options_.server_options_of(backend);
  const haproxy::ServerWords& default_server = config(backend).default_server;
  if (default_server.all().empty()) return own;
  if (const auto known = merged_.find(backend); known != merged_.end()) return known->second;
  return merged_.emplace(backend, own.inheriting(default_server)).first->second;
}

const BackendConfig& BackendOptions::config(std::string_view backend) const {
  const auto found = configs_.find(backend);
  return found == configs_.end() ? none_ : found->second;
}

}  // namespace shoal::sidecar
