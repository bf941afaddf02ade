// How a call ended, read from what HTTP/2 and gRPC have to say about it: `grpc-status` and `grpc-message`, else the
// HTTP status, else the reason of a reset.
#pragma once

#include <cstdint>
#include <string_view>

#include "etcd/calls.h"

namespace shoal::etcd {

/// `text` cut to what fits, without control characters and broken UTF-8: fit for a log and a terminal.
[[nodiscard]] CallEnd call_end(Code code, std::string_view text);
/// From the value of `grpc-status`; kUnknown for what is no number of ours.
[[nodiscard]] Code grpc_code(std::string_view value);
/// From `grpc-status` and `grpc-message` as they came (percent-encoded).
[[nodiscard]] CallEnd grpc_end(std::string_view status, std::string_view message);
/// An error of etcd with the code that we go by. Its words are the same in all versions; its code differs between
/// them, and is lost in a watch's `cancel_reason` and behind etcd's gRPC proxy.
[[nodiscard]] CallEnd by_etcd_text(CallEnd end);
/// An answer that is not gRPC: a proxy's page, a server of another kind.
[[nodiscard]] CallEnd http_end(int http_status, std::string_view content_type);
/// RST_STREAM before any status; `error_code` is HTTP/2's.
[[nodiscard]] CallEnd reset_end(std::uint32_t error_code);

}  // namespace shoal::etcd
