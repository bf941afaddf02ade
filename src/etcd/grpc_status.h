// Builds the final status of a gRPC call (a CallEnd). The status comes from `grpc-status` and `grpc-message` if they
// are present, and otherwise from the HTTP status or the error code of a stream reset.
#pragma once

#include <cstdint>
#include <string_view>

#include "etcd/calls.h"

namespace shoal::etcd {

/// Returns a status whose message is safe to print. `text` is truncated to fit, and its control characters and invalid
/// UTF-8 are replaced.
[[nodiscard]] CallEnd call_end(Code code, std::string_view text);
/// Parses the value of `grpc-status`. Returns kUnknown if it is not a known code.
[[nodiscard]] Code grpc_code(std::string_view value);
/// Builds a status from the raw `grpc-status` and `grpc-message` headers. `message` is still percent-encoded.
[[nodiscard]] CallEnd grpc_end(std::string_view status, std::string_view message);
/// Sets the code of a known etcd error from its message. The messages are the same in all etcd versions, whereas the
/// codes differ. The code is also missing from a watch's `cancel_reason`, and etcd's gRPC proxy does not preserve it.
[[nodiscard]] CallEnd by_etcd_text(CallEnd end);
/// Builds the status for an HTTP response that is not gRPC, such as a proxy's error page.
[[nodiscard]] CallEnd http_end(int http_status, std::string_view content_type);
/// Builds the status for a stream that was reset before any status arrived. `error_code` is from the RST_STREAM frame.
[[nodiscard]] CallEnd reset_end(std::uint32_t error_code);

}  // namespace shoal::etcd
