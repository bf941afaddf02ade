#include "doctor/patch_plan.h"

#include <algorithm>
#include <cerrno>
#include <map>
#include <set>
#include <utility>

#include "config/settings_edit.h"
#include "doctor/config_findings.h"
#include "haproxy/advice/added_lines.h"
#include "haproxy/advice/shared_defaults.h"
#include "haproxy/config/config_template.h"
#include "haproxy/versions.h"

namespace shoal::doctor {
namespace {

using haproxy::ConfigAdvice;

// These limits ensure that planning terminates even if fixes keep undoing each other. A round reviews the files and
// applies the suggested fixes, so each fix that builds on another costs a round. An attempt starts over from the
// original files, which is needed whenever a fix turns out not to work.
constexpr int kPatchRoundsMax = 16;
constexpr int kPatchAttemptsMax = 16;

std::string with_written_servers(const std::string& text, const config::Haproxy& settings) {
  const auto parsed = haproxy::ConfigTemplate::parse(text, settings.server_prefix);
  const auto name = haproxy::ServerName::parse(settings.server_prefix + "task");
  if (!parsed.ok() || !name) return text;
  const haproxy::ConfigFile file{"", text};
  const auto config = haproxy::Configuration::read({&file, 1}, {.version = {}, .variables = {}, .is_known = false});
  std::vector<haproxy::FileServer> servers;
  for (const haproxy::ConfigSection& section : config.sections()) {
    const auto backend = haproxy::BackendName::parse(section.name);
    if (section.is_backend() && backend)
      servers.push_back({*backend, *name, Endpoint::parse("127.0.0.1:1").value_or(Endpoint()), 1});
  }
  admin::SidecarSetup setup;
  const haproxy::RenderedConfig rendered = parsed.value().render(std::move(servers), [&](std::string_view backend) {
    return std::string_view(backend_in(setup, settings, backend).server_options);
  });
  const EditedText lines(rendered.text);
  std::string out;
  for (std::size_t i = 0, number = 1; i < rendered.lines.size(); ++i) {
    // Skip the template's `# shoal: servers` marker, so that the generated `server` line takes its line number.
    if (i + 1 < rendered.lines.size() && rendered.lines[i + 1] == rendered.lines[i]) continue;
    out.append(rendered.lines[i] - number, '\n').append(lines.line(i + 1)) += '\n';
    number = rendered.lines[i] + 1;
  }
  return out;
}

/// Returns a key that identifies a finding across rounds of edits. The key omits the line number, which edits change.
std::string identity_of(const ConfigAdvice& advice, std::size_t target) { return std::to_string(target) + advice.seen; }

/// Returns "BACKEND KEY", which identifies a setting. `default_backend` is an alias of `backend`.
std::string setting_name(std::string_view backend, std::string_view key) {
  return std::string(backend).append(" ").append(key == "default_backend" ? "backend" : key);
}

void apply_to(PatchInputs& inputs, const PatchTarget& target, std::vector<haproxy::ConfigEdit> all) {
  std::vector<std::vector<haproxy::ConfigEdit>> edits(target.files.size());
  for (haproxy::ConfigEdit& edit : all) edits[edit.file].push_back(std::move(edit));
  for (std::size_t i = 0; i < edits.size(); ++i)
    haproxy::apply_edits(std::move(edits[i]), inputs.files[target.files[i]].text);
}

/// A PatchAttempt starts from the original files, and applies fixes in rounds until none is left. It records any fix
/// that does not work in `ineffective`, so that the next attempt skips that fix.
class PatchAttempt {
 public:
  PatchAttempt(const PatchInputs& inputs, std::string_view hold_script, std::set<std::string>& ineffective)
      : patch_{inputs, {}, {}, {}}, hold_script_(hold_script), ineffective_(ineffective) {}

  /// Returns nullopt if a fix turns out to be ineffective, or if the rounds do not converge.
  std::optional<Patch> run() {
    const std::size_t known = ineffective_.size();
    for (int round = 0; round < kPatchRoundsMax; ++round) {
      const std::size_t fixed = patch_.fixed.size();
      patch_.left.clear();
      patch_.hints.clear();
      for (std::size_t target = 0; target < patch_.result.targets.size(); ++target) {
        fix_once(target);
        if (ineffective_.size() != known) return std::nullopt;
      }
      if (patch_.fixed.size() == fixed) return std::move(patch_);
    }
    return std::nullopt;
  }

