// `shoal keys` lists and changes the gossip keys of the whole cluster.
#pragma once

#include <unistd.h>

#include <cerrno>
#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include "admin/api.h"
#include "app/command_context.h"
#include "base/saved_text.h"
#include "cli/command.h"
#include "cli/show/control_answer.h"
#include "config/exit_codes.h"
#include "config/text.h"
#include "config/values.h"

namespace shoal::app::keys_command {

inline constexpr std::string_view kHelp =
    "Usage: shoal keys list [-o json]\n"
    "       shoal keys install|use|remove KEY\n\n"
    "list     Shows how many members have each key, and how many encrypt with it.\n"
    "install  Adds a decryption key to every member.\n"
    "use      Makes every member encrypt with an installed key.\n"
    "remove   Removes a key from every member, unless it is in use.\n\n"
    "Examples:\n"
    "  shoal keys list\n"
    "  shoal keygen > new.key   # These four steps rotate the key.\n"
    "  shoal keys install - < new.key\n"
    "  shoal keys use - < new.key\n"
    "  shoal keys remove - < old.key\n\n"
    "Each step must succeed everywhere before the next. The change survives a restart only with\n"
    "gossip.keyring_file. Other users of the host can see a KEY on the command line; `-` reads stdin.\n\n";

struct Options {
  std::string key;  // "-" stands for the first line of stdin.
};

/// Reads one line and trims its whitespace. Returns an empty string if there is no input.
inline std::string read_line(int fd) {
  constexpr std::size_t kLineMax = 4096;
  std::string out;
  while (out.size() < kLineMax) {
    char c = 0;
    const ssize_t size = ::read(fd, &c, 1);
    if (size < 0 && errno == EINTR) continue;
    if (size <= 0 || c == '\n') break;
    out += c;
  }
  return std::string(trimmed(without_byte_order_mark(out)));
}

inline cli::Outcome list(const NoOptions& /*options*/, Client& client) {
  return client.tell({"/v1/keys"}, cli::tell_key_list);
}

inline cli::Outcome send_key(admin::ApiPath path, const Options& options, Client& client) {
  const std::string key = options.key == "-" ? read_line(STDIN_FILENO) : options.key;
  if (key.empty()) return cli::failed(config::kExitUsage, "there is no key on stdin");
  std::vector<std::uint8_t> bytes;
  const std::string wrong = config::read_key(key, bytes);
  if (!wrong.empty()) return cli::failed(config::kExitUsage, "the key " + wrong);
  return client.tell({path}, cli::tell_key_change, to_json(admin::KeyRequest{key}));
}

inline cli::Outcome install(const Options& options, Client& client) {
  return send_key("/v1/keys/install", options, client);
}

inline cli::Outcome use(const Options& options, Client& client) { return send_key("/v1/keys/use", options, client); }

inline cli::Outcome remove(const Options& options, Client& client) {
  return send_key("/v1/keys/remove", options, client);
}

inline constexpr cli::Command kList{
    .name = "keys list",
    .scope = cli::Scope::kCluster,
    .overview = "  shoal keys list|install|use|remove    Change the keys of the whole cluster.\n",
    .help = kHelp,
    .completion = {.summary = "change the keys of the cluster", .omitted_flags = "--join"},
    .usage = "shoal keys list",
    .run = asks<list>,
};

inline constexpr cli::Command kInstall{
    .name = "keys install",
    .scope = cli::Scope::kCluster,
    .usage = "shoal keys install KEY (- reads it from stdin)",
    .operands = {.min = 1, .max = 1, .read = cli::first_operand<&Options::key>},
    .run = asks<install>,
};

inline constexpr cli::Command kUse{
    .name = "keys use",
    .scope = cli::Scope::kCluster,
    .usage = "shoal keys use KEY (- reads it from stdin)",
    .operands = {.min = 1, .max = 1, .read = cli::first_operand<&Options::key>},
    .run = asks<use>,
};

inline constexpr cli::Command kRemove{
    .name = "keys remove",
    .scope = cli::Scope::kCluster,
    .usage = "shoal keys remove KEY (- reads it from stdin)",
    .operands = {.min = 1, .max = 1, .read = cli::first_operand<&Options::key>},
    .run = asks<remove>,
};

}  // namespace shoal::app::keys_command
