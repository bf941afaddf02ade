// TappedLog captures log output so that a test can inspect it.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>
#include <utility>

#include "base/log.h"

namespace shoal::test {

class TappedLog {
 public:
  TappedLog() { log.set_tap(&append, &text_); }
  TappedLog(const TappedLog&) = delete;
  TappedLog& operator=(const TappedLog&) = delete;

  /// Returns everything logged since the last call, at any level. Each line has the form "level: event key=value\n".
  [[nodiscard]] std::string take() { return std::exchange(text_, {}); }

  Log log{LogLevel::kInfo, LogFormat::kText, &discard, nullptr, &epoch};

 private:
  static void append(void* text, LogLevel level, std::string_view line) {
    static_cast<std::string*>(text)->append(to_text(level)).append(": ").append(line).append("\n");
  }
  static void discard(void*, std::string_view) {}
  static std::int64_t epoch() { return 0; }

  std::string text_;
};

}  // namespace shoal::test
