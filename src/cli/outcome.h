// Outcome holds a command's output and exit code.
#pragma once

#include <string>
#include <string_view>
#include <vector>

#include "base/result.h"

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
  // If `errors` has indented items or notes, this gives the failure as a single line, for error_of() to return.
  std::string summary{};
};

[[nodiscard]] Outcome failed(int exit_code, std::string error);
/// The error's code is the exit code.
[[nodiscard]] Outcome failed(const Error& error);
/// Records one of several failures. The outcome gets their exit code if they all have the same one, and otherwise 1.
void add_failure(Outcome& out, int exit_code);
/// Adds an error that consists of a headline, and one indented line for each item.
void add_error_list(Outcome& out, std::string headline, const std::vector<std::string>& items);
/// Returns the exit code and the errors in one line, for a command that has run another command as one of its steps.
[[nodiscard]] Error error_of(const Outcome& outcome);

/// Returns `{"key":"value"}` followed by a newline.
[[nodiscard]] std::string json_line(std::string_view key, std::string_view value);

}  // namespace shoal::cli
