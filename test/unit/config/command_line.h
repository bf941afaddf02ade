// Parses command-line flags for the tests of the settings. It uses a small command table instead of the real one, so
// that the tests do not have to link the whole program.
#pragma once

#include <array>
#include <span>
#include <string>
#include <variant>

#include "cli/command_line.h"

namespace shoal::config {

inline std::variant<cli::Invocation, cli::UsageError> parse_command_line(std::span<const std::string> arguments) {
  using cli::Scope;
  static constexpr cli::Command kNameless{.name = "", .scope = Scope::kRole};
  static constexpr cli::Command kTask{.name = "task", .scope = Scope::kRole};
  static constexpr cli::Command kProxy{.name = "proxy", .scope = Scope::kRole};
  static constexpr cli::Command kSidecar{.name = "sidecar", .scope = Scope::kRole};
  static constexpr cli::Command kServers{
      .name = "servers", .scope = Scope::kCluster, .usage = "shoal servers [NAME]", .operands = {.max = 1}};
  static constexpr std::array kTable = {&kNameless, &kTask, &kProxy, &kSidecar, &kServers};
  return cli::parse_command_line(kTable, arguments);
}

}  // namespace shoal::config
