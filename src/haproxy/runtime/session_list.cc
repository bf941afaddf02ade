#include "haproxy/runtime/session_list.h"

namespace shoal::haproxy {
namespace {

// We estimate the size of a `show sess` reply as this many bytes per connection. Too low a value would request lists
// that do not fit into the reply buffer, and too high a value would forgo lists that do.
constexpr std::size_t kSessionLineBytes = 512;
constexpr std::size_t kSessionIdSizeMax = 18;

/// Returns the text after `key`, up to the next space or comma. Returns an empty string if `key` is missing.
std::string_view session_field(std::string_view line, std::string_view key) {
  const std::size_t at = line.find(key);
  if (at == std::string_view::npos) return {};
  line.remove_prefix(at + key.size());
  return line.substr(0, line.find_first_of(" ,"));
}

}  // namespace

std::optional<ListedSession> parse_session(std::string_view line) {
  const std::size_t end = line.find_first_not_of("0123456789abcdef", 2);
  if (!line.starts_with("0x") || end <= 2 || end > kSessionIdSizeMax || line[end] != ':') return std::nullopt;
  // `scb` starts with the state of the server connection (HAProxy's `enum sc_state`). Values below 8 mean that it is
  // not yet established.
  const std::string_view state = session_field(line, " scb=[");
  return ListedSession{line.substr(0, end), session_field(line, " be="), session_field(line, " srv="),
                       state.size() == 1 && state[0] < '8'};
}

bool session_list_fits(const Info& process, std::size_t reply_bytes) {
  return process.connections.value_or(0) < reply_bytes / kSessionLineBytes;
}

}  // namespace shoal::haproxy
