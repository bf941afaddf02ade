// BackendOptions stores the relevant settings of each backend in one HAProxy's configuration file, and derives the
// options for `add server` from them.
#pragma once

#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <utility>

#include "haproxy/server_options.h"
#include "sidecar/policy/options.h"
#include "sidecar/policy/pause.h"

namespace shoal::sidecar {

struct BackendConfig {
  haproxy::ServerWords default_server;  // This is empty unless haproxy.inherit_default_server is set.
  bool has_application_check = false;   // True if the health check does more than connect, as with `option httpchk`.
  // True if the backend has a `cookie` line, but added servers would get no cookie value.
  bool lacks_cookie_key = false;
  bool has_stick_rule = false;
  bool has_external_check = false;  // With `option external-check`, adding a server with `check` crashes HAProxy.
  bool uses_all_backups = false;
  // This is the longest time for which the backend's rules can let a request wait for a server. It is zero if other
  // sections have such a rule (lua.shoal_hold), but this backend lacks it.
  Duration hold = Pause::kLongestHold;
};
/// Maps backend names to their settings. Backends that have only default values are omitted.
using BackendConfigs = std::map<std::string, BackendConfig, std::less<>>;

class BackendOptions {
 public:
  explicit BackendOptions(const Options& options) : options_(options) {}

  /// The new settings take effect at the next begin_batch(), because commands in flight point to the current options.
  void set_configs(BackendConfigs configs) { next_configs_ = std::move(configs); }
  /// REQUIRES: no command to HAProxy is in flight.
  void begin_batch();
  /// REQUIRES: no command to HAProxy is in flight.
  void on_settings_changed() { merged_.clear(); }
  /// Sets whether the current HAProxy process's configuration is still being read. In the meantime, the stored settings
  /// may be those of the previous process.
  void set_awaited(bool is_awaited) { is_awaited_ = is_awaited; }
  [[nodiscard]] bool is_awaited() const { return is_awaited_; }

  /// The result is valid until the next begin_batch() or on_settings_changed().
  [[nodiscard]] const haproxy::ServerOptions& server_options(std::string_view backend) const;
  /// Returns default values if nothing is stored for the backend.
  [[nodiscard]] const BackendConfig& config(std::string_view backend) const;

 private:
  const Options& options_;
  const BackendConfig none_;
  BackendConfigs configs_;
  std::optional<BackendConfigs> next_configs_;
  bool is_awaited_ = false;
  // This cache is filled on demand, because a file may have thousands of backends that never get a task.
  mutable std::map<std::string, haproxy::ServerOptions, std::less<>> merged_;
};

}  // namespace shoal::sidecar
