// The client's half of HTTP/1.1, without I/O. It writes requests for the control socket, and reads the responses of
// shoal and of other servers.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "admin/endpoints.h"
#include "base/result.h"

namespace shoal::admin {

/// `json` is the body of a POST; empty for a GET.
/// `from`: of an endpoint that takes it; 0 is left out.
[[nodiscard]] std::string http_request(const ApiEndpoint& endpoint, std::string_view json, std::uint64_t from = 0);

struct HttpResponse {
  int status = 0;
  std::string head;  // Holds the status line and the headers.
  std::string body;  // A chunked body is already decoded.

  /// Returns the value of the first header with this name, or an empty string if there is none.
  [[nodiscard]] std::string_view field(std::string_view lower_case) const;
  bool operator==(const HttpResponse&) const = default;
};

inline constexpr std::size_t kHttpResponseBytesMax = std::size_t{32} * 1024;

struct HttpReading {
  bool is_for_head = false;  // The request's method was HEAD, so the response has no body.
  bool has_ended = false;    // The connection has ended, so no more bytes will arrive.
  // The response must be as a shoal writes it: HTTP/1.1, with a short head and a Content-Length. A connection that ends
  // early then cannot look like a short list.
  bool is_from_shoal = false;
  std::size_t bytes_max = kHttpResponseBytesMax;  // This includes the head and the framing of the chunks.
};

/// The limit holds the largest list of members: 100,000 of some 600 bytes.
inline constexpr HttpReading kFromShoal{.is_from_shoal = true, .bytes_max = std::size_t{64} * 1024 * 1024};

/// Reads a response from `received`, which holds all bytes so far. Returns nullopt if more bytes are needed, which is
/// never the case once the connection has ended. Interim (1xx) responses are skipped.
[[nodiscard]] Result<std::optional<HttpResponse>> read_http_response(std::string_view received, HttpReading reading);

}  // namespace shoal::admin
