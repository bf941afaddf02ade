// Outcome holds a command's output and exit code.
#pragma once

#include <string>
#include <string_view>
#include <vector>

namespace shoal::cli {

inline constexpr int kExitFailed = 1;      // The command was rejected, or succeeded on only some members.
inline constexpr int kExitTemporary = 75;  // The command timed out while waiting for a response or a result.

/// This is the error message for a response that cannot be parsed.
inline constexpr const char* kNoShoalAnswers = "the program on this socket is not shoal, or an incompatible version";

struct Format {
  bool json = false;
  bool has_colours = false;
};

struct Outcome {
  int exit_code = 0;
  std::string out;                  // This goes to stdout.
  std::vector<std::string> errors;  // Each of these is a line on stderr.
};

[[nodiscard]] Outcome failed(int exit_code, std::string error);

/// Returns `{"key":"value"}` followed by a newline.
[[nodiscard]] std::string json_line(std::string_view key, std::string_view value);

}  // namespace shoal::cli
