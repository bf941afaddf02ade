// ConfigLines collects the text of the proxy's haproxy.cfg, section by section.
#pragma once

#include <initializer_list>
#include <string>
#include <string_view>
#include <utility>

#include "base/words.h"

namespace shoal::proxy {

class ConfigLines {
 public:
  using Parts = std::initializer_list<std::string_view>;

  /// Begins a section, whose first line consists of `parts`.
  void section(Parts parts) { append("\n", parts); }
  /// Adds one indented line that consists of `parts`.
  void line(Parts parts) { append("    ", parts); }
  /// Adds each of `all` as an indented line.
  void lines(Parts all) {
    for (const std::string_view one : all) line({one});
  }
  /// Adds each line of `text` as an indented line.
  void block(std::string_view text) {
    while (!text.empty()) line({take_until(text, '\n')});
  }
  void unindented(Parts parts) { append("", parts); }

  [[nodiscard]] std::string take_text() { return std::move(text_); }

 private:
  void append(std::string_view start, Parts parts) {
    text_ += start;
    for (const std::string_view part : parts) text_ += part;
    text_ += '\n';
  }

  std::string text_;
};

}  // namespace shoal::proxy
