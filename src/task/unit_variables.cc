#include "task/unit_variables.h"

#include <string_view>
#include <utility>

#include "base/variables.h"

namespace shoal::task {

std::vector<std::string> removed_variables(Variables before, Variables after) {
  std::set<std::string_view> kept;
  for (const std::string& variable : after) kept.insert(variable_name(variable));
  std::vector<std::string> out;
  for (const std::string& variable : before) {
    if (!kept.contains(variable_name(variable))) out.emplace_back(variable_name(variable));
  }
  return out;
}

std::vector<std::string> overridden_changes(Variables before, Variables after, Variables stronger) {
  std::vector<std::string> out;
  for (const std::string& variable : stronger) {
    const std::string_view name = variable_name(variable);
    const std::string_view value = variable_in(after, name);
    if (!value.empty() && value != variable_in(before, name)) out.emplace_back(name);
  }
  return out;
}

UnitVariables::Merged UnitVariables::merge(std::span<const std::string> of_task, std::span<const std::string> of_unit,
                                           bool replaces) {
  Merged out;
  std::set<std::string, std::less<>> names;
  for (const std::string& variable : of_unit) {
    const std::string_view name = variable_name(variable);
    if (name.size() == variable.size() || is_variable_of_one_process(name)) continue;
    if (names.emplace(name).second) out.variables.push_back(variable);
  }
  std::set<std::string, std::less<>> set_by_unit = names;
  for (const std::string& variable : of_task) {
    const std::string_view name = variable_name(variable);
    if (names.contains(name)) continue;
    if (is_variable_of_one_process(name)) {
      out.variables.push_back(variable);
    } else if (set_by_unit_.contains(name)) {
      set_by_unit.emplace(name);  // This reload may fail, and the next one must still know.
    } else if (!replaces) {
      out.variables.push_back(variable);
      out.kept.emplace_back(name);
    }
  }
  set_by_unit_ = std::move(set_by_unit);
  return out;
}

}  // namespace shoal::task
