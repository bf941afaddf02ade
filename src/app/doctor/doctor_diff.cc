#include "app/doctor/doctor_diff.h"

#include <algorithm>
#include <array>
#include <map>
#include <set>
#include <string>
#include <utility>

#include "app/common/process.h"
#include "app/doctor/patch_check.h"
#include "app/doctor/patch_inputs.h"
#include "config/text.h"
#include "doctor/config_findings.h"
#include "reactor/fs/directory.h"

namespace shoal::app {
namespace {

/// Identifies lines to keep out of a patch's context, because patches end up in code reviews and logs.
bool may_hold_a_secret(std::string_view line) {
  const std::string text = lowered(line);
  for (const char* word : {"key", "passw", "secret", "token", "auth", "setenv", "=\"", "='"}) {
    if (text.find(word) != std::string::npos) return true;
  }
  // A line that starts with a quote may be an entry in a list of gossip keys.
  return trimmed(text).starts_with('"');
}

std::string name_for_patch(const std::string& name) {
  if (config::has_control_bytes(name) || name.starts_with('"')) return config::in_quotes(name);
  return name.find(' ') == std::string::npos ? name : name + '\t';
}

std::string hunks_of(const doctor::PatchFile& file) {
  if (!file.is_new) return file.text.hunks(may_hold_a_secret);
  EditedText whole;
  for (std::size_t number = 1; number <= file.text.lines(); ++number) whole.insert_after(0, file.text.line(number));
  whole.commit();
  return whole.hunks(may_hold_a_secret);
}

/// Returns a unified diff. The `patch` program accepts only paths below its working directory. The diff therefore uses
/// relative paths if all files are below our working directory, and otherwise absolute paths, for `patch -d /`.
std::string diff_of(const doctor::PatchInputs& patched, std::vector<std::string>& notes) {
  std::vector<const doctor::PatchFile*> changed;
  std::string here = reactor::real_path(".") + "/";
  bool changes_settings = false;
  bool changes_template = false;
  for (std::size_t i = 0; i < patched.files.size(); ++i) {
    const doctor::PatchFile& file = patched.files[i];
    const bool is_settings = patched.settings_file == i;
    if ((is_settings || !file.is_new) && file.text.hunks(may_hold_a_secret).empty()) continue;
    changed.push_back(&file);
    changes_settings |= is_settings;
    changes_template |= file.is_template;
    if (!file.path.starts_with(here)) here.clear();
    if (file.is_new) {
      notes.push_back(file.path + (is_settings
                                       ? " is new: start the sidecar with it (-c) and --local, --join or etcd.endpoints"
                                       : " is new: if HAProxy sees it at another path, correct `lua-load`"));
    }
  }
  std::string out;
  for (const doctor::PatchFile* file : changed) {
    const std::string name = name_for_patch(file->path.substr(here.size()));
    out.append("--- ")
        .append(file->is_new ? "/dev/null" : name)
        .append("\n+++ ")
        .append(name)
        .append("\n")
        .append(hunks_of(*file));
  }
  if (out.empty()) return out;
  notes.push_back(std::string("apply it with `patch -p0") + (here.empty() ? " -d /`" : "`") +
                  (changes_settings ? ", restart the sidecar" : "") + " and reload HAProxy" +
                  (changes_template ? " once the sidecar has written its file" : ""));
  return out;
}

/// Groups findings that have the same explanation, so that the explanation is printed only once.
class GroupedNotes {
 public:
  void add(std::string heading, const std::string& explanation) {
    if (!said_.insert(heading + explanation).second) return;
    const auto [entry, is_new] = places_.try_emplace(explanation, groups_.size());
    if (is_new) groups_.push_back({{}, explanation});
    groups_[entry->second].headings.push_back(std::move(heading));
  }

  void append_to(std::vector<std::string>& notes) const {
    for (const Group& group : groups_) {
      notes.insert(notes.end(), group.headings.begin(), group.headings.end());
      notes.back() += group.explanation;
    }
  }

 private:
  struct Group {
    std::vector<std::string> headings;
    std::string explanation;
  };

