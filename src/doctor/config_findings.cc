#include "doctor/config_findings.h"

#include <algorithm>
#include <utility>

#include "config/server_options.h"
#include "haproxy/config/backend_settings.h"
#include "haproxy/server_options.h"
#include "haproxy/versions.h"

namespace shoal::doctor {
namespace {

using admin::Finding;

constexpr std::size_t kMaxFindings = 200;
constexpr const char* kNameTheFiles =
    "list HAProxy's files in haproxy.config_paths, by paths that the sidecar can read (in a container, mount them)";

admin::Severity finding_severity(haproxy::Severity severity) {
  if (severity == haproxy::Severity::kError) return admin::kError;
  return severity == haproxy::Severity::kWarning ? admin::kWarning : admin::kInfo;
}

/// Returns the findings in order of severity, so that the kMaxFindings limit drops warnings before errors.
std::vector<Finding> advise(const haproxy::Configuration& config, const admin::SidecarSetup& setup,
                            const ConfigContext& context) {
  const std::string& version = context.version;
  haproxy::SidecarUse use = use_of(config, setup, version);
  use.reads_config = !context.is_hidden_from_sidecar;
  context.hold_script.tell(use);
  const std::vector<haproxy::ConfigAdvice> all = haproxy::advise_on_config(config, use);
  std::vector<Finding> out;
  bool can_crash = false;
  for (const auto severity : {haproxy::Severity::kError, haproxy::Severity::kWarning, haproxy::Severity::kInfo}) {
    for (const haproxy::ConfigAdvice& advice : all) {
      if (advice.severity != severity || out.size() == kMaxFindings) continue;
      out.push_back(finding_of(advice));
      can_crash = can_crash || advice.can_crash_haproxy;
    }
  }
  if (all.size() > kMaxFindings) {
    out.push_back({setup.socket, std::to_string(all.size() - kMaxFindings) + " more findings are not listed", "",
                   "correct the listed ones first", admin::kInfo});
  }
  if (const std::string_view fault = haproxy::traits_of(version).fault;
      can_crash && !fault.empty() && !version.empty()) {
    out.push_back({"HAProxy " + version, std::string(fault), "HAProxy itself can crash", ""});
  }
  add_unresolved(config, out);
  return out;
}

void add_doubts(const ConfigContext& context, const admin::SidecarSetup& setup, std::vector<Finding>& out) {
  if (!context.problem.empty()) {
    out.push_back({setup.socket, context.problem, "HAProxy's own " + context.files + " is checked instead",
                   "correct the setting, or leave it out"});
  }
  if (context.is_guess) {
    out.push_back({context.files, "HAProxy's process cannot be seen from here, so its own copy is not checked",
                   "the file of that name here is checked instead: it has the same backends, but may differ otherwise",
                   kNameTheFiles, admin::kInfo});
  }
}

}  // namespace

haproxy::SidecarUse use_of(const haproxy::Configuration& config, const admin::SidecarSetup& setup,
                           const std::string& version) {
  haproxy::SidecarUse use;
  use.version = version;
  use.server_prefix = setup.server_prefix;
  use.check_first = setup.check_first;
  use.inherits_default_server = setup.inherits_default_server;
  use.writes_file = setup.writes_file;
  use.reloads_for_changes = setup.reloads_for_changes;
  use.adopt = setup.adopt;
  use.objection_to = [](std::string_view option) {
    std::string clean;
    return config::check_server_options(option, clean);
  };
  for (const admin::BackendSetup& row : setup.backends) {
    use.backends.push_back({row.name, row.server_options, row.uses_slots, row.tasks, row.weight_min, row.weight_max,
                            row.options_are_built_in, row.has_restarted_task});
    const haproxy::ConfigSection* const section = setup.inherits_default_server ? config.backend(row.name) : nullptr;
    if (section == nullptr) continue;
    const auto own = haproxy::ServerOptions::parse(row.server_options, row.options_are_built_in);
    if (own.ok())
      use.backends.back().server_options = own.value().inheriting(default_server_of(config, *section)).line_text();
  }
  return use;
}

Finding finding_of(const haproxy::ConfigAdvice& advice) {
  Finding out{advice.location, advice.seen, std::string(advice.matters), advice.fix, finding_severity(advice.severity),
              advice.backend};
  out.intended = advice.is_hint;
  return out;
}

void add_unresolved(const haproxy::Configuration& config, std::vector<Finding>& out) {
  if (!config.unresolved().empty()) {
    std::string lines;
    for (const std::string& location : config.unresolved()) lines.append(lines.empty() ? "" : ", ").append(location);
    out.push_back({config.unresolved().front(), "a condition or variable cannot be resolved from here: " + lines,
                   "lines that depend on it may be checked incorrectly, or not at all", "", admin::kInfo});
  }
}

admin::SidecarSetup setup_of(const config::Haproxy& settings, const std::string& socket) {
  admin::SidecarSetup out;
  out.socket = socket;
  out.server_prefix = settings.server_prefix;
  out.check_first = settings.verify == config::Verify::kCheck;
  out.inherits_default_server = settings.inherit_default_server;
  out.writes_file = !settings.config_file.empty();
  out.reloads_for_changes = settings.mode != config::Mode::kRuntime;
  out.adopt = settings.adopt;
  out.has_config_paths = !settings.config_paths.empty();
  const std::vector<std::string>& allowed = settings.backends;
  if (allowed.empty()) backend_in(out, settings, settings.backend);
  for (const std::string& name : allowed) backend_in(out, settings, name);
  for (const auto& [name, own] : settings.by_backend) {
    if (own.server_options || own.method || own.members) backend_in(out, settings, name);
  }
  return out;
}

admin::BackendSetup& backend_in(admin::SidecarSetup& setup, const config::Haproxy& settings, std::string_view name) {
  const auto at = std::partition_point(setup.backends.begin(), setup.backends.end(),
                                       [name](const admin::BackendSetup& row) { return row.name < name; });
  if (at != setup.backends.end() && at->name == name) return *at;
  admin::BackendSetup row{std::string(name), settings.server_options,
                          config::method_of(settings, name) == config::Method::kSlots};
  row.options_are_built_in = config::are_built_in(settings.server_options);
  if (const auto* own = config::own_setting(settings, name, &config::BackendSettings::server_options)) {
    row.server_options = *own;
    row.options_are_built_in = false;
  }
  return *setup.backends.insert(at, std::move(row));
}

void count_task(admin::BackendSetup& backend, std::uint16_t weight) {
  backend.weight_min = backend.tasks++ == 0 ? weight : std::min(backend.weight_min, weight);
  backend.weight_max = std::max(backend.weight_max, weight);
}

std::vector<Finding> review_unread_config(const std::string& problem, const admin::SidecarSetup& setup) {
  std::vector<Finding> out;
  if (problem.empty()) return out;
  out.push_back({setup.socket, "HAProxy's configuration is not checked: " + problem,
                 "mistakes in retries, the hold, checks and `default-server` go unnoticed", kNameTheFiles,
                 admin::kInfo});
  out.back().setup = setup;
  // Without the files, there is no `default-server` line to inherit.
  out.back().setup->inherits_default_server = false;
  if (setup.inherits_default_server) {
    out.push_back({"haproxy.inherit_default_server", "it has no effect: the sidecar cannot read HAProxy's files",
                   "servers are added without the options of `default-server`, such as `ssl`", kNameTheFiles,
                   admin::kError});
  }
  return out;
}

std::vector<Finding> review_loaded_config(const haproxy::Configuration& config, const ConfigContext& context,
                                          const admin::SidecarSetup& setup) {
  std::vector<Finding> out = advise(config, setup, context);
  add_doubts(context, setup, out);
  if (!context.edited_file.empty()) {
    out.push_back({context.edited_file,
                   "it was changed after HAProxy started, so the running configuration is not checked",
                   "the findings are about the file as it is now", "reload HAProxy", admin::kInfo});
  }
  return out;
}

std::vector<Finding> review_edited_config(const haproxy::Configuration& edited, const std::string& edited_files,
                                          const ConfigContext& context, const admin::SidecarSetup& setup,
                                          std::vector<admin::Finding> loaded) {
  std::vector<Finding> out = advise(edited, setup, context);
  add_doubts(context, setup, out);
  for (Finding& finding : loaded) {
    const auto is_same = [&](const Finding& other) { return other.seen == finding.seen; };
    if (finding.severity != admin::kError || std::any_of(out.begin(), out.end(), is_same)) continue;
    finding.fix = "reload HAProxy: the file has been corrected";
    if (context.edited_file.empty()) out.push_back(std::move(finding));
  }
  out.push_back({edited_files, "it has been changed, and HAProxy still runs the previous version",
                 "the findings are about the file as it is now", "reload HAProxy"});
  return out;
}

void add_new_findings(const std::vector<Finding>& findings, std::vector<Finding>& out) {
  for (const Finding& finding : findings) {
    if (!admin::has_finding(out, finding)) out.push_back(finding);
  }
}

}  // namespace shoal::doctor
