#include "admin/http_client.h"

#include <algorithm>
#include <charconv>
#include <utility>

#include "admin/http_head.h"
#include "base/words.h"

namespace shoal::admin {
namespace {

constexpr std::size_t kShoalHeadBytesMax = std::size_t{8} * 1024;

enum class ResponseState : std::uint8_t { kReading, kComplete, kFailed };

/// Appends the chunks of `text` to `body`. The trailer after the last chunk is not awaited, because nothing uses it.
ResponseState read_response_chunks(std::string_view text, std::string& body) {
  for (;;) {
    const std::size_t line_end = text.find("\r\n");
    if (line_end == std::string_view::npos) return ResponseState::kReading;
    std::size_t size = 0;
    const auto [stop, error] = std::from_chars(text.data(), text.data() + line_end, size, 16);
    const bool is_size = error == std::errc{} && std::string_view("\r; \t").find(*stop) != std::string_view::npos;
    if (!is_size) return ResponseState::kFailed;
    if (size == 0) return ResponseState::kComplete;
    text.remove_prefix(line_end + 2);
    if (text.size() < 2 || text.size() - 2 < size) return ResponseState::kReading;
    if (text.substr(size, 2) != "\r\n") return ResponseState::kFailed;
    body += text.substr(0, size);
    text.remove_prefix(size + 2);
  }
}

ResponseState read_response_into(HttpResponse& response, std::string_view text, HttpReading reading) {
  std::optional<HttpResponseHead> head;
  do {
    const std::size_t end = text.find(kHttpHeadEnd);
    if (reading.is_from_shoal && std::min(end, text.size()) > kShoalHeadBytesMax) return ResponseState::kFailed;
    if (end == std::string_view::npos) return ResponseState::kReading;
    response.head = text.substr(0, end);
    text.remove_prefix(end + kHttpHeadEnd.size());
    head = parse_http_response_head(response.head);
    if (!head) return ResponseState::kFailed;
    response.status = head->first.status;
  } while (response.status < 200);
  const bool is_as_shoals = head->first.minor_version == 1 && !head->is_chunked &&
                            head->content_length.value_or(UINT64_MAX) <= reading.bytes_max;
  if (reading.is_from_shoal && !is_as_shoals) return ResponseState::kFailed;
  if (reading.is_for_head || response.status == 204 || response.status == 304) return ResponseState::kComplete;
  if (head->is_chunked) return read_response_chunks(text, response.body);
  if (head->content_length) {
    if (text.size() < *head->content_length) return ResponseState::kReading;
    text = text.substr(0, static_cast<std::size_t>(*head->content_length));
  } else if (!reading.has_ended) {
    return ResponseState::kReading;
  }
  response.body = text;
  return ResponseState::kComplete;
}

}  // namespace

std::string http_request(const ApiEndpoint& endpoint, std::string_view json, std::uint64_t from) {
  const std::string query = from == 0 ? std::string() : "?from=" + std::to_string(from);
  std::string out = std::string(to_text(endpoint.method)) + " " + std::string(endpoint.path) + query +
                    " HTTP/1.1\r\nHost: shoal\r\nConnection: close\r\n";
  if (endpoint.method == Method::kPost) {
    out += "Content-Type: application/json\r\nContent-Length: " + std::to_string(json.size()) + "\r\n";
  }
  out += "\r\n";
  out += json;
  return out;
}

std::string_view HttpResponse::field(std::string_view lower_case) const {
  for (std::string_view rest = head; !rest.empty();) {
    const std::optional<HttpField> found = parse_http_field(take_word(rest, "\r\n"));
    if (found && found->is_named(lower_case)) return found->value;
  }
  return {};
}

Result<std::optional<HttpResponse>> read_http_response(std::string_view received, HttpReading reading) {
  const bool is_too_long = received.size() > reading.bytes_max;
  // A response that is too long is truncated below. It must not count as complete because the connection has closed.
  if (is_too_long) reading.has_ended = false;
  HttpResponse response;
  const ResponseState state = read_response_into(response, received.substr(0, reading.bytes_max), reading);
  if (state == ResponseState::kComplete) return std::optional(std::move(response));
  if (state == ResponseState::kFailed) return Error{0, "the response is not valid HTTP/1"};
  if (is_too_long) return Error{0, "the response is longer than " + std::to_string(reading.bytes_max >> 10) + " KiB"};
  if (reading.has_ended) return Error{0, "the server closed the connection before its response was complete"};
  return std::optional<HttpResponse>();
}

}  // namespace shoal::admin
