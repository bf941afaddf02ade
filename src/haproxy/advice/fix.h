// The fix of one finding. Each step adds an edit and the words that describe it, so that the two cannot disagree.
#pragma once

#include <cstdint>
#include <map>
#include <string>
#include <string_view>
#include <utility>

#include "haproxy/advice/config_advice.h"

namespace shoal::haproxy {

/// The kinds of lines in a proxy's section. HAProxy warns of rules that are written in another order.
enum class Stage : std::uint8_t {
  kOption,
  kConnection,  // `tcp-request connection` and `session`
  kContent,     // `tcp-request content`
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

/// Where a new line belongs in its section. It remembers, because a long section may have many findings.
class LinePlaces {
 public:
  /// An insertion without its text.
  [[nodiscard]] const ConfigEdit& find(const ConfigSection& section, Stage stage, bool is_last);
  [[nodiscard]] bool is_first_of_its_stage(const ConfigSection& section, const ConfigLine& line);

 private:
  std::map<std::pair<const ConfigSection*, int>, ConfigEdit> places_;
  std::map<std::pair<const ConfigSection*, Stage>, const ConfigLine*> firsts_;
};

/// Valid until the next finding is reported.
class Fix {
 public:
  /// `cause`: the line that the finding is about.
  Fix(ConfigAdvice& advice, const ConfigLine& cause, LinePlaces& places)
      : advice_(advice), cause_(cause), places_(places) {}

  /// Lines of one stage, with line feeds between them. A rule becomes the first of its kind; a server, the last.
  Fix& write(const ConfigSection& section, std::string_view lines);
  Fix& write_last(const ConfigSection& section, std::string_view lines);
  Fix& write_above(const ConfigSection& section, const ConfigLine& line, std::string_view lines);
  /// In place of `line` if that is the section's own. A line of `defaults` stays for the other sections.
  Fix& write_instead(const ConfigSection& section, const ConfigLine* line, std::string_view text);
  Fix& add_section_above(const ConfigSection& section, std::string_view lines);
  Fix& append(const ConfigLine& line, std::string_view words);
  /// `word` and so many values after it. Empty `words` remove them.
  Fix& replace(const ConfigLine& line, std::string_view word, std::uint32_t values, std::string_view words);
  Fix& replace_word(const ConfigLine& line, std::uint32_t index, std::string_view words);
  Fix& replace_text(const ConfigLine& line, std::string_view old, std::string_view text);
  Fix& remove(const ConfigLine& line);
  /// `backend` is empty for a setting of [haproxy].
  Fix& set(std::string_view backend, std::string_view key, std::string_view value);
  Fix& create_hold_script(std::string_view path);
  /// What a person has to decide, or to know about the edits. It comes last.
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
