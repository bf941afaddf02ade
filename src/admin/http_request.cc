#include "admin/http_request.h"

#include <algorithm>
#include <array>
#include <charconv>
#include <cstring>

#include "admin/api.h"
#include "admin/exposition.h"
#include "admin/http_head.h"
#include "admin/page.h"
#include "admin/api_error.h"

namespace shoal::admin {
namespace {

constexpr std::array<std::string_view, 7> kOtherMethods = {"HEAD",  "PUT",   "DELETE", "OPTIONS",
                                                           "PATCH", "TRACE", "CONNECT"};

std::string_view reason(int status) {
  switch (status) {
    case 200: return "OK";
    case 400: return "Bad Request";
    case 403: return "Forbidden";
    case 404: return "Not Found";
    case 405: return "Method Not Allowed";
    case 409: return "Conflict";
    case 411: return "Length Required";
    case 413: return "Content Too Large";
    case 414: return "URI Too Long";
    case 417: return "Expectation Failed";
    case 431: return "Request Header Fields Too Large";
    case 501: return "Not Implemented";
    case 503: return "Service Unavailable";
    case 504: return "Gateway Timeout";
    case 505: return "HTTP Version Not Supported";
    default: return "Error";
  }
}

}  // namespace

HttpRequestParser::HttpRequestParser(Asker asker)
    : memory_(asker == Asker::kAnybody ? kHeadMax : std::max(kHeadMax, kBodyMax)), asker_(asker) {}

void HttpRequestParser::reset() {
  line_size_ = head_size_ = body_size_ = body_wanted_ = 0;
  headers_ = hosts_ = 0;
  has_length_ = http_1_0_ = false;
  method_ = Known::kGet;
  part_ = Part::kRequestLine;
  state_ = State::kReading;
  endpoint_ = nullptr;
  from_number_ = 0;
  has_bad_query_ = false;
  host_.clear();
  error_ = {};
}

std::string_view HttpRequestParser::body() const {
  SHOAL_ASSERT(state_ == State::kComplete);
  // Buffer gives its bytes to a writer only; nothing is written here.
  return as_text(const_cast<Buffer&>(memory_).bytes().first(body_wanted_));
}

void HttpRequestParser::fail(int status, std::string_view message, std::string_view allow) {
  state_ = State::kFailed;
  error_ = {status, message, allow};
}

HttpRequestParser::State HttpRequestParser::on_bytes(Bytes bytes) {
  while (state_ == State::kReading && part_ != Part::kBody && !bytes.empty()) {
    on_head_byte(bytes[0]);
    bytes = bytes.subspan(1);
  }
  if (state_ != State::kReading || part_ != Part::kBody) return state_;
  const Bytes taken = bytes.first(std::min(bytes.size(), body_wanted_ - body_size_));
  if (!taken.empty()) std::memcpy(memory_.bytes().data() + body_size_, taken.data(), taken.size());
  body_size_ += taken.size();
  if (body_size_ == body_wanted_) state_ = State::kComplete;
  return state_;
}

void HttpRequestParser::on_head_byte(std::uint8_t byte) {
  if (++head_size_ > kHeadMax) return fail(431, "the request headers exceed 8192 bytes");
  const bool after_cr = line_size_ > 0 && memory_.bytes()[line_size_ - 1] == '\r';
  if (byte == '\n') {
    if (!after_cr) return fail(400, "a line does not end with CR LF");
    const std::size_t size = line_size_ - 1;
    line_size_ = 0;
    return on_line(as_text(memory_.bytes().first(size)));
  }
  if (after_cr || (byte < 0x20 && byte != '\r' && byte != '\t') || byte == 0x7f) {
    return fail(400, "the request headers contain a control character");
  }
  if (part_ == Part::kRequestLine && line_size_ >= kRequestLineMax) {
    return fail(414, "the request line has more than 1024 bytes");
  }
  memory_.bytes()[line_size_++] = byte;
}

void HttpRequestParser::on_line(std::string_view line) {
  if (part_ == Part::kRequestLine) return on_request_line(line);
  if (line.empty()) return on_head_end();
  on_header(line);
}

void HttpRequestParser::on_request_line(std::string_view line) {
  const std::size_t first = line.find(' ');
  const std::size_t last = line.rfind(' ');
  if (first == std::string_view::npos || first == last) {
    return fail(400, "the request line is not METHOD PATH HTTP/1.1");
  }
  const std::string_view method = line.substr(0, first);
  const std::string_view target = line.substr(first + 1, last - first - 1);
  const std::string_view version = line.substr(last + 1);
  const bool is_http = version.size() == 8 && version.substr(0, 5) == "HTTP/" && version[6] == '.' &&
                       version[5] >= '0' && version[5] <= '9' && version[7] >= '0' && version[7] <= '9';
  if (!is_http_token(method) || !is_http) return fail(400, "the request line is not METHOD PATH HTTP/1.1");
  if (version[5] != '1') return fail(505, "only HTTP/1.1 and HTTP/1.0 are supported");
  http_1_0_ = version[7] == '0';
  const bool plain = std::all_of(target.begin(), target.end(), [](char c) { return c > 0x20 && c < 0x7f; });
  if (target.empty() || target[0] != '/' || !plain)
    return fail(400, "the path does not begin with / or has invalid characters");
  if (method == "GET") {
    method_ = Known::kGet;
  } else if (method == "POST") {
    method_ = Known::kPost;
  } else if (std::find(kOtherMethods.begin(), kOtherMethods.end(), method) != kOtherMethods.end()) {
    method_ = Known::kOther;
  } else {
    return fail(501, "unsupported method; use GET or POST");
  }
  find_endpoint_of(target);
  part_ = Part::kHeaders;
}

void HttpRequestParser::find_endpoint_of(std::string_view target) {
  constexpr std::string_view kFrom = "from=";
  const std::size_t mark = target.find('?');
  endpoint_ = find_endpoint(target.substr(0, mark));
  if (endpoint_ != nullptr && asker_ == Asker::kAnybody && !endpoint_->is_public) endpoint_ = nullptr;
  if (endpoint_ == nullptr || mark == std::string_view::npos) return;
  if (!endpoint_->takes_from) {
    endpoint_ = nullptr;
    return;
  }
  const std::string_view query = target.substr(mark + 1);
  const std::string_view number = query.substr(std::min(kFrom.size(), query.size()));
  const auto [end, error] = std::from_chars(number.data(), number.data() + number.size(), from_number_);
  const bool is_number = error == std::errc{} && end == number.data() + number.size() && !number.empty();
  has_bad_query_ = query.substr(0, kFrom.size()) != kFrom || !is_number;
}

void HttpRequestParser::on_header(std::string_view line) {
  if (++headers_ > kHeadersMax) return fail(431, "the request has more than 32 header fields");
  const std::optional<HttpField> field = parse_http_field(line);
  if (!field) return fail(400, "a header field is not NAME: VALUE");
  if (field->is_named("content-length")) return on_content_length(field->value);
  if (field->is_named("transfer-encoding")) {
    return fail(501, "Transfer-Encoding is not supported; send the body with Content-Length");
  }
  if (field->is_named("expect")) return fail(417, "Expect is not supported; send the body at once");
  if (field->is_named("host")) on_host(field->value);
}

void HttpRequestParser::on_host(std::string_view value) {
  ++hosts_;
  const std::size_t bracket = value.rfind(']');  // An IPv6 address has colons of its own.
  const std::size_t colon = value.rfind(':');
  const bool has_port = colon != std::string_view::npos && (bracket == std::string_view::npos || colon > bracket);
  host_.assign_cut(value.substr(0, has_port ? colon : value.size()));
}

void HttpRequestParser::on_content_length(std::string_view value) {
  // Two of them, even equal ones, are how requests are smuggled.
  if (has_length_) return fail(400, "duplicate Content-Length header");
  has_length_ = true;
  const std::optional<std::uint64_t> length = parse_content_length(value);
  if (!length) return fail(400, "Content-Length is not a number");
  if (*length > kBodyMax) return fail(413, "the body has more than 65536 bytes");
  body_wanted_ = static_cast<std::size_t>(*length);
}

void HttpRequestParser::on_head_end() {
  if (hosts_ != 1 && !(http_1_0_ && hosts_ == 0)) return fail(400, "exactly one Host header is required");
  if (endpoint_ == nullptr) return fail(404, kNoSuchPath);
  if (has_bad_query_) return fail(400, "the query is not ?from=NUMBER");
  const bool fits =
      method_ != Known::kOther && (method_ == Known::kGet) == (endpoint_->method == Method::kGet);
  if (!fits) return fail(405, "method not allowed; see the Allow header", to_text(endpoint_->method));
  if (method_ == Known::kGet && body_wanted_ > 0) return fail(400, "a GET must not have a body");
  if (method_ == Known::kPost && !has_length_) return fail(411, "a POST needs Content-Length");
  part_ = Part::kBody;
}

std::string http_response(int status, std::string_view body, std::string_view allow, Content content) {
  const std::string_view type = content == Content::kJson      ? "application/json"
                                : content == Content::kMetrics ? Exposition::kContentType
                                                               : "text/html; charset=utf-8";
  std::string out = "HTTP/1.1 " + std::to_string(status) + " " + std::string(reason(status)) +
                    "\r\nContent-Type: " + std::string(type) + "\r\nContent-Length: " + std::to_string(body.size()) +
                    "\r\nCache-Control: no-store\r\nX-Content-Type-Options: nosniff\r\nConnection: close\r\n";
  if (content == Content::kPage) out += "Content-Security-Policy: " + std::string(page_policy()) + "\r\n";
  if (!allow.empty()) out += "Allow: " + std::string(allow) + "\r\n";
  out += "\r\n";
  out += body;
  return out;
}

std::string http_response(const HttpError& error) {
  const ErrorKind kind = error.status == 404 ? ErrorKind::kTooOld : ErrorKind::kOther;  // The path is unknown.
  return http_response(error.status, error_json(error.status, error.message, kind), error.allow);
}

}  // namespace shoal::admin
