// The settings file and the environment: any bytes give values or errors that say what is wrong; what is printed as the
// values in force is itself a file with the same meaning.
#include <algorithm>
#include <string>

#include "base/check.h"
#include "base/saved_text.h"
#include "base/utf8.h"
#include "config/load.h"
#include "config/report.h"
#include "config/settings_edit.h"
#include "config/text.h"
#include "config/toml_loader.h"
#include "input.h"
#include "target.h"

namespace {

using namespace shoal;
using namespace shoal::config;

/// Lines behind a line of `#environment` are variables.
struct Text {
  std::string file;
  std::vector<std::string> variables;
};

Text taken_apart(std::string_view all) {
  constexpr std::string_view kMark = "\n#environment\n";
  const std::size_t mark = all.find(kMark);
  Text out;
  out.file = all.substr(0, mark);
  if (mark == std::string_view::npos) return out;
  for (const std::string_view line : split(all.substr(mark + kMark.size()), '\n')) out.variables.emplace_back(line);
  return out;
}

Loaded loaded(const Text& text, std::optional<Role> role, bool role_needed) {
  Sources sources;
  sources.file_name = "shoal.toml";
  sources.file_text = text.file;
  sources.environment = text.variables;
  sources.role = role;
  sources.role_needed = role_needed;
  sources.hostname = "host-7";
  sources.random_hex = "0abcd";
  return load(sources);
}

/// The values in force, as text, without those that have no effect in this role: they are not printed either.
/// Each under its main name, since it may be printed under an alias (haproxy.default_backend for haproxy.backend).
std::string words_of(const Loaded& one) {
  const std::optional<Role> role = one.config.role_as_written();
  std::string text;
  for (const Given& given : one.values) {
    const bool is_hidden = given.setting->secret || given.setting->holds_variables;
    if (is_hidden || (role && !concerns_role(*given.setting, *role))) continue;
    const Setting& setting = main_row(*given.setting);
    text += std::string(setting.key) + " " + given.pool + toml_value(setting, given.words) + "\n";
  }
  return text;
}

/// A good file says the same as Windows saves it.
void check_saved_anew(const Text& text, const Loaded& result) {
  if (!result.errors.empty() || text.file.size() > 2000) return;
  const std::string file = std::string(kByteOrderMark).append(without_byte_order_mark(text.file));
  const Loaded again = loaded({file, text.variables}, result.config.role_as_written(), false);
  SHOAL_ASSERT(again.errors.empty() && words_of(again) == words_of(result));
}

/// Whether a file can hold all the values. Each that it cannot hold must have its warning.
bool fits_in_file(const Loaded& result) {
  const auto unfit = std::count_if(result.values.begin(), result.values.end(), [](const Given& value) {
    return !std::all_of(value.words.begin(), value.words.end(), is_utf8);
  });
  const auto warned = std::count_if(result.warnings.begin(), result.warnings.end(),
                                    [](const Problem& warning) { return warning.text.ends_with("write it in UTF-8"); });
  SHOAL_ASSERT(warned == unfit);
  return unfit == 0;
}

void check(const Loaded& result) {
  for (const Problem& problem : result.errors) SHOAL_ASSERT(!problem.text.empty());
  SHOAL_ASSERT(result.warnings.size() == result.config.warnings.size() || !result.errors.empty());
  (void)check_json(result);
  (void)values_json(result);
  const std::string printed = values_text(result);
  if (!result.errors.empty() || !fits_in_file(result)) return;
  const Loaded again = loaded({printed, {}}, result.config.role_as_written(), false);
  SHOAL_ASSERT(again.errors.empty());
  SHOAL_ASSERT(words_of(again) == words_of(result));
}

}  // namespace

extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size) {
  const std::string all = fuzz::copy_of({data, size});
  const Text text = taken_apart(all);
  std::vector<Given> given;
  std::vector<Problem> problems;
  load_toml("shoal.toml", text.file, given, problems);
  for (const Given& one : given) SHOAL_ASSERT(one.setting != nullptr);
  EditedText edited(text.file);
  edit_settings(std::vector<haproxy::SettingEdit>{{"", "socket", "/s"}, {"web", "method", "slots"}}, edited);
  SHOAL_ASSERT(edited.text().find("\"slots\"") != std::string::npos || !problems.empty());
  // Always in the role that the input names: in another one a seed is an error, and most checks are skipped.
  const Loaded result = loaded(text, std::nullopt, false);
  check(result);
  // One of the four: each takes a while, and the fuzzer finds inputs of every size.
  switch (size % 4) {
    case 0: check(loaded(text, Role::kTask, true)); break;
    case 1: check(loaded(text, Role::kSidecar, true)); break;
    case 2: check(loaded(text, Role::kProxy, true)); break;
    default: check_saved_anew(text, result);
  }
  return 0;
}
