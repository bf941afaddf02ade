// The client's half of HTTP/1.1, without I/O. It has a request and a parser for the control socket, and a reader for
// the short responses of other servers.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "admin/endpoints.h"
#include "base/bytes.h"
#include "base/result.h"

namespace shoal::admin {

/// `json` is the body of a POST; empty for a GET.
/// `from`: of an endpoint that takes it; 0 is left out.
[[nodiscard]] std::string http_request(const ApiEndpoint& endpoint, std::string_view json, std::uint64_t from = 0);

/// One answer. It must have a Content-Length, since a connection that ends early must not look like a short list.
class HttpResponseParser {
 public:
  static constexpr std::size_t kHeadMax = 8 * 1024;
  /// The largest list of members: 100,000 of some 600 bytes.
  static constexpr std::size_t kBodyMax = std::size_t{64} * 1024 * 1024;

  enum class State : std::uint8_t {
    kReading,
    kComplete,  // status() and body() are good. Further bytes are ignored.
    kFailed,    // This is no answer of a shoal.
  };
  State on_bytes(Bytes bytes);
  [[nodiscard]] State state() const { return state_; }
  [[nodiscard]] int status() const { return status_; }
  [[nodiscard]] const std::string& body() const { return body_; }

 private:
  void take_head(std::string_view text);

  State state_ = State::kReading;
  std::string head_;
  bool in_body_ = false;
  std::string body_;
  std::size_t body_wanted_ = 0;
  int status_ = 0;
};

struct HttpResponse {
  int status = 0;
  std::string head;  // Holds the status line and the headers.
  std::string body;  // A chunked body is already decoded.

  /// Returns the value of the first header with this name, or an empty string if there is none.
  [[nodiscard]] std::string_view field(std::string_view lower_case) const;
  bool operator==(const HttpResponse&) const = default;
};

/// Limits a response of read_http_response, including its head and the framing of its chunks.
inline constexpr std::size_t kHttpResponseBytesMax = std::size_t{32} * 1024;

struct HttpReading {
  bool is_for_head = false;  // The request's method was HEAD, so the response has no body.
  bool has_ended = false;    // The connection has ended, so no more bytes will arrive.
};

/// Reads a short response of any server from `received`, which holds all bytes so far. Returns nullopt if more bytes
/// are needed, which is never the case once the connection has ended. Interim (1xx) responses are skipped.
[[nodiscard]] Result<std::optional<HttpResponse>> read_http_response(std::string_view received, HttpReading reading);

}  // namespace shoal::admin
