#include "app/doctor/patch_check.h"

#include <algorithm>
#include <utility>

#include "app/haproxy/memory_files.h"
#include "haproxy/config/config_check.h"
#include "haproxy/config/config_source.h"
#include "haproxy/versions.h"
#include "haproxy/words.h"

namespace shoal::app {
namespace {

/// Returns the edits that keep a file's paths valid when HAProxy reads an in-memory copy of it: `lua-load` must name
/// the script's in-memory copy, and `default-path` must name the real directory.
std::vector<haproxy::ConfigEdit> edits_for_check(const haproxy::Configuration& config,
                                                 const doctor::PatchInputs& inputs, std::uint32_t file,
                                                 const std::string& path, MemoryFiles& memory) {
  std::vector<haproxy::ConfigEdit> edits;
  const auto rewrite = [&](const haproxy::ConfigLine& line, std::string text) {
    edits.push_back({haproxy::ConfigEdit::Kind::kRewrite, file, line.number, std::move(text)});
  };
  const haproxy::ConfigLine* const script = haproxy::hold_script_line(config);
  for (const doctor::PatchFile& created : inputs.files) {
    if (script == nullptr || script->file != file || created.path != script->word(1)) continue;
    rewrite(*script, script->words[0] + ' ' + memory.add(created.path, created.text.text()));
  }
  const haproxy::ConfigLine* const origin = config.find_global("default-path");
  if (origin != nullptr && origin->file == file && haproxy::is_one_of(origin->word(1), "config parent")) {
    rewrite(*origin,
            "default-path origin '" + path.substr(0, path.rfind('/')) + (origin->word(1) == "config" ? "/'" : "/..'"));
  }
  return edits;
}

struct CheckResult {
  bool has_passed = false;
  std::vector<std::string> messages;
};

CheckResult check_with(const std::string& program, const doctor::PatchInputs& inputs,
                       const doctor::PatchTarget& target) {
  const std::vector<haproxy::ConfigFile> files = inputs.files_of(target);
  const haproxy::Configuration config = haproxy::Configuration::read(files, target.environment);
  MemoryFiles memory;
  haproxy::ConfigCheck check{.program = program,
                             .directory = target.directory,
                             .variables = haproxy::variables_for_check(files, target.environment.variables),
                             .ignores_unresolved_names = true};
  for (std::uint32_t i = 0; i < files.size(); ++i) {
    EditedText text(files[i].text);
    haproxy::apply_edits(edits_for_check(config, inputs, i, files[i].name, memory), text);
    check.files.push_back(memory.add(files[i].name, text.text()));
  }
  const reactor::ProcessResult answer = run_config_check(check);
  CheckResult out{answer.succeeded(), haproxy::warnings_and_alerts(memory.with_real_names(answer.output))};
  if (!out.has_passed)
    out.messages.push_back(answer.timed_out ? "[ALERT] it timed out"
                                            : "[ALERT] exit status " + std::to_string(answer.status));
  return out;
}

}  // namespace

bool accepts_patch(const HaproxyProgram& program, const doctor::PatchInputs& before, const doctor::PatchInputs& after,
                   const doctor::PatchTarget& target, std::vector<std::string>& notes) {
  const std::string& path = program.path;
  const std::string& version = program.version;
  const auto unchecked = [&](const std::string& why) {
    notes.push_back("the result is not checked, so run `haproxy -c` before you reload: " + why);
    return true;
  };
  if (path.empty()) return unchecked("there is no haproxy in PATH");
  if (haproxy::parse_version(version) != haproxy::parse_version(target.environment.version)) {
    return unchecked("HAProxy " + target.environment.version + " runs, and the program here is " + version);
  }
  if (!target.is_trusted) return unchecked("the files are another user's, and the check would run their Lua");
  const CheckResult patched = check_with(path, after, target);
  const CheckResult original = patched.messages.empty() ? CheckResult() : check_with(path, before, target);
  for (const std::string& message : haproxy::new_messages(original.messages, patched.messages)) {
    notes.push_back("with the patch HAProxy says: " + message);
  }
  if (patched.has_passed) notes.push_back("`haproxy -c` of " + version + " accepts the result");
  if (patched.has_passed || original.has_passed) return patched.has_passed;
  const auto alert = std::find_if(original.messages.begin(), original.messages.end(),
                                  [](const std::string& one) { return one.starts_with("[ALERT]"); });
  return unchecked("here it refuses the files without the patch too: " + *alert);
}

}  // namespace shoal::app
