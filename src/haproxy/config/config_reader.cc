#include "haproxy/config/config_reader.h"

#include <algorithm>
#include <array>
#include <utility>

#include "haproxy/config/config_condition.h"
#include "haproxy/config/config_words.h"
#include "haproxy/config/section_keywords.h"
#include "haproxy/versions.h"

namespace shoal::haproxy {
namespace {

// These limits bound the time and memory that a pathological file can take.
constexpr std::size_t kMaxConfigLines = 1'000'000;
constexpr std::size_t kMaxDefaultsDepth = 32;
constexpr std::size_t kMaxUnresolved = 8;

// HAProxy sets these variables itself. Whether they are already set when it parses its files depends on its version and
// mode.
constexpr std::array<std::string_view, 6> kRuntimeVariables = {"HAPROXY_CFGFILES",  "HAPROXY_CLI",
                                                               "HAPROXY_LOCALPEER", "HAPROXY_MASTER_CLI",
                                                               "HAPROXY_MWORKER",   "HAPROXY_STARTUP_VERSION"};

struct LogFormatVariable {
  std::string_view name;
  Version since;
};
constexpr std::array<LogFormatVariable, 5> kLogFormatVariables = {{{"HAPROXY_HTTP_LOG_FMT", {2, 8}},
                                                                   {"HAPROXY_HTTPS_LOG_FMT", {2, 8}},
                                                                   {"HAPROXY_TCP_LOG_FMT", {2, 8}},
                                                                   {"HAPROXY_HTTP_CLF_LOG_FMT", {3, 1}},
                                                                   {"HAPROXY_TCP_CLF_LOG_FMT", {3, 1}}}};

/// Returns true if `keyword`, which may be several words, appears in the line at word index `first`.
bool has_keyword_at(const ConfigLine& line, std::size_t first, std::string_view keyword) {
  for (std::size_t i = first; !keyword.empty(); ++i) {
    const std::string_view word = keyword.substr(0, keyword.find(' '));
    if (line.word(i) != word) return false;
    keyword.remove_prefix(std::min(word.size() + 1, keyword.size()));
  }
  return true;
}

bool switches_off(const ConfigLine& line, std::string_view keyword) {
  return (line.word(0) == "no" || line.word(0) == "default") && has_keyword_at(line, 1, keyword);
}

/// Returns the keywords that replace `keyword` if they come later, because they are other values of the same setting.
/// `no option X` cancels only X itself, so it does not matter for the other options of X's group.
std::span<const std::string_view> rivals_of(std::string_view keyword) {
  static constexpr std::array<std::string_view, 3> kConnectionModes = {"option httpclose", "option http-server-close",
                                                                       "option http-keep-alive"};
  static constexpr std::array<std::string_view, 10> kChecks = {
      "option httpchk",    "option tcp-check", "option pgsql-check", "option mysql-check",   "option redis-check",
      "option ldap-check", "option smtpchk",   "option spop-check",  "option ssl-hello-chk", "option external-check"};
  static constexpr std::array<std::string_view, 2> kStates = {"disabled", "enabled"};
  static constexpr std::array<std::string_view, 1> kHashTypes = {"hash-type"};
  static constexpr std::array<std::string_view, 2> kRedispatches = {"option redispatch", "no option redispatch"};
  using Group = std::span<const std::string_view>;
  for (const Group group :
       {Group(kConnectionModes), Group(kChecks), Group(kStates), Group(kHashTypes), Group(kRedispatches)}) {
    const auto is_asked = [keyword](std::string_view one) { return keyword.starts_with(one); };
    if (std::any_of(group.begin(), group.end(), is_asked)) return group;
  }
  return {};
}

/// Returns the section's last line that sets the keyword, switches it off or replaces it, or null.
const ConfigLine* last_mention(const ConfigSection& section, std::string_view keyword) {
  const std::span<const std::string_view> rivals = rivals_of(keyword);
  for (auto line = section.lines.rbegin(); line != section.lines.rend(); ++line) {
    const auto is_this = [&line](std::string_view rival) { return line->starts_with(rival); };
    if (line->starts_with(keyword) || switches_off(*line, keyword)) return &*line;
    if (std::any_of(rivals.begin(), rivals.end(), is_this)) return &*line;
  }
  return nullptr;
}

void hide_secrets(ConfigLine& line) {
  std::size_t first = line.words.size();
  if (line.starts_with("dynamic-cookie-key") || line.starts_with("cluster-secret")) first = 1;
  for (const std::string_view keyword : {"stats auth", "user", "setenv", "presetenv"}) {
    if (line.starts_with(keyword)) first = 2;
  }
  for (std::size_t i = first; i < line.words.size(); ++i) line.words[i] = "***";
}

}  // namespace

/// ConfigParser makes a single pass over the files.
class ConfigParser {
 public:
  ConfigParser(const ConfigEnvironment& environment, ConfigVariables variables)
      : environment_(environment), variables_(std::move(variables)) {}

