// Parses a file in the syntax of systemd's EnvironmentFile, which systemd.exec(5) describes. The aim is to get exactly
// the variables that a unit gets, so the parser forgives nothing that systemd does not, such as a byte-order mark.
#pragma once

#include <cstddef>
#include <map>
#include <string>
#include <string_view>
#include <vector>

namespace shoal::config {

struct EnvironmentFile {
  struct Variable {
    std::string value;
    std::size_t line = 0;
  };
  /// A Slip is a line that systemd ignores, or reads differently than its author has probably meant.
  struct Slip {
    std::size_t line = 0;
    std::string_view text;  // This is a constant, because any part of the file may be a secret.
  };
  static constexpr std::size_t kSlipsMax = 16;

  std::map<std::string, Variable, std::less<>> variables;
  std::vector<Slip> slips;
};

[[nodiscard]] EnvironmentFile parse_environment_file(std::string_view bytes);

/// Returns true if the value seems to have swallowed another assignment, which may be that of a secret.
[[nodiscard]] bool holds_assignment(std::string_view value);

}  // namespace shoal::config
