#include "haproxy/config/config_source.h"

#include <algorithm>
#include <map>

#include "haproxy/config/config_words.h"
#include "haproxy/words.h"

namespace shoal::haproxy {
namespace {

constexpr std::string_view kEndOfReply = "\n\n";
constexpr std::string_view kBackendsHeading = "\n# name\n";

std::vector<const ConfigLine*> lines_to_compare(const Configuration& config, std::string_view server_prefix) {
  std::vector<const ConfigLine*> out;
  for (const ConfigSection& section : config.sections()) {
    out.push_back(&section.header);
    for (const ConfigLine& line : section.lines) {
      if (line.word(0) != "server" || !line.word(1).starts_with(server_prefix)) out.push_back(&line);
    }
  }
  return out;
}

}  // namespace

CommandLine parse_command_line(std::span<const std::string> arguments) {
  CommandLine out;
  for (std::size_t i = 0; i + 1 < arguments.size(); ++i) {
    const std::string& word = arguments[i];
    if (word == "--") {
      for (const std::string& path : arguments.subspan(i + 1)) out.paths.push_back(path);
      break;
    }
    // Skip all but the options that take a value (-f, -C, -n and so on). HAProxy recognises those by their first
    // letter.
    if (word.size() < 2 || word[0] != '-' || std::string_view("fCnmNLpxS").find(word[1]) == std::string::npos) continue;
    const std::string& value = arguments[++i];
    if (word[1] == 'f') out.paths.push_back(value);
    if (word[1] == 'C') out.directory = value;
  }
  return out;
}

std::span<const std::string> haproxy_in_command(std::span<const std::string> command) {
  const auto program = std::find_if(command.begin(), command.end(), [](std::string_view word) {
    return word.substr(word.rfind('/') + 1).starts_with("haproxy") && word.find('=') == std::string_view::npos;
  });
  return {program, command.end()};
}

bool is_loaded_from_directory(std::string_view name) {
  return !name.starts_with('.') && name.ends_with(".cfg") && name.find(".cfg") == name.size() - 4;
}

bool is_among_paths(std::string_view file, std::span<const std::string> paths) {
  const std::string_view directory = file.substr(0, file.rfind('/'));
  return std::any_of(paths.begin(), paths.end(), [&](const std::string& path) {
    // A `path` with a trailing slash matches too. For `-f dir/`, HAProxy reports the file as "dir//name", which makes
    // `directory` "dir/".
    return path == file || path == directory;
  });
}

std::string_view ProcessReport::variable(std::string_view name) const {
  for (const std::string_view text : variables) {
    if (text.starts_with(name) && text.substr(name.size()).starts_with('=')) return text.substr(name.size() + 1);
  }
  return {};
}

std::string_view report_request(bool is_master) {
  return is_master ? "@1 show info;@1 show env;@1 show backend\n" : "show info;show env;show backend\n";
}

bool is_report_complete(std::string_view answer) {
  if (!answer.ends_with(kEndOfReply)) return false;
  return answer.find(kBackendsHeading) != std::string_view::npos || answer.find("Pid: ") == std::string_view::npos;
}

std::optional<ProcessReport> parse_report(std::string_view answer) {
  const std::size_t info_end = answer.find(kEndOfReply);
  const std::optional<Info> info = parse_info(answer.substr(0, info_end + 1));
  if (!info) return std::nullopt;
  ProcessReport out{*info, {}, {}};
  answer.remove_prefix(info_end);
  const std::size_t heading = answer.rfind(kBackendsHeading);
  // If the response is truncated, ignore the variables and backends, because both lists may be incomplete.
  if (heading == std::string_view::npos || !answer.ends_with(kEndOfReply)) return out;
  out.variables = split_list(answer.substr(0, heading), '\n');
  std::erase_if(out.variables, [](const std::string& line) { return line.find('=') == std::string::npos; });
  out.backends = split_list(answer.substr(heading + kBackendsHeading.size()), '\n');
  std::sort(out.backends->begin(), out.backends->end());
  return out;
}

std::string backend_mismatch(const Configuration& config, std::span<const std::string> backends, bool may_be_added) {
  // `add backend` copies a named `defaults` section, so no backend can have been added unless the file has one.
  const auto is_model = [](const ConfigSection& s) { return s.kind == SectionKind::kDefaults && !s.name.empty(); };
  const bool has_all = config.unresolved().empty() &&
                       !(may_be_added && std::any_of(config.sections().begin(), config.sections().end(), is_model));
  for (const std::string& name : backends) {
    const bool is_internal = name == "MASTER" || name == "GLOBAL" || name.starts_with('<');
    if (!is_internal && has_all && config.backend(name) == nullptr) {
      return "HAProxy has a backend " + name + " that the file lacks";
    }
  }
  for (const ConfigSection& section : config.sections()) {
    if (!section.is_backend() || !section.header.is_certain) continue;
    if (std::binary_search(backends.begin(), backends.end(), section.name)) continue;
    if (config.find(section, "disabled") == nullptr) return "HAProxy has no backend " + section.name;
  }
  return {};
}

bool has_same_settings(const Configuration& a, const Configuration& b, std::string_view server_prefix) {
  const std::vector<const ConfigLine*> of_a = lines_to_compare(a, server_prefix);
  const std::vector<const ConfigLine*> of_b = lines_to_compare(b, server_prefix);
  return std::equal(of_a.begin(), of_a.end(), of_b.begin(), of_b.end(),
                    [](const ConfigLine* x, const ConfigLine* y) { return x->words == y->words; });
}

std::vector<std::string> variables_named_in(std::span<const ConfigFile> files, std::span<const std::string> variables) {
  std::map<std::string, std::size_t, std::less<>> unnamed;
  for (std::size_t i = 0; i < variables.size(); ++i)
    unnamed.try_emplace(variables[i].substr(0, variables[i].find('=')), i);
  std::vector<std::string> out;
  for (const ConfigFile& file : files) {
    for (std::string_view text = file.text; !text.empty();) {
      const auto length =
          static_cast<std::size_t>(std::find_if_not(text.begin(), text.end(), is_in_variable_name) - text.begin());
      if (const auto found = unnamed.find(text.substr(0, length)); found != unnamed.end()) {
        out.push_back(variables[found->second]);
        unnamed.erase(found);
      }
      text.remove_prefix(std::min(length + 1, text.size()));
    }
  }
  return out;
}

}  // namespace shoal::haproxy