 private:
  void fix_once(std::size_t index) {
    PatchInputs& now = patch_.result;
    const PatchTarget& target = now.targets[index];
    std::vector<haproxy::ConfigEdit> edits;
    std::set<std::string> applied;
    for (ConfigAdvice& advice : now.review(target)) {
      const std::string identity = identity_of(advice, index);
      if (!advice.has_edits() || ineffective_.contains(identity) || !can_change(advice.settings)) {
        (advice.is_hint ? patch_.hints : patch_.left).push_back(std::move(advice));
        continue;
      }
      // We allow a fix to be applied twice. The order of HAProxy's rules matters, so a fixed finding can come back when
      // another fix inserts a rule above the rule that this fix added. If the finding appears a third time, we conclude
      // that its fix does not work.
      if (times_applied_[identity] == 2) ineffective_.insert(identity);
      if (!reserve(advice.settings, identity)) continue;
      applied.insert(identity);
      for (haproxy::ConfigEdit& edit : advice.edits) edits.push_back(std::move(edit));
      if (advice.creates_hold_script) create_hold_script(target.hold_script.path);
      patch_.fixed.push_back(std::move(advice));
    }
    for (const std::string& identity : applied) ++times_applied_[identity];
    apply_to(now, target, std::move(edits));
    if (!settings_.empty()) change_settings();
  }

  [[nodiscard]] bool can_change(const std::vector<haproxy::SettingEdit>& edits) const {
    return std::all_of(edits.begin(), edits.end(), [&](const haproxy::SettingEdit& edit) {
      return patch_.result.settings_file &&
             (edit.key != "socket" || patch_.result.settings.config.haproxy.sockets.size() == 1);
    });
  }

  /// Schedules a fix's edits to shoal's settings for this round. Returns false if another fix already gives one of
  /// these settings a different value. The postponed fix is recomputed in the next round.
  bool reserve(const std::vector<haproxy::SettingEdit>& edits, const std::string& identity) {
    for (const haproxy::SettingEdit& edit : edits) {
      const auto other = settings_.find(setting_name(edit.backend, edit.key));
      if (other != settings_.end() && other->second.edit.value != edit.value) return false;
    }
    for (const haproxy::SettingEdit& edit : edits) {
      Reservation& reservation = settings_[setting_name(edit.backend, edit.key)];
      reservation.edit = edit;
      reservation.findings.push_back(identity);
    }
    return true;
  }

  void create_hold_script(const std::string& path) {
    std::vector<PatchFile>& files = patch_.result.files;
    if (std::any_of(files.begin(), files.end(), [&](const PatchFile& file) { return file.path == path; })) return;
    files.push_back({path, EditedText(hold_script_), true});
  }

  /// Writes this round's edits into the settings file and parses it again. A fix is marked ineffective if its value is
  /// rejected, or is overridden by an environment variable or a flag.
  void change_settings() {
    PatchInputs& now = patch_.result;
    std::vector<haproxy::SettingEdit> edits;
    edits.reserve(settings_.size());
    for (const auto& [name, reservation] : settings_) edits.push_back(reservation.edit);
    config::edit_settings(edits, now.files[now.settings_file.value_or(0)].text);
    now.settings = now.load_settings();
    std::set<std::string> refused;
    for (const config::Problem& error : now.settings.errors) refused.insert(error.key);
    std::map<std::string, Reservation> failed = settings_;
    for (const config::Given& given : now.settings.values) {
      const std::string_view key = given.setting->key;
      const auto found = failed.find(setting_name(given.pool, key.substr(key.rfind('.') + 1)));
      if (!key.starts_with("haproxy.") || found == failed.end() || refused.contains(key_of(*given.setting, given.pool)))
        continue;
      if (given.words == config::Words{found->second.edit.value}) failed.erase(found);
    }
    if (failed.empty() && !refused.empty()) failed = settings_;
    for (const auto& [name, reservation] : failed)
      ineffective_.insert(reservation.findings.begin(), reservation.findings.end());
    settings_.clear();
  }

  struct Reservation {
    haproxy::SettingEdit edit;
    std::vector<std::string> findings;
  };

