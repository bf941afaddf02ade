// Fix builds the correction for one problem (a finding) that `shoal doctor` has found in haproxy.cfg. Each method
// records an edit together with its description for the user, so that the two cannot disagree.
#pragma once

#include <cstdint>
#include <map>
#include <string>
#include <string_view>
#include <utility>

#include "haproxy/advice/config_advice.h"

namespace shoal::haproxy {

/// Classifies the lines of a frontend or backend. The rules are listed in the order in which HAProxy runs them, and
/// HAProxy warns if a file has them in a different order.
enum class Stage : std::uint8_t {
  kOption,
  kConnection,  // This covers `tcp-request connection` and `tcp-request session`.
  kContent,     // This covers `tcp-request content`.
  kMonitor,
  kRequest,
  kRedirect,
  kUseBackend,
  kUseServer,
  kResponse,
  kAfterResponse,
  kServer,
};
[[nodiscard]] Stage stage_of(const ConfigLine& line);

/// Finds where to insert a new line in a section. Results are cached, because a long section may need many fixes.
class LinePlaces {
 public:
  /// Returns an edit that inserts a line before the section's rules of `stage`, or after them if `is_last` is true. The
  /// caller copies the edit and fills in its text.
  [[nodiscard]] const ConfigEdit& find(const ConfigSection& section, Stage stage, bool is_last);
  [[nodiscard]] bool is_first_of_its_stage(const ConfigSection& section, const ConfigLine& line);

 private:
  std::map<std::pair<const ConfigSection*, int>, ConfigEdit> places_;
  std::map<std::pair<const ConfigSection*, Stage>, const ConfigLine*> firsts_;
};

/// A Fix refers to an element of the list of findings, so it is valid only until the next finding is added.
class Fix {
 public:
  /// `cause` is the line that the finding is about.
  Fix(ConfigAdvice& advice, const ConfigLine& cause, LinePlaces& places)
      : advice_(advice), cause_(cause), places_(places) {}

  /// Inserts `lines`, which are separated by newlines and must all belong to one Stage. Rules go before the existing
  /// rules of that stage, and servers go at the end of the section.
  Fix& write(const ConfigSection& section, std::string_view lines);
  Fix& write_last(const ConfigSection& section, std::string_view lines);
  Fix& write_above(const ConfigSection& section, const ConfigLine& line, std::string_view lines);
  /// Replaces `line` with `text` if the line is in `section` itself. If `line` is null or inherited from `defaults`,
  /// where other sections may need it, this adds `text` to the section instead.
  Fix& write_instead(const ConfigSection& section, const ConfigLine* line, std::string_view text);
  Fix& add_section_above(const ConfigSection& section, std::string_view lines);
  Fix& append(const ConfigLine& line, std::string_view words);
  /// Replaces the keyword `word` and its arguments with `words`, which may be empty. `values` is the number of
  /// arguments that `word` has.
  Fix& replace(const ConfigLine& line, std::string_view word, std::uint32_t values, std::string_view words);
  Fix& replace_word(const ConfigLine& line, std::uint32_t index, std::string_view words);
  Fix& replace_text(const ConfigLine& line, std::string_view old, std::string_view text);
  Fix& remove(const ConfigLine& line);
  /// Changes a setting in shoal's own TOML file, under [haproxy.backend.NAME], or under [haproxy] if `backend` is
  /// empty.
  Fix& set(std::string_view backend, std::string_view key, std::string_view value);
  Fix& create_hold_script(std::string_view path);
  /// Adds a remark on what the user must decide or know about the edits. Call this after all other methods.
  Fix& note(std::string_view text);

 private:
  Fix& insert(ConfigEdit place, const ConfigSection& section, std::string_view lines, std::string_view where);
  Fix& describe(std::string_view verb, std::string_view code, const std::string& where);
  [[nodiscard]] std::string name_of(const ConfigLine& line) const;

  ConfigAdvice& advice_;
  const ConfigLine& cause_;
  LinePlaces& places_;
  std::string last_where_;
};

}  // namespace shoal::haproxy
