// Splits the output of an HAProxy runtime socket into responses. Here "master" and "worker" mean HAProxy's processes.
//
// We use interactive mode (`prompt`) with one command per line, which is the only framing that works on all versions.
// On a worker's socket, each response ends with "\n> ". On the master's socket, it ends with "\nmaster> ", or with
// "\nmaster[ReloadFailed]> " after a failed reload. The master forwards commands prefixed with "@1 " to the current
// worker.
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string_view>

namespace shoal::haproxy {

/// Finds the boundaries between responses.
struct Framing {
  bool is_master = false;

  struct End {
    std::size_t size = 0;  // The response ends at this offset in the text, before the prompt.
    std::size_t next = 0;  // The next response begins at this offset.
  };
  /// Finds the first complete prompt at or after offset `from`. If there is none yet, wait for more data and search
  /// again from the offset that resume_at() returns.
  [[nodiscard]] std::optional<End> find(std::string_view text, std::size_t from) const;
  [[nodiscard]] std::size_t resume_at(std::string_view text, std::size_t from) const;
};

/// Says which kind of process responded to the `prompt` command on a new connection.
enum class Greeting : std::uint8_t { kIncomplete, kWorker, kMaster };
[[nodiscard]] Greeting parse_greeting(std::string_view text);

/// Returns true if `text` ends with the master's prompt. If the master was relaying this connection to a worker, the
/// return of its own prompt means that the relaying has ended.
[[nodiscard]] bool ends_with_master_prompt(std::string_view text);
/// Returns true if the master replied that the addressed worker does not exist.
[[nodiscard]] bool is_no_such_worker(std::string_view reply);

}  // namespace shoal::haproxy
