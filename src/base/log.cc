#include "base/log.h"

#include <algorithm>
#include <array>
#include <cstdio>
#include <utility>

#include "base/safe_text.h"
#include "base/utc.h"

namespace shoal {
namespace {

// A longer value is cut, so that one from outside cannot push the fields behind it out of the line.
constexpr std::size_t kValueBytesMax = 1024;

constexpr bool is_plain(char c) { return c >= ' ' && c <= '~' && c != '"' && c != '\\'; }

/// A line that is cut rather than grown, at whole fields and whole characters: a cut line is still a valid one.
class Line {
 public:
  void put(std::string_view text) {
    if (text.size() > room()) {
      overflow_ = true;
      return;
    }
    std::memcpy(data_ + size_, text.data(), text.size());
    size_ += text.size();
  }
  void put(char c) { put(std::string_view(&c, 1)); }
  void number(std::int64_t value) {
    char digits[32];
    std::snprintf(digits, sizeof digits, "%lld", static_cast<long long>(value));
    put(std::string_view(digits));
  }
  /// With unsafe characters escaped. Of a long value its beginning and "...".
  void plain(std::string_view value) { put_cut(value, false); }
  /// The same in quotes, with quotes and backslashes escaped: one value can never forge a second line or field.
  void quoted(std::string_view value) { put_cut(value, true); }
  /// The same for as much of `value` as leaves `reserve` bytes free. How many of its bytes that was.
  std::size_t quoted_piece(std::string_view value, std::size_t reserve) {
    put('"');
    const std::size_t taken = put_escaped(value, true, room() - std::min(room(), reserve + 1));
    put('"');
    return taken;
  }
  /// Whatever `f` puts, or nothing and false when it does not fit.
  template <typename F>
  bool whole(F&& f) {
    const std::size_t before = size_;
    overflow_ = false;
    f();
    if (overflow_) size_ = before;
    return !overflow_;
  }
  std::string_view finish(bool json) {
    if (json) data_[size_++] = '}';
    data_[size_++] = '\n';
    return {data_, size_};
  }

 private:
  static constexpr std::string_view kCut = "...";
  static constexpr std::size_t kTailBytes = 2;  // The brace and the newline.

  [[nodiscard]] std::size_t room() const { return sizeof data_ - kTailBytes - size_; }
  void put_cut(std::string_view value, bool is_quoted) {
    const std::string_view quote = is_quoted ? "\"" : "";
    const std::size_t limit = std::min(room(), kValueBytesMax);
    put(quote);
    const std::size_t reserve = kCut.size() + 2 * quote.size();
    if (put_escaped(value, is_quoted, limit - std::min(limit, reserve)) < value.size()) put(kCut);
    put(quote);
  }
  /// As many whole characters as fit into `limit` bytes. How many bytes of `value` that was.
  std::size_t put_escaped(std::string_view value, bool is_quoted, std::size_t limit) {
    const std::size_t end = size_ + limit;
    // Most values need no escape at all, and to decode each of their characters took 7% of a busy sidecar's time.
    const std::string_view fitting = value.substr(0, limit);
    auto taken = static_cast<std::size_t>(std::find_if_not(fitting.begin(), fitting.end(), is_plain) - fitting.begin());
    if (taken > 0) put(value.substr(0, taken));
    value.remove_prefix(taken);
    while (!value.empty()) {
      const Character c = take_character(value);
      FixedString<6> unit = c.is_safe ? FixedString<6>(c.bytes) : unicode_escape(c.is_utf8 ? c.code : 0xfffd);
      if (is_quoted && c.code == '"') unit = FixedString<6>("\\\"");
      if (is_quoted && c.code == '\\') unit = FixedString<6>("\\\\");
      if (size_ + unit.size() > end) break;
      put(unit.view());
      taken += c.bytes.size();
    }
    return taken;
  }

