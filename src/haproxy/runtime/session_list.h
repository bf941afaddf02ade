// The reply to `show sess`: one line for each request or TCP connection.
//
//   0x7fc19803a6f0: proto=tcpv4 src=10.0.0.9:55946 fe=www be=web srv=one ts=00 ... scb=[5,11h,fd=14] exp=1s
#pragma once

#include <cstddef>
#include <optional>
#include <string_view>

#include "haproxy/runtime/runtime_codec.h"

namespace shoal::haproxy {

/// Borrows from its line.
struct ListedSession {
  std::string_view id;  // Its address in hex, for `shutdown session`.
  std::string_view backend;
  std::string_view server;
  /// HAProxy repeats such a request when its connect times out. Shut down, it is lost and its client gets no response.
  bool is_connecting = false;
};

[[nodiscard]] std::optional<ListedSession> parse_session(std::string_view line);

/// Whether that process's list is likely to fit into a reply of so many bytes.
[[nodiscard]] bool session_list_fits(const Info& process, std::size_t reply_bytes);

}  // namespace shoal::haproxy
