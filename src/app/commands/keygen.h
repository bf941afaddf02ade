// `shoal keygen` prints a new gossip key.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>

#include "app/cli/output.h"
#include "app/command_context.h"
#include "base/base64.h"
#include "cli/command.h"
#include "reactor/system.h"

namespace shoal::app::keygen_command {

inline constexpr std::string_view kHelp =
    "Usage: shoal keygen [-o json]\n\n"
    "Prints 32 random bytes in base64, a key for SHOAL_GOSSIP_KEY, gossip.key or a keyring file.\n\n"
    "Examples:\n"
    "  shoal keygen   # Give the same key to every proxy, sidecar and task.\n";

inline int run(CommandContext& context) {
  std::uint8_t key[32];
  reactor::fill_with_entropy(key);
  std::uint8_t memory[base64_size(sizeof key)];
  ByteWriter text(memory);
  base64_encode(text, key);
  const std::string line(as_text(text.written()));
  return print(context.format().json ? cli::json_line("key", line) : line + "\n");
}

inline constexpr cli::Command kCommand{
    .name = "keygen",
    .overview = "  shoal keygen                          Print a new key.\n",
    .help = kHelp,
    .completion = {.summary = "generate a key"},
    .usage = "shoal keygen",
    .run = run,
};

}  // namespace shoal::app::keygen_command