  static ConfigVariables initial_variables(const ConfigEnvironment& environment) {
    ConfigVariables out;
    out.others_are_unset = environment.is_known;
    for (const std::string& text : environment.variables) {
      const std::size_t equals = text.find('=');
      if (equals != std::string::npos) out.entry(text.substr(0, equals)) = {text.substr(equals + 1)};
    }
    for (const std::string_view name : kRuntimeVariables) {
      ConfigVariable& variable = out.entry(name);
      variable.is_certain = variable.value && (name == "HAPROXY_LOCALPEER" || name == "HAPROXY_STARTUP_VERSION");
    }
    const std::optional<Version> version = parse_version(environment.version);
    out.skips_unset_list = !version || !(*version < Version{2, 9});
    out.skips_empty_list = !version || !(*version < Version{3, 3});
    for (const auto& [name, since] : kLogFormatVariables) {
      if (!version || !(*version < since)) out.entry(name) = {"$" + std::string(name)};
    }
    if (version && !(*version < Version{2, 8})) {
      const std::size_t end = environment.version.find_first_of(".-", environment.version.find('.') + 1);
      out.entry("HAPROXY_BRANCH") = {environment.version.substr(0, end)};
    }
    return out;
  }

  Configuration parse(std::span<const ConfigFile> files) {
    for (const ConfigFile& file : files) {
      out_.file_names_.push_back(file.name);
      variables_.entry(".FILE") = {file.name};
      variables_.entry(".SECTION") = {};
      blocks_.clear();
      is_in_section_ = false;
      std::uint32_t number = 0;
      for (std::string_view rest = file.text; !rest.empty() && line_count_ <= kMaxConfigLines;) {
        const std::string_view text = rest.substr(0, rest.find('\n'));
        rest.remove_prefix(std::min(text.size() + 1, rest.size()));
        parse_line(text, ++number);
      }
    }
    return std::move(out_);
  }

  [[nodiscard]] const ConfigVariables& variables() const { return variables_; }
  /// Returns the names of the variables that the file changes after an earlier line has used them.
  [[nodiscard]] const std::vector<std::string>& changed_after_use() const { return changed_after_use_; }

 private:
  /// Holds the state of an `.if` block whose `.endif` has not been reached yet.
  struct Block {
    ConditionResult outer;    // This is true if the enclosing block is active.
    ConditionResult settled;  // This is true if an earlier branch was taken.
    ConditionResult active;   // This is true if the current branch is active.
  };

  [[nodiscard]] ConditionResult active() const {
    return blocks_.empty() ? ConditionResult{true} : blocks_.back().active;
  }

  void note_unresolved(const ConfigLine& line) {
    if (out_.unresolved_.size() < kMaxUnresolved) out_.unresolved_.push_back(out_.location(line));
  }

  void parse_line(std::string_view text, std::uint32_t number) {
    if (text.find(".LINE") != std::string_view::npos) variables_.entry(".LINE") = {std::to_string(number)};
    ConfigWords split = split_config_line(text, variables_);
    if (split.words.empty() || split.words.front().empty()) return;
    const auto file = static_cast<std::uint32_t>(out_.file_names_.size() - 1);
    ConfigLine line{std::move(split.words), file, number, split.is_certain};
    if (++line_count_ > kMaxConfigLines) return note_unresolved(line);
    if (line.word(0).starts_with('.')) return parse_directive(line);
    // HAProxy treats an empty word as the end of the line.
    line.words.erase(std::find(line.words.begin(), line.words.end(), std::string()), line.words.end());

    if (line.word(0) == "chroot") out_.names_chroot_ = true;
    const ConditionResult branch = active();
    if (branch.holds && !line.is_certain) note_unresolved(line);
    line.is_certain = line.is_certain && branch.is_certain;
    if (!branch.holds && branch.is_certain) return;
    const auto* const keyword = std::find(kSectionKeywords.begin(), kSectionKeywords.end(), line.word(0));
    if (keyword != kSectionKeywords.end()) {
      const auto index = std::min(keyword - kSectionKeywords.begin(), std::ptrdiff_t{5});
      if (branch.holds) begin_section(static_cast<SectionKind>(index), std::move(line));
      return;
    }
    if (!is_in_section_) return;
    ConfigSection& section = out_.sections_.back();
    section.is_certain = section.is_certain && line.is_certain;
    if (section.kind == SectionKind::kGlobal) change_variables(line, branch.holds);
    hide_secrets(line);
    if (branch.holds) section.lines.push_back(std::move(line));
  }

