// {addr}, {port} and {fd} (or {fdport}) in the words of worker.command; `{{` is a brace. A brace that begins no {word}
// is itself, so that `awk '{ print }'` and JSON pass unharmed. Of a service with a name: {port_grpc} and {fd_grpc}.
// {state_directory} is the worker's directory for data.
#pragma once

#include <cstdint>
#include <span>
#include <string>
#include <string_view>

#include "config/config.h"

namespace shoal::config {

struct PlaceholderValues {
  struct Service {
    std::string_view name;  // Empty: it has none.
    std::uint16_t port = 0;
    int fd = 0;  // The listening socket's number in the worker.
  };
  std::string_view addr;              // The address that peers reach.
  std::span<const Service> services;  // At least one; {port} and {fd} are the first one's.
  std::string_view state_directory{};
};

/// Returns the first directory in the variable STATE_DIRECTORY, which systemd sets, or "".
[[nodiscard]] std::string_view state_directory_in(std::span<const std::string> variables);

/// The first {word} that is none of these, braces included; empty when all is well. Any service may be named.
[[nodiscard]] std::string_view unknown_placeholder(std::string_view word);
/// The first that names a service which is not there.
[[nodiscard]] std::string_view placeholder_without_service(std::string_view word, std::span<const Service> services);

/// Whether {fd} stands in it, and would be filled in.
[[nodiscard]] bool names_fd(std::string_view word);
/// Returns true if {port} or a descriptor would be filled in.
[[nodiscard]] bool names_socket(std::string_view word);
[[nodiscard]] bool names_state_directory(std::string_view word);

/// Whether {port} stands in it as a server is told what to bind: `{port}`, `--port={port}`, `0.0.0.0:{port}`,
/// `sh -c "server -p {port}"`; not as a part of a name, as in `web-{port}.pid`.
[[nodiscard]] bool names_port_to_bind(std::string_view word);

/// REQUIRES: unknown_placeholder(word) and placeholder_without_service(word) are empty.
[[nodiscard]] std::string fill_placeholders(std::string_view word, const PlaceholderValues& values);
/// Fills in a variable of worker.env. Unknown placeholders and other braces stay, because the value may be a password
/// or a template. `{{port}` gives `{port}`.
[[nodiscard]] std::string fill_variable(std::string_view word, const PlaceholderValues& values);

}  // namespace shoal::config
