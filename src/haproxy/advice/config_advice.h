// Checks haproxy.cfg and returns findings with suggested fixes. The findings cover settings that are missing for
// servers added and removed at run time, and cases where such a server behaves differently from a static `server` line.
// The checks do no I/O, and take time and memory linear in the size of the configuration.
//
// The "hold script" is hold.lua, which shoal ships to make requests wait briefly while a backend has no servers.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include "haproxy/config/config_edit.h"
#include "haproxy/config/config_reader.h"

namespace shoal::haproxy {

enum class Severity : std::uint8_t { kInfo, kWarning, kError };

struct ConfigAdvice {
  Severity severity = Severity::kWarning;
  std::string location;  // The format is FILE:LINE.
  std::string backend;   // This is empty if the finding is not about a single backend.
  std::string seen;
  std::string_view matters;
  std::string fix;   // Describes the edits in prose, followed by `note`.
  std::string note;  // Explains what the operator must decide, or should know about the edits.
  // True if the problem can trigger a crash bug in some HAProxy releases. `shoal doctor` adds a finding about the bug
  // if the release in use has it (Traits::fault).
  bool can_crash_haproxy = false;
  std::vector<ConfigEdit> edits;
  std::vector<SettingEdit> settings;
  bool creates_hold_script = false;
  // True if the file may be correct as it is. Such a finding does not affect the exit code of `shoal doctor`.
  bool is_hint = false;

  [[nodiscard]] bool has_edits() const { return !edits.empty() || !settings.empty() || creates_hold_script; }
};

/// BackendUse describes a backend that has tasks (instances of the user's service) or is named in shoal's settings.
struct BackendUse {
  std::string name;
  // Holds the effective options of added servers, including those inherited from `default-server`.
  std::string server_options;
  bool uses_slots = false;
  std::uint32_t tasks = 0;
  std::uint16_t weight_min = 0;  // `weight_min` and `weight_max` give the range of the tasks' weights.
  std::uint16_t weight_max = 0;
  // True if the setting server_options has shoal's default value. The operator did not choose these options, so a fix
  // may change them to match haproxy.cfg.
  bool options_are_built_in = true;
  // True if a restarted task was added while its previous server still existed at the same address.
  bool has_restarted_task = false;
  // True if the backend has no tasks yet, and tasks are meant to replace its `server` lines.
  bool replaces_servers = false;
  // True if shoal may assign tasks to `server-template` servers ("slots"). The setting `method = "dynamic"` forbids
  // that.
  bool may_use_slots = true;
};

struct SidecarUse {
  std::string version;  // This is HAProxy's version, or empty if it is unknown.
  std::string server_prefix = "shoal-";
  // True if a new server must pass HAProxy's health check before it gets requests (haproxy.verify is "check").
  bool check_first = false;
  bool inherits_default_server = false;
  bool writes_file = false;
  // True if servers change only through reloads (haproxy.mode is "reload" or "render").
  bool reloads_for_changes = false;
  std::vector<std::string> adopt;
  std::vector<BackendUse> backends;
  bool reads_config = true;  // False if only `shoal doctor` can read haproxy.cfg, and the sidecar cannot.
  bool wants_hints = false;  // Only `shoal doctor FILE` and `--diff` ask for findings with `is_hint`.
  bool has_lua = true;
  std::string new_cookie_key = "SECRET";  // A patch has a random key here, and a finding only this placeholder.
  // This is the path where the hold script is installed, or where a fix will create it.
  std::string hold_script = "/usr/share/shoal/hold.lua";
  bool has_hold_script = true;
  bool is_hold_script_outdated = false;  // True if the loaded hold.lua is from an earlier release.
  // This is the runtime API socket (haproxy.socket), or empty to skip the check that haproxy.cfg declares that socket.
  std::string socket;
  bool is_socket_given = false;  // True if haproxy.socket is not the default.
  // This is the backend to recommend for the setting haproxy.default_backend, or empty if no change is needed.
  std::string default_backend;
  /// Returns why shoal's settings would reject a server option (keyword and value), or an empty string if it is
  /// allowed.
  std::string (*objection_to)(std::string_view option) = [](std::string_view) { return std::string(); };
};

/// Returns the line that loads hold.lua, or null.
[[nodiscard]] const ConfigLine* hold_script_line(const Configuration& config);

/// CandidateBackend describes a backend that shoal could add tasks to.
struct CandidateBackend {
  std::string name;
  bool has_servers = false;  // True if the backend has static servers with network addresses.
  // True if the backend has no static servers but evidently expects servers, because it has a `server-template`, calls
  // the hold script, or configures balancing or health checks.
  bool is_prepared = false;
  bool gets_requests = true;
};
[[nodiscard]] std::vector<CandidateBackend> candidate_backends(const Configuration& config, const SidecarUse& sidecar);

/// Returns all findings. Entries of `sidecar.backends` that are not in `config` are skipped.
[[nodiscard]] std::vector<ConfigAdvice> advise_on_config(const Configuration& config, const SidecarUse& sidecar);

}  // namespace shoal::haproxy
