// Reads the prompts between the answers of HAProxy's runtime socket, a worker's and the master's.
//
// Framing (the only one that holds on all versions): interactive mode (`prompt`), one command a line, and the end of
// each answer is "\n> ". On the master's socket it is "\nmaster> ", or "\nmaster[ReloadFailed]> " after a reload that
// failed, and "@1 " in front of a command sends it to the current worker.
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string_view>

namespace shoal::haproxy {

/// Where one answer ends and the next begins.
struct Framing {
  bool is_master = false;

  struct End {
    std::size_t size = 0;  // The answer's, from the beginning of the text.
    std::size_t next = 0;  // Where the next one begins.
  };
  /// The first end at or after `from`. Nothing while it is not complete; then `resume_at` is where to go on looking
  /// when more has come.
  [[nodiscard]] std::optional<End> find(std::string_view text, std::size_t from) const;
  [[nodiscard]] std::size_t resume_at(std::string_view text, std::size_t from) const;
};

/// What came after `prompt` on a new connection.
enum class Greeting : std::uint8_t { kIncomplete, kWorker, kMaster };
[[nodiscard]] Greeting parse_greeting(std::string_view text);

/// The master speaks again on a connection that was a session with its worker: that one has ended.
[[nodiscard]] bool ends_with_master_prompt(std::string_view text);
/// The master's answer to a line for a worker that it does not have any more.
[[nodiscard]] bool is_no_such_worker(std::string_view reply);

}  // namespace shoal::haproxy
