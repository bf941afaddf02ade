// Reads the questions that routes.lua asks shoal about passwords, and compares a password with its hash.
//
// A question is the line "LIST CLIENT USER HASH LOGIN PASSWORD", in which each word is percent-encoded. It brings the
// hash along, so the answer is always true for the list that the asking HAProxy process has loaded.
#pragma once

#include <optional>
#include <string>
#include <string_view>

namespace shoal::proxy {

struct PasswordQuestion {
  std::string list;    // This is a name in proxy.auth.
  std::string client;  // This is an IPv4 address or an IPv6 network. It is empty if the address is not valid.
  std::string user;
  std::string hash;
  std::string login;  // This is HAProxy's digest of list, user and password. A HAProxy without TLS leaves it empty.
  std::string password;
};

/// Parses a line without its line break. Returns nullopt also for a hash that proxy.auth would not accept.
[[nodiscard]] std::optional<PasswordQuestion> parse_password_question(std::string_view line);
/// Computes the hash, which can take half a second. Do not call this on the event loop.
[[nodiscard]] bool is_right_password(const PasswordQuestion& question);

}  // namespace shoal::proxy