  char data_[Log::kLineBytesMax];
  std::size_t size_ = 0;
  bool overflow_ = false;
};

bool needs_quotes(std::string_view value) {
  if (value.empty()) return true;
  for (const char c : value) {
    const auto byte = static_cast<unsigned char>(c);
    if (byte <= 0x20 || byte >= 0x7f || c == '"' || c == '\\' || c == '=') return true;
  }
  return false;
}

void put_time(Line& line, std::int64_t wall_ms) {
  line.put(utc_text(wall_ms / 1000, '-', 'T').view());
  char text[40];
  std::snprintf(text, sizeof text, ".%03dZ", static_cast<int>(wall_ms % 1000));
  line.put(std::string_view(text));
}

void put_value(Line& line, const Field& field, bool json) {
  switch (field.kind) {
    case Field::Kind::kText:
      if (json || needs_quotes(field.text)) {
        line.quoted(field.text);
      } else {
        line.plain(field.text);
      }
      return;
    case Field::Kind::kNumber:
    case Field::Kind::kDuration: line.number(field.number); return;
    case Field::Kind::kBool: line.put(field.number != 0 ? "true" : "false"); return;
  }
}

void put_start(Line& line, bool json, std::int64_t wall_ms, LogLevel level, std::string_view event) {
  line.put(json ? "{\"time\":\"" : "");
  put_time(line, wall_ms);
  if (json) {
    line.put("\",\"level\":\"");
    line.put(to_text(level));
    line.put("\",\"event\":");
    line.quoted(event);
  } else {
    line.put(' ');
    line.put(to_text(level));
    line.put(' ');
    line.plain(event);
  }
}

void put_key(Line& line, bool json, std::string_view key) {
  line.put(json ? "," : " ");
  if (json) line.quoted(key);
  if (!json) line.put(key);
  line.put(json ? ':' : '=');
}

void put_fields(Line& line, bool json, std::span<const Field> fields, Log::Editor editor) {
  for (Field field : fields) {
    std::array<char, kValueBytesMax> edited;
    if (editor != nullptr && field.kind == Field::Kind::kText) field.text = editor(field.key, field.text, edited);
    const bool fits = line.whole([&] {
      put_key(line, json, field.key);
      put_value(line, field, json);
    });
    if (!fits) break;
  }
}

}  // namespace

std::string_view to_text(LogLevel level) {
  switch (level) {
    case LogLevel::kDebug: return "debug";
    case LogLevel::kInfo: return "info";
    case LogLevel::kWarn: return "warn";
    case LogLevel::kError: return "error";
  }
  SHOAL_UNREACHABLE();
}

void Log::write(LogLevel level, std::string_view event, std::initializer_list<Field> fields) {
  if (const Tap tap = std::exchange(tap_, nullptr)) {
    Line line;
    line.plain(event);
    put_fields(line, false, fields, editor_);
    const std::string_view text = line.finish(false);
    tap(tap_context_, level, text.substr(0, text.size() - 1));
    tap_ = tap;
  }
  const bool is_kept = keeper_ != nullptr && level >= LogLevel::kInfo;
  const bool is_detail =
      filter_ != nullptr && level >= LogLevel::kInfo && filter_(filter_context_, level, event, fields);
  const bool is_shown = enabled(is_detail ? LogLevel::kDebug : level);
  if (!is_kept && !is_shown) return;
  const std::int64_t wall_ms = wall_clock_();
  const auto give = [&](bool json, auto&& to) {
    Line line;
    put_start(line, json, wall_ms, level, event);
    put_fields(line, json, fields, editor_);
    to(line.finish(json));
  };
  const bool json = format_ == LogFormat::kJson;
  if (is_kept) {
    give(true, [&](std::string_view text) {
      keeper_(keeper_context_, text.substr(0, text.size() - 1));
      if (json && is_shown) sink_(context_, text);
    });
    if (json) return;
  }
  if (is_shown) give(json, [&](std::string_view text) { sink_(context_, text); });
}

void Log::print(LogLevel level, std::string_view event, std::span<const Field> fields) {
  if (!enabled(level)) return;
  Line line;
  const bool json = format_ == LogFormat::kJson;
  put_start(line, json, wall_clock_(), level, event);
  put_fields(line, json, fields, editor_);
  sink_(context_, line.finish(json));
}

std::size_t Log::write_text(std::string_view event, std::initializer_list<Field> fields, std::string_view text,
                            bool partial) {
  constexpr std::size_t kForPartial = sizeof ",\"partial\":true";
  Line line;
  const bool json = format_ == LogFormat::kJson;
  put_start(line, json, wall_clock_(), LogLevel::kInfo, event);
  put_fields(line, json, fields, nullptr);
  put_key(line, json, "line");
  const std::size_t taken = line.quoted_piece(text, kForPartial);
  if (partial || taken < text.size()) {
    put_key(line, json, "partial");
    line.put("true");
  }
  sink_(context_, line.finish(json));
  return taken;
}

}  // namespace shoal
