// The options with which servers are added to each backend of one HAProxy: those of the settings, what they inherit
// from `default-server`, and what this HAProxy's release needs.
#pragma once

#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <utility>

#include "haproxy/server_options.h"
#include "sidecar/options.h"

namespace shoal::sidecar {

/// By backend, for those that have any.
using DefaultServers = std::map<std::string, haproxy::ServerWords, std::less<>>;

class BackendOptions {
 public:
  explicit BackendOptions(const Options& options) : options_(options) {}

  /// In force from the next batch on, since the commands under way borrow their options.
  void set_default_servers(DefaultServers servers) { next_default_servers_ = std::move(servers); }
  /// REQUIRES: no command is under way.
  void begin_batch();
  /// The settings or the HAProxy process have changed. REQUIRES: no command is under way.
  void forget() { derived_.clear(); }

  /// Valid until one of the two above. `defaults`: what this release needs, unless the options say otherwise.
  [[nodiscard]] const haproxy::ServerOptions& of(std::string_view backend, std::string_view defaults) const;

 private:
  const Options& options_;
  DefaultServers default_servers_;
  std::optional<DefaultServers> next_default_servers_;
  mutable std::map<std::string, haproxy::ServerOptions, std::less<>> derived_;  // Where they differ from the settings.
};

}  // namespace shoal::sidecar
