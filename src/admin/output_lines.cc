#include "admin/output_lines.h"

#include <algorithm>

#include "base/ascii.h"
#include "base/safe_text.h"

namespace shoal::admin {
namespace {

/// Removes `shape` from the front of `text` if it is there. A 0 in `shape` stands for any digit.
bool take_shape(std::string_view& text, std::string_view shape) {
  const auto fits = [](char wanted, char c) { return wanted == '0' ? is_ascii_digit(c) : c == wanted; };
  if (text.size() < shape.size() || !std::equal(shape.begin(), shape.end(), text.begin(), fits)) return false;
  text.remove_prefix(shape.size());
  return true;
}

bool is_from_own_log(std::string_view line) {
  const bool is_json = take_shape(line, R"({"time":")");
  if (!take_shape(line, "0000-00-00T00:00:00.000Z") || !take_shape(line, is_json ? R"(","level":")" : " "))
    return false;
  for (const std::string_view level : {"debug", "info", "warn", "error"}) {
    if (!take_shape(line, level)) continue;
    return is_json ? line.starts_with(R"(","event":)") : line.starts_with(' ') && line.find('=') != line.npos;
  }
  return false;
}

/// Strips shoal's own log entry from `line`. The entry starts in mid-line if the worker's output did not end with a
/// newline.
std::string_view without_own_log(std::string_view line) {
  for (std::size_t at = 0; at < line.size(); ++at) {
    if (is_from_own_log(line.substr(at))) return line.substr(0, at);
  }
  return line;
}

std::string shown_line(std::string_view line) {
  constexpr std::string_view kCutMark = "...";
  std::string out;
  while (!line.empty()) {
    if (take_shape(line, "\x1b[")) {  // Skip an ANSI colour or cursor sequence, which has numbers and then a letter.
      line.remove_prefix(std::min(line.find_first_not_of("0123456789;?"), line.size()));
      if (!line.empty() && is_ascii_letter(line[0])) line.remove_prefix(1);
      continue;
    }
    const Character next = take_character(line);
    std::string_view shown = next.is_safe ? next.bytes : "?";
    if (next.code == '\t' || next.code == '\r') shown = "  ";
    if (out.size() + shown.size() + kCutMark.size() > kOutputLineBytesMax) return out.append(kCutMark);
    out.append(shown);
  }
  out.erase(out.find_last_not_of(' ') + 1);
  return out;
}

}  // namespace

std::vector<std::string> last_output_lines(std::string_view text) {
  std::vector<std::string> lines;
  while (!text.empty() && lines.size() < kOutputLinesMax) {
    const std::size_t start = text.rfind('\n') + 1;  // If there is no newline, npos + 1 wraps to 0.
    const std::string_view line = without_own_log(text.substr(start));
    text = text.substr(0, start == 0 ? 0 : start - 1);
    if (std::string shown = shown_line(line); !shown.empty()) lines.push_back(std::move(shown));
  }
  std::reverse(lines.begin(), lines.end());
  return lines;
}

}  // namespace shoal::admin
