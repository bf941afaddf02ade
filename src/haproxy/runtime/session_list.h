// Parses HAProxy's reply to `show sess`, which has one line per request or TCP connection:
//
//   0x7fc19803a6f0: proto=tcpv4 src=10.0.0.9:55946 fe=www be=web srv=one ts=00 ... scb=[5,11h,fd=14] exp=1s
#pragma once

#include <cstddef>
#include <optional>
#include <string_view>

#include "haproxy/runtime/runtime_codec.h"

namespace shoal::haproxy {

/// The string views point into the parsed line.
struct ListedSession {
  std::string_view id;  // This is the hex address that `shutdown session` takes.
  std::string_view backend;
  std::string_view server;
  /// This is true while HAProxy is still connecting to the server. Do not shut down such a session, because the client
  /// would get no response, whereas HAProxy retries the request if the connect times out.
  bool is_connecting = false;
};

[[nodiscard]] std::optional<ListedSession> parse_session(std::string_view line);

/// Returns true if the process's `show sess` output is likely to fit into `reply_bytes`.
[[nodiscard]] bool session_list_fits(const Info& process, std::size_t reply_bytes);

}  // namespace shoal::haproxy
