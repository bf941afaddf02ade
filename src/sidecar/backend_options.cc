#include "sidecar/backend_options.h"

#include <utility>

namespace shoal::sidecar {

void BackendOptions::begin_batch() {
  if (!next_default_servers_) return;
  default_servers_ = std::move(*next_default_servers_);
  next_default_servers_.reset();
  forget();
}

const haproxy::ServerOptions& BackendOptions::of(std::string_view backend, bool hashes_by_address) const {
  const haproxy::ServerOptions& own = options_.server_options_of(backend);
  const auto inherited = default_servers_.find(backend);
  const bool inherits = inherited != default_servers_.end();
  if (!inherits && !hashes_by_address) return own;
  if (const auto known = derived_.find(backend); known != derived_.end()) return known->second;
  haproxy::ServerOptions derived = inherits ? own.inheriting(inherited->second) : own;
  if (hashes_by_address) derived = derived.hashed_by_address();
  return derived_.emplace(backend, std::move(derived)).first->second;
}

}  // namespace shoal::sidecar
