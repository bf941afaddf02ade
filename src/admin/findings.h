// Defines findings, the current or latent problems that `shoal doctor` reports.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "admin/states.h"

namespace shoal::admin {

inline constexpr Severity kError = Severity::kError;
inline constexpr Severity kWarning = Severity::kWarning;
inline constexpr Severity kInfo = Severity::kInfo;

/// BackendSetup describes a backend that has tasks or is named in the sidecar's settings.
struct BackendSetup {
  std::string name;
  std::string server_options;  // These options for HAProxy's `server` lines come from shoal's settings.
  bool uses_slots = false;
  std::uint32_t tasks = 0;
  std::uint16_t weight_min = 0;
  std::uint16_t weight_max = 0;
  bool options_are_built_in = true;
  bool has_restarted_task = false;
  friend bool operator==(const BackendSetup&, const BackendSetup&) = default;
};

/// SidecarSetup describes how a sidecar uses one HAProxy. The checks of HAProxy's configuration need these facts.
struct SidecarSetup {
  std::string socket;
  std::string server_prefix;
  bool check_first = false;
  bool inherits_default_server = false;
  bool writes_file = false;
  bool reloads_for_changes = false;
  bool has_config_paths = false;
  std::vector<std::string> adopt;
  std::vector<BackendSetup> backends;
  friend bool operator==(const SidecarSetup&, const SidecarSetup&) = default;
};

/// Absence describes a finding that a sidecar knows no task, or that a task sees no sidecar. Neither can tell
/// whether its missing peer is running, but `shoal doctor` sees the whole host.
struct Absence {
  bool lacks_task = false;
  std::string fix_if_running;  // This is the advice for the case that the missing peer is already running.
};

/// The texts of a Finding are shown to the operator. Each is at most one sentence, without a final full stop.
struct Finding {
  std::string about;    // This names the affected node, file or setting.
  std::string seen;     // This describes the problem, and may include the fix.
  std::string matters;  // This describes the impact.
  std::string fix;      // This is empty if `seen` already includes the fix.
  OpenEnum<Severity> severity = kWarning;
  std::string backend{};
  // `node` names the member that reported the finding. It is empty if `shoal doctor` found the problem itself.
  std::string node{};
  /// A sidecar that cannot read HAProxy's configuration sets `setup`, so that `shoal doctor`, which may have more
  /// permissions, can run the checks instead.
  std::optional<SidecarSetup> setup{};
  bool intended = false;  // True if an operator requested this state, for example with a drain or a stop.
  std::optional<Absence> absence{};
  /// This is set if every member reports this same finding, so that `shoal doctor` shows it only once.
  std::optional<bool> is_of_cluster{};
  std::optional<std::int64_t> since_ms{};  // This is the age of the problem, if that is known.
  /// If this is true, the part of `seen` after the first colon may quote configuration lines, which can contain
  /// passwords. This field and the following ones are not serialized.
  bool quotes_lines = false;
  bool is_about_phrase = false;   // `about` is a phrase such as "the sidecar NAME", which may be reworded.
  bool names_gossip_key = false;  // A seed cannot be joined, and `fix` points to the setting gossip.key.
};

template <typename V>
void visit(V& v, BackendSetup& x) {
  v("name", x.name);
  v("server_options", x.server_options);
  v("uses_slots", x.uses_slots);
  v("tasks", x.tasks);
  v("weight_min", x.weight_min);
  v("weight_max", x.weight_max);
  v("options_are_built_in", x.options_are_built_in);
  v("has_restarted_task", x.has_restarted_task);
}

template <typename V>
void visit(V& v, SidecarSetup& x) {
  v("socket", x.socket);
  v("server_prefix", x.server_prefix);
  v("check_first", x.check_first);
  v("inherits_default_server", x.inherits_default_server);
  v("writes_file", x.writes_file);
  v("reloads_for_changes", x.reloads_for_changes);
  v("has_config_paths", x.has_config_paths);
  v("adopt", x.adopt);
  v("backends", x.backends);
}

template <typename V>
void visit(V& v, Absence& x) {
  v("lacks_task", x.lacks_task);
  v("fix_if_running", x.fix_if_running);
}

template <typename V>
void visit(V& v, Finding& x) {
  v("about", x.about);
  v("seen", x.seen);
  v("matters", x.matters);
  v("fix", x.fix);
  v("node", x.node);
  v("severity", x.severity);
  v("backend", x.backend);
  v("setup", x.setup);
  v("intended", x.intended);
  v("absence", x.absence);
  v("is_of_cluster", x.is_of_cluster);
  v("since_ms", x.since_ms);
}

/// Returns an informational finding about a state that an operator requested. It does not count as a fault.
[[nodiscard]] Finding intended_finding(std::string about, std::string seen, std::string matters);

/// Sets the finding's `absence`, and a fix that begins with `start`, the way to start the missing peer.
void set_absence(Finding& finding, const std::string& start, Absence absence);

/// Returns true if `findings` has an entry with the same `about`, `seen` and `backend` as `finding`.
[[nodiscard]] bool has_finding(const std::vector<Finding>& findings, const Finding& finding);

[[nodiscard]] std::string to_json(const std::vector<Finding>& findings);
/// Returns false if `text` cannot be parsed, in which case `out` is unspecified.
[[nodiscard]] bool from_json(std::string_view text, std::vector<Finding>& out);

}  // namespace shoal::admin
