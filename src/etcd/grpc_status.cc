#include "etcd/grpc_status.h"

#include <nghttp2/nghttp2.h>

#include <string>
#include <utility>

#include "base/safe_text.h"
#include "route/percent.h"

namespace shoal::etcd {
namespace {

/// Maps an HTTP status to a gRPC code, as the gRPC specification prescribes for responses without `grpc-status`.
Code from_http(int http_status) {
  switch (http_status) {
    case 400: return Code::kInternal;
    case 401: return Code::kUnauthenticated;
    case 403: return Code::kPermissionDenied;
    case 404: return Code::kUnimplemented;
    case 429:
    case 502:
    case 503:
    case 504: return Code::kUnavailable;
    default: return Code::kUnknown;
  }
}

}  // namespace

CallEnd call_end(Code code, std::string_view text) {
  CallEnd out{.code = code, .text = {}};
  while (!text.empty()) {
    const Character c = take_character(text);
    if (!out.text.append(c.is_safe ? c.bytes : "?")) break;
  }
  return out;
}

Code grpc_code(std::string_view value) {
  if (value.empty() || value.size() > 2) return Code::kUnknown;
  int number = 0;
  for (const char c : value) {
    if (c < '0' || c > '9') return Code::kUnknown;
    number = number * 10 + (c - '0');
  }
  return number <= static_cast<int>(Code::kUnauthenticated) ? static_cast<Code>(number) : Code::kUnknown;
}

CallEnd grpc_end(std::string_view status, std::string_view message) {
  const Code code = grpc_code(status);
  if (code == Code::kOk) return {.code = code, .text = {}};
  if (message.empty()) return call_end(code, "gRPC status " + std::string(status) + " without a reason");
  return call_end(code, route::leniently_decoded(message));
}

CallEnd by_etcd_text(CallEnd end) {
  static constexpr std::pair<const char*, Code> kCodes[] = {
      {"invalid auth token", Code::kUnauthenticated},
      {"user name is empty", Code::kUnauthenticated},
      {"revision of auth store is old", Code::kUnauthenticated},
      {"revision in header is old", Code::kUnauthenticated},
      {"authentication failed", Code::kInvalidArgument},
      {"etcdserver: permission denied", Code::kPermissionDenied},
      {"requested lease not found", Code::kNotFound},
      {"mvcc: required revision", Code::kOutOfRange},
      {"etcdserver: no leader", Code::kUnavailable},
      {"etcdserver: leader changed", Code::kUnavailable},
      {"etcdserver: request timed out", Code::kUnavailable},
      {"etcdserver: server stopped", Code::kUnavailable},
      {"etcdserver: not capable", Code::kUnavailable},
      {"not supported for learner", Code::kUnavailable},
      {"not a primary lessor", Code::kUnavailable},  // This error comes from a leader that has lost its followers.
      {"corrupt cluster", Code::kDataLoss},
  };
  for (const auto& [words, code] : kCodes) {
    if (end.text.view().find(words) != std::string_view::npos) end.code = code;
  }
  return end;
}

CallEnd http_end(int http_status, std::string_view content_type) {
  if (http_status != 200) {
    return call_end(from_http(http_status),
                    "HTTP status " + std::to_string(http_status) + " instead of a gRPC response");
  }
  const std::string type = content_type.empty() ? "no content type" : "content type " + std::string(content_type);
  return call_end(Code::kUnknown, "not a gRPC response: " + type);
}

CallEnd reset_end(std::uint32_t error_code) {
  const std::string text = std::string("the server dropped the call: ") + nghttp2_http2_strerror(error_code);
  switch (error_code) {
    case NGHTTP2_REFUSED_STREAM: return call_end(Code::kUnavailable, text);
    case NGHTTP2_CANCEL: return call_end(Code::kCancelled, text);
    case NGHTTP2_ENHANCE_YOUR_CALM: return call_end(Code::kResourceExhausted, text);
    case NGHTTP2_INADEQUATE_SECURITY: return call_end(Code::kPermissionDenied, text);
    default: return call_end(Code::kInternal, text);
  }
}

}  // namespace shoal::etcd
