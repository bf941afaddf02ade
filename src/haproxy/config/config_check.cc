#include "haproxy/config/config_check.h"

#include <algorithm>
#include <array>
#include <charconv>
#include <set>

#include "base/words.h"
#include "haproxy/config/config_source.h"
#include "haproxy/config/config_template.h"
#include "haproxy/words.h"

namespace shoal::haproxy {
namespace {

std::string without_digits(std::string text) {
  std::erase_if(text, [](char c) { return c >= '0' && c <= '9'; });
  return text;
}

}  // namespace

std::vector<std::string> ConfigCheck::argv() const {
  std::vector<std::string> words = {program, "-c"};
  if (ignores_unresolved_names) words.emplace_back("-dr");
  if (!directory.empty()) words.insert(words.end(), {"-C", directory});
  for (const std::string& file : files) words.insert(words.end(), {"-f", file});
  return words;
}

std::vector<std::string> variables_for_check(std::span<const ConfigFile> files, std::span<const std::string> all) {
  std::vector<std::string> variables = variables_named_in(files, all);
  // Do not copy the running HAProxy's internal variables, or variables that control which programs and libraries are
  // loaded. The check inherits these from shoal's own environment instead.
  std::erase_if(variables, [](std::string_view text) {
    constexpr std::array<std::string_view, 7> kOurs = {
        "HAPROXY_MWORKER", "HAPROXY_PROCESSES", "PATH=", "LD_", "LUA_", "OPENSSL_", "GCONV_"};
    return std::any_of(kOurs.begin(), kOurs.end(), [text](std::string_view start) { return text.starts_with(start); });
  });
  return variables;
}

std::string_view line_named_in(std::string_view output, const std::string& file, std::string_view text) {
  const std::size_t at = output.find(file + ":", std::min(output.find("[ALERT]"), output.size()));
  if (at == std::string_view::npos) return {};
  std::size_t number = 0;
  std::from_chars(output.data() + at + file.size() + 1, output.data() + output.size(), number);
  std::string_view line;
  for (; number > 0 && !text.empty(); --number) line = take_until(text, '\n');
  return line;
}

bool follow_backends(std::string_view line, std::string_view& backend) {
  const std::string_view keyword = take_word(line);
  if (!begins_section(keyword)) return false;
  backend = keyword == "backend" || keyword == "listen" ? take_word(line, " \t\r\"'#") : std::string_view();
  return true;
}

std::string backend_around(std::string_view text, std::string_view line) {
  std::string_view backend;
  while (!line.empty() && !text.empty() && text.data() <= line.data()) follow_backends(take_until(text, '\n'), backend);
  return std::string(backend);
}

std::vector<std::string> warnings_and_alerts(const std::string& output) {
  std::vector<std::string> messages;
  for (const std::string& line : split_list(output, '\n')) {
    if (line.starts_with("[WARNING]") || line.starts_with("[ALERT]")) messages.push_back(line);
  }
  return messages;
}

std::vector<std::string> new_messages(std::span<const std::string> before, std::span<const std::string> after) {
  std::set<std::string> known;
  for (const std::string& message : before) known.insert(without_digits(message));
  std::vector<std::string> added;
  for (const std::string& message : after) {
    if (known.insert(without_digits(message)).second) added.push_back(message);
  }
  return added;
}

}  // namespace shoal::haproxy
