// Encodes and decodes the etcd messages that shoal uses, with the names from etcd's rpc.proto and kv.proto. We do not
// generate this code with nanopb, because that took 28 KB instead of 8 KB, and a long response could exceed nanopb's
// fixed-size strings.
//
// Decoding copies nothing, so strings and lists point into the message. The input is treated as untrusted, and unknown
// fields are skipped.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "base/bytes.h"

namespace shoal::etcd {

struct RangeRequest {
  std::string_view key;
  std::string_view range_end;  // If this is empty, only `key` is read.
  std::int64_t limit = 0;      // 0 means no limit.
  std::int64_t revision = 0;   // 0 means the latest revision.
  // If true, the etcd member responds from its local copy, which needs no quorum but may be stale.
  bool serializable = false;
};
struct PutRequest {
  std::string_view key;
  std::string_view value;
  std::int64_t lease = 0;
};
/// SwapRequest is a compare-and-swap, encoded as a TxnRequest. It writes `value` if the key has the value `expected`.
struct SwapRequest {
  std::string_view key;
  std::optional<std::string_view> expected;  // nullopt requires that the key does not exist.
  std::string_view value;
};
struct LeaseGrantRequest {
  std::int64_t ttl = 0;  // The TTL is in seconds.
  std::int64_t id = 0;   // 0 lets etcd choose the ID.
};
struct LeaseRevokeRequest {
  std::int64_t id = 0;
};
struct LeaseKeepAliveRequest {
  std::int64_t id = 0;
};
struct LeaseTimeToLiveRequest {
  std::int64_t id = 0;
};
struct WatchCreateRequest {
  std::string_view key;
  std::string_view range_end;
  std::int64_t start_revision = 0;
  bool progress_notify = false;  // Asks for periodic responses without events, which report the current revision.
  bool fragment = false;         // Allows etcd to split the events of one revision across several responses.
};
struct AuthenticateRequest {
  std::string_view name;
  std::string_view password;
};

[[nodiscard]] std::string encode(const RangeRequest& request);
[[nodiscard]] std::string encode(const PutRequest& request);
[[nodiscard]] std::string encode(const SwapRequest& request);
[[nodiscard]] std::string encode(const LeaseGrantRequest& request);
[[nodiscard]] std::string encode(const LeaseRevokeRequest& request);
[[nodiscard]] std::string encode(const LeaseKeepAliveRequest& request);
[[nodiscard]] std::string encode(const LeaseTimeToLiveRequest& request);
[[nodiscard]] std::string encode(const WatchCreateRequest& request);  // Returns a WatchRequest that wraps `request`.
[[nodiscard]] std::string encode(const AuthenticateRequest& request);

/// PrefixRange holds the `key` and `range_end` with which a request selects all keys that begin with `prefix`.
struct PrefixRange {
  explicit PrefixRange(std::string_view prefix);
  std::string key;
  std::string range_end;
};

struct ResponseHeader {
  std::uint64_t cluster_id = 0;
  std::uint64_t member_id = 0;
  std::int64_t revision = 0;  // This is the current revision of the whole store.
  std::uint64_t raft_term = 0;
};
struct KeyValue {
  std::string_view key;
  std::string_view value;
  std::int64_t create_revision = 0;
  std::int64_t mod_revision = 0;  // This is the revision of the key's last change, which may be its deletion.
  std::int64_t lease = 0;         // 0 means that the key has no lease.
};
struct Event {
  // True if the key was deleted or has expired, which etcd does not distinguish. `kv.value` is empty in both cases.
  bool removed = false;
  KeyValue kv;
};

/// List iterates over a repeated field, and parses each element on demand. `decode` has already validated all elements.
template <typename T>
class List {
 public:
  List() = default;
  List(Bytes message, std::uint32_t field) : left_(message), field_(field) {}
  /// Returns false at the end of the list.
  [[nodiscard]] bool next(T& out);

 private:
  Bytes left_;
  std::uint32_t field_ = 0;
};

struct RangeResponse {
  ResponseHeader header;
  List<KeyValue> kvs;
  bool more = false;       // True if the request's `limit` truncated the result.
  std::int64_t count = 0;  // Counts all keys in the range, regardless of `limit`.
};
struct PutResponse {
  ResponseHeader header;
};
struct SwapResponse {
  ResponseHeader header;
  bool succeeded = false;
};
struct LeaseGrantResponse {
  ResponseHeader header;
  std::int64_t id = 0;
  std::int64_t ttl = 0;  // The TTL is in seconds, and may be longer than requested.
  std::string_view error;
};
struct LeaseKeepAliveResponse {
  ResponseHeader header;
  std::int64_t id = 0;
  std::int64_t ttl = 0;  // 0 means that the lease does not exist.
};
struct LeaseTimeToLiveResponse {
  ResponseHeader header;
  std::int64_t id = 0;
  std::int64_t ttl = 0;  // This is the remaining time in whole seconds, or -1 if the lease does not exist.
  std::int64_t granted_ttl = 0;
};
struct WatchResponse {
  ResponseHeader header;
  std::int64_t watch_id = 0;  // -1 means that the response belongs to no particular watch.
  bool created = false;
  bool canceled = false;
  // If nonzero, the requested revision has been compacted, and this is the oldest revision available.
  std::int64_t compact_revision = 0;
  std::string_view cancel_reason;
  bool fragment = false;  // True if more events of the same revision follow.
  List<Event> events;
};
struct AuthenticateResponse {
  std::string_view token;
};

/// Each `decode` returns false if `message` is malformed, in which case `out` must not be used. The overload for
/// ResponseHeader extracts the header from a response of any type.
[[nodiscard]] bool decode(Bytes message, ResponseHeader& out);
[[nodiscard]] bool decode(Bytes message, RangeResponse& out);
[[nodiscard]] bool decode(Bytes message, PutResponse& out);
[[nodiscard]] bool decode(Bytes message, SwapResponse& out);
[[nodiscard]] bool decode(Bytes message, LeaseGrantResponse& out);
[[nodiscard]] bool decode(Bytes message, LeaseKeepAliveResponse& out);
[[nodiscard]] bool decode(Bytes message, LeaseTimeToLiveResponse& out);
[[nodiscard]] bool decode(Bytes message, WatchResponse& out);
[[nodiscard]] bool decode(Bytes message, AuthenticateResponse& out);

}  // namespace shoal::etcd
