#include "etcd/messages.h"

#include "etcd/fields.h"

namespace shoal::etcd {
namespace {

// All field numbers in this file come from etcd's rpc.proto and kv.proto.
constexpr std::uint32_t kRangeKvs = 2, kWatchEvents = 11;

bool read(Bytes message, ResponseHeader& out) {
  FieldReader reader(message);
  while (reader.next()) {
    if (reader.field() == 1) out.cluster_id = reader.unsigned_number();
    if (reader.field() == 2) out.member_id = reader.unsigned_number();
    if (reader.field() == 3) out.revision = reader.number();
    if (reader.field() == 4) out.raft_term = reader.unsigned_number();
  }
  return reader.ok();
}

bool read(Bytes message, KeyValue& out) {
  FieldReader reader(message);
  while (reader.next()) {
    if (reader.field() == 1) out.key = reader.text();
    if (reader.field() == 2) out.create_revision = reader.number();
    if (reader.field() == 3) out.mod_revision = reader.number();
    if (reader.field() == 5) out.value = reader.text();
    if (reader.field() == 6) out.lease = reader.number();
  }
  return reader.ok();
}

bool read(Bytes message, Event& out) {
  FieldReader reader(message);
  while (reader.next()) {
    if (reader.field() == 1) out.removed = reader.number() == 1;
    if (reader.field() == 2 && !read(reader.bytes(), out.kv)) return false;
  }
  return reader.ok();
}

/// Parses the header, which is field 1 of every response, and calls `on_field` for each field.
template <typename T, typename F>
bool read_answer(Bytes message, T& out, F&& on_field) {
  out = T{};
  FieldReader reader(message);
  while (reader.next()) {
    if (reader.field() == 1 && !read(reader.bytes(), out.header)) return false;
    on_field(reader);
  }
  return reader.ok();
}

template <typename T>
void check_element(FieldReader& reader) {
  T element;
  if (!read(reader.bytes(), element)) reader.fail();
}

}  // namespace

std::string encode(const RangeRequest& request) {
  std::string out;
  FieldWriter writer(out);
  writer.text(1, request.key);
  writer.text(2, request.range_end);
  writer.number(3, request.limit);
  writer.number(4, request.revision);
  writer.boolean(7, request.serializable);
  return out;
}

std::string encode(const PutRequest& request) {
  std::string out;
  FieldWriter writer(out);
  writer.text(1, request.key);
  writer.text(2, request.value);
  writer.number(3, request.lease);
  return out;
}

std::string encode(const SwapRequest& request) {
  constexpr std::int64_t kTargetValue = 3;
  // A Compare message with only the key set tests for version 0, which means that the key does not exist.
  std::string compare;
  FieldWriter writer(compare);
  writer.number(2, request.expected ? kTargetValue : 0);
  writer.text(3, request.key);
  if (request.expected) writer.message(7, *request.expected);
  std::string operation;
  FieldWriter(operation).message(2, encode(PutRequest{.key = request.key, .value = request.value}));
  std::string out;
  FieldWriter(out).message(1, compare);
  FieldWriter(out).message(2, operation);
  return out;
}

std::string encode(const LeaseGrantRequest& request) {
  std::string out;
  FieldWriter writer(out);
  writer.number(1, request.ttl);
  writer.number(2, request.id);
  return out;
}

std::string encode(const LeaseRevokeRequest& request) {
  std::string out;
  FieldWriter(out).number(1, request.id);
  return out;
}

std::string encode(const LeaseKeepAliveRequest& request) {
  std::string out;
  FieldWriter(out).number(1, request.id);
  return out;
}

std::string encode(const LeaseTimeToLiveRequest& request) {
  std::string out;
  FieldWriter(out).number(1, request.id);
  return out;
}

std::string encode(const WatchCreateRequest& request) {
  std::string create;
  FieldWriter writer(create);
  writer.text(1, request.key);
  writer.text(2, request.range_end);
  writer.number(3, request.start_revision);
  writer.boolean(4, request.progress_notify);
  writer.boolean(8, request.fragment);
  std::string out;
  FieldWriter(out).message(1, create);
  return out;
}

std::string encode(const AuthenticateRequest& request) {
  std::string out;
  FieldWriter writer(out);
  writer.text(1, request.name);
  writer.text(2, request.password);
  return out;
}

PrefixRange::PrefixRange(std::string_view prefix) : key(prefix), range_end(prefix) {
  // The exclusive end of the range is the prefix with its last byte incremented. Trailing 0xff bytes would overflow, so
  // they are dropped first.
  while (!range_end.empty() && range_end.back() == '\xff') range_end.pop_back();
  // To etcd, "\0" means the lowest key in `key`, and no upper bound in `range_end`.
  const std::string_view zero("\0", 1);
  if (range_end.empty()) {
    range_end = zero;
  } else {
    ++range_end.back();
  }
  if (key.empty()) key = zero;
}

template <typename T>
bool List<T>::next(T& out) {
  FieldReader reader(left_);
  while (reader.next()) {
    if (reader.field() != field_) continue;
    out = T{};
    const bool is_whole = read(reader.bytes(), out);
    left_ = reader.left();
    return is_whole;
  }
  left_ = {};
  return false;
}
template class List<KeyValue>;
template class List<Event>;

bool decode(Bytes message, RangeResponse& out) {
  const bool is_whole = read_answer(message, out, [&out](FieldReader& reader) {
    if (reader.field() == kRangeKvs) check_element<KeyValue>(reader);
    if (reader.field() == 3) out.more = reader.boolean();
    if (reader.field() == 4) out.count = reader.number();
  });
  out.kvs = {message, kRangeKvs};
  return is_whole;
}

bool decode(Bytes message, PutResponse& out) {
  return read_answer(message, out, [](FieldReader&) {});
}

bool decode(Bytes message, SwapResponse& out) {
  return read_answer(message, out, [&out](FieldReader& reader) {
    if (reader.field() == 2) out.succeeded = reader.boolean();
  });
}

bool decode(Bytes message, ResponseHeader& out) {
  PutResponse any;  // PutResponse has only a header, so any response can be decoded as this type.
  const bool ok = decode(message, any);
  out = any.header;
  return ok;
}

bool decode(Bytes message, LeaseGrantResponse& out) {
  return read_answer(message, out, [&out](FieldReader& reader) {
    if (reader.field() == 2) out.id = reader.number();
    if (reader.field() == 3) out.ttl = reader.number();
    if (reader.field() == 4) out.error = reader.text();
  });
}

bool decode(Bytes message, LeaseKeepAliveResponse& out) {
  return read_answer(message, out, [&out](FieldReader& reader) {
    if (reader.field() == 2) out.id = reader.number();
    if (reader.field() == 3) out.ttl = reader.number();
  });
}

bool decode(Bytes message, LeaseTimeToLiveResponse& out) {
  return read_answer(message, out, [&out](FieldReader& reader) {
    if (reader.field() == 2) out.id = reader.number();
    if (reader.field() == 3) out.ttl = reader.number();
    if (reader.field() == 4) out.granted_ttl = reader.number();
  });
}

bool decode(Bytes message, WatchResponse& out) {
  const bool is_whole = read_answer(message, out, [&out](FieldReader& reader) {
    if (reader.field() == 2) out.watch_id = reader.number();
    if (reader.field() == 3) out.created = reader.boolean();
    if (reader.field() == 4) out.canceled = reader.boolean();
    if (reader.field() == 5) out.compact_revision = reader.number();
    if (reader.field() == 6) out.cancel_reason = reader.text();
    if (reader.field() == 7) out.fragment = reader.boolean();
    if (reader.field() == kWatchEvents) check_element<Event>(reader);
  });
  out.events = {message, kWatchEvents};
  return is_whole;
}

bool decode(Bytes message, AuthenticateResponse& out) {
  out = {};
  FieldReader reader(message);
  while (reader.next()) {
    if (reader.field() == 2) out.token = reader.text();
  }
  return reader.ok();
}

}  // namespace shoal::etcd
