#include "task/check_failure.h"

#include <algorithm>

#include "base/utf8.h"

namespace shoal::task {
namespace {

/// Converts arbitrary program output into one line of valid UTF-8 without control characters.
std::string as_one_line(std::string_view output) {
  std::string line;
  while (!output.empty()) {
    const std::size_t size = utf8_size(output);
    const std::string_view letter = output.substr(0, std::max<std::size_t>(size, 1));
    output.remove_prefix(letter.size());
    const bool is_control = letter <= " " || (letter >= "\x7f" && letter <= "\xc2\x9f");
    if (size == 0) {
      line += '?';
    } else if (!is_control) {
      line += letter;
    } else if (!line.empty() && line.back() != ' ') {
      line += ' ';
    }
  }
  if (line.ends_with(' ')) line.pop_back();
  return line;
}

}  // namespace

std::string check_failure(std::string what, std::string_view output) {
  const std::string line = as_one_line(output);
  if (!line.empty()) what.append(": ").append(line);
  return what;
}

}  // namespace shoal::task
