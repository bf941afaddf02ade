// As much of etcd's messages (rpc.proto, kv.proto) as we use, with etcd's own names. Written by hand: 8 KB of code
// instead of nanopb's 28, and no text has a fixed size that a longer answer would break.
//
// Reading copies nothing: texts and lists are borrowed from the message. Trusted in nothing; unknown fields are
// skipped.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "base/bytes.h"

namespace shoal::etcd {

// Requests.

struct RangeRequest {
  std::string_view key;
  std::string_view range_end;  // Empty: this key alone.
  std::int64_t limit = 0;      // 0: all.
  std::int64_t revision = 0;   // 0: the newest.
  bool serializable = false;   // As this member has it, be it alone: may be old.
};
struct PutRequest {
  std::string_view key;
  std::string_view value;
  std::int64_t lease = 0;
};
/// A TxnRequest that puts the value if the key has the expected one.
struct SwapRequest {
  std::string_view key;
  std::optional<std::string_view> expected;  // None: there is no such key.
  std::string_view value;
};
struct LeaseGrantRequest {
  std::int64_t ttl = 0;  // Seconds.
  std::int64_t id = 0;   // 0: etcd finds one.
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
  bool progress_notify = false;  // An answer without events now and then, so that the revision goes on.
  bool fragment = false;         // Many events of one revision may come in several answers.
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
[[nodiscard]] std::string encode(const WatchCreateRequest& request);  // As the WatchRequest that holds it.
[[nodiscard]] std::string encode(const AuthenticateRequest& request);

/// The keys that begin with `prefix`, as RangeRequest and WatchCreateRequest want them.
struct PrefixRange {
  explicit PrefixRange(std::string_view prefix);
  std::string key;
  std::string range_end;
};

// Answers.

struct ResponseHeader {
  std::uint64_t cluster_id = 0;
  std::uint64_t member_id = 0;
  std::int64_t revision = 0;  // The store's.
  std::uint64_t raft_term = 0;
};
struct KeyValue {
  std::string_view key;
  std::string_view value;
  std::int64_t create_revision = 0;
  std::int64_t mod_revision = 0;  // Of the last change; the removal's too.
  std::int64_t lease = 0;         // 0: none.
};
struct Event {
  bool removed = false;  // Deleted or expired; nobody can tell which. `kv` has no value then.
  KeyValue kv;
};

/// A list within a message, read as it is walked. `decode` has been through it once: what stands in it is whole.
template <typename T>
class List {
 public:
  List() = default;
  List(Bytes message, std::uint32_t field) : left_(message), field_(field) {}
  /// False at the end.
  [[nodiscard]] bool next(T& out);

 private:
  Bytes left_;
  std::uint32_t field_ = 0;
};

struct RangeResponse {
  ResponseHeader header;
  List<KeyValue> kvs;
  bool more = false;       // The limit cut it short.
  std::int64_t count = 0;  // Of all keys in the range.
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
  std::int64_t ttl = 0;  // Seconds; may be more than was asked for.
  std::string_view error;
};
struct LeaseKeepAliveResponse {
  ResponseHeader header;
  std::int64_t id = 0;
  std::int64_t ttl = 0;  // 0: there is no such lease (any more).
};
struct LeaseTimeToLiveResponse {
  ResponseHeader header;
  std::int64_t id = 0;
  std::int64_t ttl = 0;  // Whole seconds that remain; -1: there is no such lease.
  std::int64_t granted_ttl = 0;
};
struct WatchResponse {
  ResponseHeader header;
  std::int64_t watch_id = 0;  // -1: an answer that belongs to no watch.
  bool created = false;
  bool canceled = false;
  std::int64_t compact_revision = 0;  // Not 0: what was asked for is no longer there; this is the first that is.
  std::string_view cancel_reason;
  bool fragment = false;  // More of the same revision follows.
  List<Event> events;
};
struct AuthenticateResponse {
  std::string_view token;
};

/// False when `message` is damaged; `out` is of no use then.
[[nodiscard]] bool decode(Bytes message, ResponseHeader& out);  // Of any answer.
[[nodiscard]] bool decode(Bytes message, RangeResponse& out);
[[nodiscard]] bool decode(Bytes message, PutResponse& out);
[[nodiscard]] bool decode(Bytes message, SwapResponse& out);
[[nodiscard]] bool decode(Bytes message, LeaseGrantResponse& out);
[[nodiscard]] bool decode(Bytes message, LeaseKeepAliveResponse& out);
[[nodiscard]] bool decode(Bytes message, LeaseTimeToLiveResponse& out);
[[nodiscard]] bool decode(Bytes message, WatchResponse& out);
[[nodiscard]] bool decode(Bytes message, AuthenticateResponse& out);

}  // namespace shoal::etcd