  std::vector<Group> groups_;
  std::map<std::string, std::size_t> places_;
  std::set<std::string> said_;
};

/// Returns the configuration's lines without comments. Skips the internal section `shoal-next`, through which an old
/// HAProxy process forwards requests to the new process after a reload.
std::string lines_for_clients(const doctor::PatchInputs& inputs) {
  std::string lines;
  for (const doctor::PatchTarget& target : inputs.targets) {
    const haproxy::Configuration config = inputs.configuration_of(target);
    for (const haproxy::ConfigSection& section : config.sections()) {
      if (section.name == "shoal-next") continue;
      for (const haproxy::ConfigLine& line : section.lines) lines.append(line.text()) += '\n';
    }
  }
  return lines;
}

/// Adds notes on three changes that HAProxy's clients will notice, if the patch makes them.
void add_changed_behaviour(const doctor::PatchInputs& before, const doctor::PatchInputs& after,
                           std::vector<std::string>& notes) {
  constexpr std::array<std::pair<std::string_view, const char*>, 3> kChanges = {{
      {"lua.shoal_hold", "a request for a backend without servers now waits for up to 5 s, also before its own rules"},
      {"lua.shoal_last_try",
       "an idempotent request is now repeated once if its worker dies; if that fails too, it gets a 502 without your "
       "`errorfile`"},
      {"option idle-close-on-response",
       "an idle keep-alive client now stays with the old process after a reload or a soft stop, and its next request "
       "follows the old configuration"},
  }};
  const std::string old_lines = lines_for_clients(before);
  const std::string new_lines = lines_for_clients(after);
  for (const auto& [words, change] : kChanges) {
    if (old_lines.find(words) == std::string::npos && new_lines.find(words) != std::string::npos)
      notes.emplace_back(change);
  }
}

/// Adds notes on what the patch does and does not fix. Returns true if any problem must be fixed by hand.
bool add_choices(const doctor::Patch& patch, std::vector<std::string>& notes) {
  GroupedNotes grouped;
  std::set<std::string> choices;
  for (const haproxy::ConfigAdvice& advice : patch.left) choices.insert(advice.backend + advice.note);
  for (const haproxy::ConfigAdvice& advice : patch.fixed) {
    if (!advice.note.empty() && !choices.contains(advice.backend + advice.note))
      grouped.add("fixed: " + advice.seen, "\n  note    " + advice.note);
  }
  for (const haproxy::ConfigAdvice& advice : patch.left) {
    const admin::Finding finding = doctor::finding_of(advice);
    grouped.add("by hand: " + finding.about + ": " + finding.seen + " [" + std::string(finding.severity.text()) + "]",
                "\n  impact  " + finding.matters + (finding.fix.empty() ? "" : "\n  fix     " + finding.fix));
  }
  for (const haproxy::ConfigAdvice& hint : patch.hints)
    grouped.add("hint: " + hint.seen, "\n  impact  " + std::string(hint.matters) + "\n  fix     " + hint.fix);
  std::vector<admin::Finding> unresolved;
  for (const doctor::PatchTarget& target : patch.result.targets)
    doctor::add_unresolved(patch.result.configuration_of(target), unresolved);
  for (const admin::Finding& finding : unresolved) grouped.add(finding.seen, "\n  impact  " + finding.matters);
  grouped.append_to(notes);
  return !patch.left.empty();
}

}  // namespace

cli::Outcome run_doctor_diff(const DoctorOptions& command, Client& client) {
  cli::Outcome out;
  const HaproxyProgram program = HaproxyProgram::find(client.loaded.config.haproxy);
  const Result<doctor::PatchInputs> inputs = gather_patch_inputs(command, client, program, out.errors);
  if (!inputs.ok()) return cli::failed(inputs.error());
  const Result<doctor::Patch> patch = doctor::plan_patch(inputs.value(), hold_script_text());
  if (!patch.ok()) return cli::failed(kExitUnavailable, patch.error().message);
  const bool has_choices = add_choices(patch.value(), out.errors);
  for (const doctor::PatchTarget& target : inputs.value().targets) {
    if (patch.value().fixed.empty() || accepts_patch(program, inputs.value(), patch.value().result, target, out.errors))
      continue;
    out.errors.emplace_back(
        "no patch is printed, because HAProxy refuses the result; `shoal doctor` without --diff describes the fixes");
    out.exit_code = kExitUnavailable;
    return out;
  }
  add_changed_behaviour(inputs.value(), patch.value().result, out.errors);
  out.out = diff_of(patch.value().result, out.errors);
  out.exit_code = out.out.empty() && !has_choices ? 0 : cli::kExitFailed;
  std::set<std::string> said;  // Remove duplicate notes, which occur when several HAProxies load the same file.
  std::erase_if(out.errors, [&](const std::string& note) { return !said.insert(note).second; });
  return out;
}

void check_named_files(const DoctorOptions& command, Client& client, std::vector<admin::Finding>& out) {
  std::vector<std::string> notes;
  const Result<doctor::PatchInputs> inputs =
      gather_patch_inputs(command, client, HaproxyProgram::find(client.loaded.config.haproxy), notes);
  if (!inputs.ok())
    return out.push_back({command.paths.front(), inputs.error().message, "it was not checked", "", admin::kError});
  const doctor::PatchTarget& target = inputs.value().targets.front();
  for (const haproxy::ConfigAdvice& advice : inputs.value().review(target)) out.push_back(doctor::finding_of(advice));
  doctor::add_unresolved(inputs.value().configuration_of(target), out);
  for (const std::string& note : notes) out.push_back(admin::intended_finding(command.paths.front(), note, ""));
}

}  // namespace shoal::app
