// What a command prints, and what it exits with.
#pragma once

#include <string>
#include <string_view>
#include <vector>

namespace shoal::cli {

inline constexpr int kExitFailed = 1;      // The command was refused, or not carried out everywhere.
inline constexpr int kExitTemporary = 75;  // No answer, or no verdict, came in time.

/// This is the error for an answer that cannot be read.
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

/// Returns a line with a JSON object that has only this member.
[[nodiscard]] std::string json_line(std::string_view key, std::string_view value);

}  // namespace shoal::cli
