// Configuration parses haproxy.cfg into sections and lines, resolving quotes, variables and conditional blocks as
// HAProxy does. It handles only the syntax, not the meaning of keywords, and does no I/O.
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
  std::string name;  // The name identifies the file in messages.
  std::string text;
};

/// Describes the HAProxy process, so that variables and conditions can be resolved.
struct ConfigEnvironment {
  std::string version;                 // This is HAProxy's version, or empty if unknown.
  std::vector<std::string> variables;  // Each entry has the form NAME=VALUE.
  bool is_known = true;                // If false, `variables` may be incomplete.
  // If true, `variables` came from `show env`, so it already reflects the file's `setenv` lines.
  bool is_after_parsing = false;
  // This matters because HAProxy 3.1+ executes `setenv` lines twice if it has no master process.
  bool has_master = true;
};

/// Holds one parsed line. A variable with an unknown value is kept as `$NAME`. Secrets in lines such as `stats auth`
/// and `setenv` are replaced by `***`.
struct ConfigLine {
  std::vector<std::string> words;  // There is always at least one word.
  std::uint32_t file = 0;          // This is an index into the files passed to Configuration::read().
  std::uint32_t number = 0;        // Line numbers start at 1.
  bool is_certain = true;          // This is false if the line depends on an unresolved condition or variable.

  /// `keyword` may consist of several words, as in "timeout connect".
  [[nodiscard]] bool starts_with(std::string_view keyword) const;
  /// Returns true if any word contains `text`.
  [[nodiscard]] bool mentions(std::string_view text) const;
  /// Returns an empty string if `index` is out of range.
  [[nodiscard]] std::string_view word(std::size_t index) const;
  /// Returns the words from index `first` onwards, joined by spaces.
  [[nodiscard]] std::string text(std::size_t first = 0) const;
};

enum class SectionKind : std::uint8_t { kGlobal, kDefaults, kFrontend, kBackend, kListen, kOther };

struct ConfigSection {
  static constexpr std::size_t kNone = static_cast<std::size_t>(-1);

  SectionKind kind = SectionKind::kOther;
  std::string name;
  ConfigLine header;
  std::size_t defaults = kNone;  // This is the index of the inherited `defaults`, always an earlier section.
  std::vector<ConfigLine> lines;
  // This is false if any line is uncertain, or was omitted because of a condition that could not be resolved.
  bool is_certain = true;

  [[nodiscard]] bool is_backend() const { return kind == SectionKind::kBackend || kind == SectionKind::kListen; }
  [[nodiscard]] bool is_frontend() const { return kind == SectionKind::kFrontend || kind == SectionKind::kListen; }
  /// Returns true if the line is in this section itself, rather than inherited from `defaults`.
  [[nodiscard]] bool has(const ConfigLine& line) const {
    return !lines.empty() && line.file == header.file && line.number > header.number &&
           line.number <= lines.back().number;
  }
};

class Configuration {
 public:
  /// Parses `files`, which must be in the order in which HAProxy loads them. Parsing never fails, whatever the input.
  [[nodiscard]] static Configuration read(std::span<const ConfigFile> files, const ConfigEnvironment& environment);

  [[nodiscard]] const std::vector<ConfigSection>& sections() const { return sections_; }
  /// Returns the `backend` or `listen` section with this name, or null.
  [[nodiscard]] const ConfigSection* backend(std::string_view name) const;
  /// Returns the section's last line that starts with `keyword`, falling back to its `defaults`. Returns null if there
  /// is no such line, if a later `no KEYWORD` cancels it, or if a later line gives the same setting another value, as
  /// `option http-keep-alive` does after `option httpclose`.
  [[nodiscard]] const ConfigLine* find(const ConfigSection& section, std::string_view keyword) const;
  /// Returns all lines that start with `keyword`: first the inherited lines, then the section's own.
  [[nodiscard]] std::vector<const ConfigLine*> find_all(const ConfigSection& section, std::string_view keyword) const;
  /// Returns the last line in any `global` section that starts with `keyword`. Returns null if there is none, or if a
  /// later `no KEYWORD` cancels it.
  [[nodiscard]] const ConfigLine* find_global(std::string_view keyword) const;
  [[nodiscard]] std::vector<const ConfigSection*> globals() const;
  /// Returns the `chroot` line that HAProxy obeys, which is the first, or null.
  [[nodiscard]] const ConfigLine* chroot() const;
  /// Returns true if the files have a `chroot` line, even in a branch of an `.if` that this HAProxy skips.
  [[nodiscard]] bool names_chroot() const { return names_chroot_; }
  /// Returns the line's position as "FILE:LINE".
  [[nodiscard]] std::string location(const ConfigLine& line) const;
  /// Returns "FILE:LINE" for the first few lines whose meaning shoal cannot determine. Such a line has an unresolved
  /// condition or variable, or exceeds shoal's limits on the number of lines, on nesting or on the expansion of
  /// variables.
  [[nodiscard]] const std::vector<std::string>& unresolved() const { return unresolved_; }

 private:
  friend class ConfigParser;

  std::vector<std::string> file_names_;
  std::vector<ConfigSection> sections_;
  std::vector<std::size_t> globals_;
  std::map<std::string, std::size_t, std::less<>> backends_;
  std::vector<std::string> unresolved_;
  bool names_chroot_ = false;
};

}  // namespace shoal::haproxy
