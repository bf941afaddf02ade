// What one HAProxy's configuration file says about the servers of its backends, and the options with which they are
// added as a result.
#pragma once

#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <utility>

#include "haproxy/server_options.h"
#include "sidecar/policy/options.h"

namespace shoal::sidecar {

struct BackendConfig {
  haproxy::ServerWords default_server;  // Empty unless haproxy.inherit_default_server is set.
  bool has_application_check = false;   // Its check does more than connect: `option httpchk` and the like.
  bool lacks_cookie_key = false;        // It has a `cookie`, which gives added servers no value.
  bool has_stick_rule = false;
  bool has_external_check = false;  // HAProxy crashes if a server with `check` is added.
  bool uses_all_backups = false;    // `option allbackups`
  bool lacks_hold = false;          // Other backends have the rule that lets requests wait, and this one does not.
};
/// By backend, for those of which there is something to say.
using BackendConfigs = std::map<std::string, BackendConfig, std::less<>>;

class BackendOptions {
 public:
  explicit BackendOptions(const Options& options) : options_(options) {}

  /// In force from the next batch on, since the commands under way borrow their options.
  void set_configs(BackendConfigs configs) { next_configs_ = std::move(configs); }
  /// REQUIRES: no command is under way.
  void begin_batch();
  /// REQUIRES: no command is under way.
  void on_settings_changed() { merged_.clear(); }
  /// The configuration of the present process is still being read: what is known may be that of the previous one.
  void set_awaited(bool is_awaited) { is_awaited_ = is_awaited; }
  [[nodiscard]] bool is_awaited() const { return is_awaited_; }

  /// Valid until one of the two above.
  [[nodiscard]] const haproxy::ServerOptions& server_options(std::string_view backend) const;
  /// An empty one if the file says nothing of it.
  [[nodiscard]] const BackendConfig& config(std::string_view backend) const;

 private:
  const Options& options_;
  const BackendConfig none_;
  BackendConfigs configs_;
  std::optional<BackendConfigs> next_configs_;
  bool is_awaited_ = false;
  // Made when they are first needed: a file may have thousands of backends that never get a task.
  mutable std::map<std::string, haproxy::ServerOptions, std::less<>> merged_;
};

}  // namespace shoal::sidecar
