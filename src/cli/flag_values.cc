#include "cli/flag_values.h"

#include <charconv>
#include <utility>

#include "config/duration.h"
#include "config/text.h"
#include "share/rule.h"

namespace shoal::cli {

bool read_whole_number(std::string_view text, std::uint32_t least, std::uint32_t most, std::uint32_t& out) {
  const auto [end, error] = std::from_chars(text.data(), text.data() + text.size(), out);
  return error == std::errc() && end == text.data() + text.size() && out >= least && out <= most;
}

bool read_time(const std::string& text, Duration most, Duration& out) {
  const auto time = config::parse_duration(text);
  out = time.value_or(Duration{});
  return out >= 1ms && out <= most;
}

std::string read_text(const std::string& value, std::string& out) {
  out = value;
  return {};
}

std::string read_up_to_a_minute(const std::string& value, Duration& out) {
  return read_time(value, 1min, out) ? "" : ": write 1ms to 1m, as in 500ms or 2s";
}

std::string read_up_to_a_day(const std::string& value, Duration& out) {
  return read_time(value, 24h, out) ? "" : ": write 1ms to 24h, as in 30s or 2m";
}

std::string read_one_backend(const std::string& value, std::string& out) {
  return out.empty() ? read_text(value, out) : ": the flag is given twice; it takes one backend";
}

std::string read_tag_filter(const std::string& value, std::vector<std::string>& tags) {
  tags.push_back(value);
  const bool is_tag = value.find('=') != std::string::npos && value[0] != '=';
  return is_tag ? "" : ": write --tag NAME=VALUE; * is a wildcard";
}

std::string read_tag_choice(const std::string& value, std::vector<std::string>& tags) {
  if (std::string wrong = read_tag_filter(value, tags); !wrong.empty()) return wrong;
  return value.find('=') + 1 == value.size() ? " has no value; write --tag NAME=VALUE" : "";
}

std::string read_backend_operand(const std::string& word, std::string& out) {
  out = word;
  if (word.find('=') == std::string::npos) return {};
  return config::in_quotes(word) + " is not a backend; name the backend first, and then the tag";
}

void note_fraction(std::string_view amount, std::vector<std::string>& notes) {
  if (std::string note = share::note_on_fraction(amount); !note.empty()) notes.push_back(std::move(note));
}

}  // namespace shoal::cli