  void parse_directive(const ConfigLine& line) {
    const std::string_view name = line.word(0);
    if (name == ".if") blocks_.push_back({active(), {}, {}});
    if (blocks_.empty()) return;
    if (name == ".endif") return blocks_.pop_back();
    if (name != ".if" && name != ".elif" && name != ".else") return;  // Ignore .notice, .warning and so on.

    Block& block = blocks_.back();
    const ConditionResult reached = conjunction(block.outer, negated(block.settled));
    ConditionResult condition{true};
    if (name != ".else" && (reached.holds || !reached.is_certain)) {
      condition = evaluate_condition(line.text(1), environment_.version, variables_);
      condition.is_certain = condition.is_certain && line.is_certain;
      if (!condition.is_certain) note_unresolved(line);
    }
    block.active = conjunction(reached, condition);
    block.settled = disjunction(block.settled, condition);
  }

  void begin_section(SectionKind kind, ConfigLine header) {
    const std::size_t index = out_.sections_.size();
    ConfigSection section;
    section.kind = kind;
    section.is_certain = header.is_certain;
    const bool is_defaults = kind == SectionKind::kDefaults;
    const bool is_anonymous = is_defaults && header.words.size() == 3 && header.word(1) == "from";
    if (!is_anonymous) section.name = header.word(1);
    if (section.is_backend() || section.is_frontend()) section.defaults = last_defaults_;
    if (const std::size_t from = is_anonymous ? 1 : 2; header.word(from) == "from") {
      const auto found = named_defaults_.find(header.word(from + 1));
      section.defaults = found == named_defaults_.end() ? ConfigSection::kNone : found->second;
    }
    std::size_t depth = 0;
    for (std::size_t at = section.defaults; at != ConfigSection::kNone; at = out_.sections_[at].defaults) ++depth;
    if (is_defaults && depth >= kMaxDefaultsDepth) {
      section.defaults = ConfigSection::kNone;
      section.is_certain = false;
      note_unresolved(header);
    }
    if (is_defaults) named_defaults_[section.name] = last_defaults_ = index;
    if (section.is_backend()) out_.backends_.try_emplace(section.name, index);
    if (kind == SectionKind::kGlobal) out_.globals_.push_back(index);
    variables_.entry(".SECTION") = {std::string(header.word(header.words.size() > 1 ? 1 : 0)), header.is_certain};
    section.header = std::move(header);
    out_.sections_.push_back(std::move(section));
    is_in_section_ = true;
  }

  /// Applies a line that changes the environment, such as `setenv`. `is_active` is false if the line is in an `.if`
  /// branch that we only guess is inactive. In that case the variable keeps its value but is marked uncertain.
  void change_variables(const ConfigLine& line, bool is_active) {
    const auto change = [&](std::string_view name, std::optional<std::string> value) {
      ConfigVariable& variable = variables_.entry(name);
      if (std::exchange(variable.was_read, false)) changed_after_use_.emplace_back(name);
      if (is_active) variable.value = std::move(value);
      variable.is_certain = line.is_certain;
    };
    const std::string_view keyword = line.word(0);
    if (keyword == "setenv") {
      change(line.word(1), std::string(line.word(2)));
    } else if (keyword == "localpeer") {
      change("HAPROXY_LOCALPEER", std::string(line.word(1)));
    } else if (keyword == "presetenv") {
      const ConfigVariable before = variables_.entry(line.word(1));
      if (before.value && !environment_.is_after_parsing) return;
      change(line.word(1), before.value.value_or(std::string(line.word(2))));
      if (!before.value && !before.is_certain) variables_.entry(line.word(1)).is_certain = false;
    } else if (keyword == "unsetenv") {
      for (std::size_t i = 1; i < line.words.size(); ++i) change(line.word(i), std::nullopt);
    } else if (keyword == "resetenv") {
      reset_variables(line, is_active);
    }
  }

