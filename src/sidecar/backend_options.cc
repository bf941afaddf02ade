#include "sidecar/backend_options.h"

#include <utility>

namespace shoal::sidecar {

void BackendOptions::begin_batch() {
  if (!next_default_servers_) return;
  default_servers_ = std::move(*next_default_servers_);
  next_default_servers_.reset();
  forget();
}

const haproxy::ServerOptions& BackendOptions::of(std::string_view backend, std::string_view defaults) const {
  const haproxy::ServerOptions& own = options_.server_options_of(backend);
  const auto inherited = default_servers_.find(backend);
  const bool inherits = inherited != default_servers_.end();
  // shoal's default options have all that is needed.
  if (!inherits && (defaults.empty() || own.text().find(defaults) != std::string_view::npos)) return own;
  if (const auto known = derived_.find(backend); known != derived_.end()) return known->second;
  const haproxy::ServerOptions derived = inherits ? own.inheriting(inherited->second) : own;
  return derived_.emplace(backend, derived.with_defaults(defaults)).first->second;
}

}  // namespace shoal::sidecar
