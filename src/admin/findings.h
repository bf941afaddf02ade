// What `shoal doctor` finds: something that is wrong now, or will be when it is needed.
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

/// A backend that has tasks, or that the settings name.
struct BackendSetup {
  std::string name;
  std::string server_options;  // Of the settings.
  bool uses_slots = false;
  std::uint32_t tasks = 0;
  std::uint16_t weight_min = 0;
  std::uint16_t weight_max = 0;
  bool options_are_built_in = true;
  bool has_restarted_task = false;
  friend bool operator==(const BackendSetup&, const BackendSetup&) = default;
};

/// How a sidecar uses one HAProxy: what the findings about its configuration depend on.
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

/// For people: each text is a sentence or less, without its full stop.
struct Finding {
  std::string about;                       // The node, file or setting.
  std::string seen;                        // What was found; may say what to do as well.
  std::string matters;                     // What follows from it.
  std::string fix;                         // Empty where `seen` says it.
  OpenEnum<Severity> severity = kWarning;  // Also where an older shoal names none.
  std::string backend{};
  std::string node{};  // The shoal that says it; empty: `shoal doctor` has found it by itself.
  /// Where a sidecar cannot read HAProxy's configuration: for `shoal doctor`, which may have more rights.
  std::optional<SidecarSetup> setup{};
  bool intended = false;  // An operator has asked for it: a drain, a stop.
  /// After its first colon, `seen` may quote whole lines of the configuration. The JSON does not have this field.
  bool quotes_lines = false;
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
}

/// A state that an operator has asked for: shown, and no fault.
[[nodiscard]] Finding intended_finding(std::string about, std::string seen, std::string matters);

/// One that says the same about the same.
[[nodiscard]] bool has_finding(const std::vector<Finding>& findings, const Finding& finding);

[[nodiscard]] std::string to_json(const std::vector<Finding>& findings);
/// False when the text is no such list; then `out` may hold anything.
[[nodiscard]] bool from_json(std::string_view text, std::vector<Finding>& out);

}  // namespace shoal::admin