  void reset_variables(const ConfigLine& line, bool is_active) {
    if (!is_active) return;
    for (std::size_t i = 1; i < line.words.size(); ++i) variables_.entry(line.word(i));
    for (auto entry = variables_.by_name.begin(); entry != variables_.by_name.end();) {
      const std::string& name = entry->first;
      const bool is_kept =
          name == ".FILE" || name == ".SECTION" || std::count(line.words.begin() + 1, line.words.end(), name) > 0;
      if (!is_kept && entry->second.was_read) changed_after_use_.push_back(name);
      entry = is_kept ? std::next(entry) : variables_.by_name.erase(entry);
    }
    variables_.others_are_unset = line.is_certain;
  }

  const ConfigEnvironment& environment_;
  ConfigVariables variables_;
  Configuration out_;
  std::vector<Block> blocks_;
  std::map<std::string, std::size_t, std::less<>> named_defaults_;
  std::vector<std::string> changed_after_use_;
  std::size_t last_defaults_ = ConfigSection::kNone;
  std::size_t line_count_ = 0;
  bool is_in_section_ = false;
};

bool ConfigLine::starts_with(std::string_view keyword) const { return has_keyword_at(*this, 0, keyword); }

std::string_view ConfigLine::word(std::size_t index) const {
  return index < words.size() ? std::string_view(words[index]) : std::string_view();
}

bool ConfigLine::mentions(std::string_view text) const {
  return std::any_of(words.begin(), words.end(),
                     [text](const std::string& word) { return word.find(text) != std::string::npos; });
}

std::string ConfigLine::text(std::size_t first) const {
  std::string out;
  for (std::size_t i = first; i < words.size(); ++i) out.append(i == first ? "" : " ").append(words[i]);
  return out;
}

Configuration Configuration::read(std::span<const ConfigFile> files, const ConfigEnvironment& environment) {
  ConfigVariables variables = ConfigParser::initial_variables(environment);
  {
    ConfigParser parser(environment, variables);
    Configuration out = parser.parse(files);
    if (parser.changed_after_use().empty()) return out;
    if (environment.is_after_parsing) {
      // The file has overwritten these variables, so their values at HAProxy's start are unknown.
      for (const std::string& name : parser.changed_after_use()) variables.entry(name).is_certain = false;
    } else if (!environment.has_master && !(parse_version(environment.version).value_or(Version()) < Version{3, 1})) {
      // HAProxy 3.1+ parses the files twice, first only to look for `master-worker`. The second pass starts with the
      // variables that the first pass has set.
      variables = parser.variables();
    } else {
      return out;
    }
  }
  return ConfigParser(environment, std::move(variables)).parse(files);
}

const ConfigSection* Configuration::backend(std::string_view name) const {
  const auto found = backends_.find(name);
  return found == backends_.end() ? nullptr : &sections_[found->second];
}

const ConfigLine* Configuration::find(const ConfigSection& section, std::string_view keyword) const {
  for (const ConfigSection* at = &section;; at = &sections_[at->defaults]) {
    if (const ConfigLine* const line = last_mention(*at, keyword)) return line->starts_with(keyword) ? line : nullptr;
    if (at->defaults == ConfigSection::kNone) return nullptr;
  }
}

std::vector<const ConfigLine*> Configuration::find_all(const ConfigSection& section, std::string_view keyword) const {
  std::vector<const ConfigLine*> out;
  for (const ConfigSection* at = &section;; at = &sections_[at->defaults]) {
    for (auto line = at->lines.rbegin(); line != at->lines.rend(); ++line) {
      if (line->starts_with(keyword)) out.push_back(&*line);
    }
    if (at->defaults == ConfigSection::kNone) break;
  }
  std::reverse(out.begin(), out.end());
  return out;
}

const ConfigLine* Configuration::find_global(std::string_view keyword) const {
  for (auto index = globals_.rbegin(); index != globals_.rend(); ++index) {
    const ConfigLine* const line = last_mention(sections_[*index], keyword);
    if (line != nullptr) return line->starts_with(keyword) ? line : nullptr;
  }
  return nullptr;
}

const ConfigLine* Configuration::chroot() const {
  for (const std::size_t index : globals_) {
    if (const auto lines = find_all(sections_[index], "chroot"); !lines.empty()) return lines.front();
  }
  return nullptr;
}

std::vector<const ConfigSection*> Configuration::globals() const {
  std::vector<const ConfigSection*> out;
  out.reserve(globals_.size());
  for (const std::size_t index : globals_) out.push_back(&sections_[index]);
  return out;
}

std::string Configuration::location(const ConfigLine& line) const {
  return (line.file < file_names_.size() ? file_names_[line.file] : "") + ":" + std::to_string(line.number);
}

}  // namespace shoal::haproxy