  Patch patch_;
  std::string_view hold_script_;
  std::set<std::string>& ineffective_;
  std::map<std::string, int> times_applied_;
  std::map<std::string, Reservation> settings_;  // These edits are scheduled for the current round.
};

haproxy::IsAdded added_lines_of(const PatchInputs& inputs, const PatchTarget& target) {
  return [&inputs, &target](const haproxy::ConfigLine& line) {
    const EditedText& text = inputs.files[target.files[line.file]].text;
    return line.number <= text.lines() && text.is_inserted(line.number);
  };
}

/// Returns true if the backends of `target`, the HAProxy being patched, may inherit lines from a named `defaults`
/// section with `from`. Every HAProxy that shares a file with the target must load exactly the same files, so that it
/// finds the section. It must also be version 2.6 or later, to support rules in `defaults`.
bool can_share_defaults(const PatchInputs& inputs, const PatchTarget& target) {
  return std::all_of(inputs.targets.begin(), inputs.targets.end(), [&target](const PatchTarget& other) {
    const bool is_apart = std::find_first_of(other.files.begin(), other.files.end(), target.files.begin(),
                                             target.files.end()) == other.files.end();
    constexpr haproxy::Version kOldest{2, 6};
    const bool is_too_old = haproxy::parse_version(other.environment.version).value_or(kOldest) < kOldest;
    return is_apart || (other.files == target.files && !is_too_old);
  });
}

/// Tidies the patch by moving lines that were added to backends into shared `defaults` sections, and by adding comments
/// that explain the other new lines. The move is abandoned if it changes the problems that are left to the user.
Patch made_readable(Patch patch) {
  Patch shared{patch.result, {}, {}, {}};
  PatchInputs& now = shared.result;
  for (const PatchTarget& target : now.targets) {
    if (!can_share_defaults(now, target)) continue;
    const std::vector<haproxy::ConfigFile> files = now.files_of(target);
    const haproxy::Configuration config = haproxy::Configuration::read(files, target.environment);
    apply_to(now, target, haproxy::move_into_defaults(config, files, added_lines_of(now, target)));
  }
  for (const PatchTarget& target : now.targets) {
    for (ConfigAdvice& advice : now.review(target))
      (advice.is_hint ? shared.hints : shared.left).push_back(std::move(advice));
  }
  const auto is_same = [](const ConfigAdvice& a, const ConfigAdvice& b) { return a.seen == b.seen; };
  if (std::equal(shared.left.begin(), shared.left.end(), patch.left.begin(), patch.left.end(), is_same)) {
    shared.fixed = std::move(patch.fixed);
    patch = std::move(shared);
  }
  PatchInputs& result = patch.result;
  for (const PatchTarget& target : result.targets) {
    apply_to(result, target,
             haproxy::explain_added_lines(result.configuration_of(target), added_lines_of(result, target)));
  }
  return patch;
}

}  // namespace

config::Loaded PatchInputs::load_settings() const {
  config::Sources sources;
  if (settings_file) {
    sources.file_name = files[*settings_file].path;
    sources.file_text = files[*settings_file].text.text();
  }
  sources.environment = variables;
  sources.flags = flags;
  sources.role = config::Role::kSidecar;
  sources.hostname = "doctor";
  sources.random_hex = "00000";
  return config::load(sources);
}

std::vector<haproxy::ConfigFile> PatchInputs::files_of(const PatchTarget& target) const {
  std::vector<haproxy::ConfigFile> out;
  for (const std::size_t index : target.files) {
    out.push_back({files[index].path, files[index].text.text()});
    if (files[index].is_template) out.back().text = with_written_servers(out.back().text, settings.config.haproxy);
  }
  return out;
}

haproxy::Configuration PatchInputs::configuration_of(const PatchTarget& target) const {
  return haproxy::Configuration::read(files_of(target), target.environment);
}

std::vector<ConfigAdvice> PatchInputs::review(const PatchTarget& target) const {
  const config::Haproxy& own = settings.config.haproxy;
  admin::SidecarSetup setup = setup_of(own, target.socket < own.sockets.size() ? own.sockets[target.socket].text : "");
  for (const std::string& name : target.to_fill) backend_in(setup, own, name);
  for (const admin::BackendSetup& used : target.in_use) {
    admin::BackendSetup& backend = backend_in(setup, own, used.name);
    backend.tasks = used.tasks;
    backend.weight_min = used.weight_min;
    backend.weight_max = used.weight_max;
  }
  const haproxy::Configuration config = configuration_of(target);
  haproxy::SidecarUse use = use_of(config, setup, target.environment.version);
  for (haproxy::BackendUse& backend : use.backends) {
    backend.replaces_servers = std::binary_search(target.to_fill.begin(), target.to_fill.end(), backend.name);
    backend.may_use_slots = config::method_of(own, backend.name) != config::Method::kDynamic;
  }
  target.hold_script.tell(use);
  use.wants_hints = true;
  use.new_cookie_key = new_cookie_key;
  use.has_lua = target.has_lua;
  use.reads_config = !target.is_hidden_from_sidecar;
  use.socket = setup.socket;
  for (const config::Given& given : settings.values) {
    use.is_socket_given |=
        given.setting->key == "haproxy.socket" && given.origin.kind != config::Origin::Kind::kDefault;
  }
  if (!own.is_backend_given && target.only_backend != own.backend) use.default_backend = target.only_backend;
  return haproxy::advise_on_config(config, use);
}

Result<Patch> plan_patch(const PatchInputs& inputs, std::string_view hold_script) {
  std::set<std::string> ineffective;
  for (int attempt = 0; attempt < kPatchAttemptsMax; ++attempt) {
    if (std::optional<Patch> patch = PatchAttempt(inputs, hold_script, ineffective).run())
      return patch->fixed.empty() ? std::move(*patch) : made_readable(std::move(*patch));
  }
  return Error{EINVAL, "the fixes get in each other's way; `shoal doctor` without --diff describes them"};
}

}  // namespace shoal::doctor
