// haproxy.cfg as the running HAProxy has read it: sections and their lines, with quotes, variables and conditional
// blocks resolved. Text in, no I/O. It knows the format, not what the keywords mean.
#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <map>
#include <span>
#include <string>
#include <string_view>
#include <vector>

namespace shoal::haproxy {

struct ConfigFile {
  std::string name;  // For messages.
  std::string text;
};

/// What variables and conditions are resolved with.
struct ConfigEnvironment {
  std::string version;                 // Of HAProxy; empty = not known.
  std::vector<std::string> variables;  // NAME=VALUE
  bool is_known = true;                // False: a variable that is not listed may be set all the same.
  bool is_after_parsing = false;       // As `show env` has them: the file's own `setenv` lines have had their effect.
  bool has_master = true;              // Without one, 3.1 and later carry out the `setenv` lines twice.
};

/// A variable whose value is not known stays in its word as `$NAME`. Passwords and keys are replaced by `***`.
struct ConfigLine {
  std::vector<std::string> words;  // Never empty.
  std::uint32_t file = 0;          // Index into the files.
  std::uint32_t number = 0;        // From 1.
  bool is_certain = true;          // False if it depends on a condition or a variable that could not be resolved.

  /// `keyword` may have several words: "timeout connect".
  [[nodiscard]] bool starts_with(std::string_view keyword) const;
  /// Whether some word contains `text`.
  [[nodiscard]] bool mentions(std::string_view text) const;
  /// Empty past the end.
  [[nodiscard]] std::string_view word(std::size_t index) const;
  /// The words from `first` on, with one space between them.
  [[nodiscard]] std::string text(std::size_t first = 0) const;
};

enum class SectionKind : std::uint8_t { kGlobal, kDefaults, kFrontend, kBackend, kListen, kOther };

struct ConfigSection {
  static constexpr std::size_t kNone = static_cast<std::size_t>(-1);

  SectionKind kind = SectionKind::kOther;
  std::string name;
  ConfigLine header;
  std::size_t defaults = kNone;  // Index of the section that it inherits from; always an earlier one.
  std::vector<ConfigLine> lines;
  bool is_certain = true;  // False if a line is uncertain, or was left out by a condition that could not be resolved.

  [[nodiscard]] bool is_backend() const { return kind == SectionKind::kBackend || kind == SectionKind::kListen; }
  [[nodiscard]] bool is_frontend() const { return kind == SectionKind::kFrontend || kind == SectionKind::kListen; }
  /// It is the section's own, and not one of its defaults.
  [[nodiscard]] bool has(const ConfigLine& line) const {
    return !lines.empty() && line.file == header.file && line.number > header.number &&
           line.number <= lines.back().number;
  }
};

class Configuration {
 public:
  /// `files` in the order in which HAProxy loads them. Any bytes are accepted.
  [[nodiscard]] static Configuration read(std::span<const ConfigFile> files, const ConfigEnvironment& environment);

  [[nodiscard]] const std::vector<ConfigSection>& sections() const { return sections_; }
  /// The `backend` or `listen` section of that name, or null.
  [[nodiscard]] const ConfigSection* backend(std::string_view name) const;
  /// The last line with that keyword in the section, or else in its defaults. Null if there is none, or if the last
  /// word on it is `no KEYWORD`.
  [[nodiscard]] const ConfigLine* find(const ConfigSection& section, std::string_view keyword) const;
  /// All lines with that keyword: those of its defaults first, then its own.
  [[nodiscard]] std::vector<const ConfigLine*> find_all(const ConfigSection& section, std::string_view keyword) const;
  /// The last line with that keyword in any `global` section, or null.
  [[nodiscard]] const ConfigLine* find_global(std::string_view keyword) const;
  [[nodiscard]] std::vector<const ConfigSection*> globals() const;
  /// "FILE:LINE"
  [[nodiscard]] std::string location(const ConfigLine& line) const;
  /// "FILE:LINE" of the first few conditions and variables that could not be resolved, and of limits that were hit.
  [[nodiscard]] const std::vector<std::string>& unresolved() const { return unresolved_; }

 private:
  friend class ConfigParser;

  std::vector<std::string> file_names_;
  std::vector<ConfigSection> sections_;
  std::vector<std::size_t> globals_;
  std::map<std::string, std::size_t, std::less<>> backends_;
  std::vector<std::string> unresolved_;
};

}  // namespace shoal::haproxy
