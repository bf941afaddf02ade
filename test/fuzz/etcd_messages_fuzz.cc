// Fuzzes the parsers of etcd's responses and of the values that users store in etcd. Anything that parses must survive
// being encoded and parsed again. An invalid value must be rejected with a printable error message.
#include <string>

#include "base/check.h"
#include "etcd/backend_value.h"
#include "etcd/fields.h"
#include "etcd/messages.h"
#include "etcd/share_keys.h"
#include "input.h"
#include "target.h"

namespace {

using namespace shoal;
using namespace shoal::etcd;

void value(std::string_view text) {
  BackendValue read;
  const std::string wrong = read_backend_value(text, read);
  if (!wrong.empty()) {
    // The error message is logged, so it must not contain control characters.
    for (const char c : wrong) SHOAL_ASSERT(static_cast<unsigned char>(c) >= 0x20);
    return;
  }
  BackendValue again;
  SHOAL_ASSERT(read_backend_value(json_text(read), again).empty());
  SHOAL_ASSERT(again.place == read.place && again.pool == read.pool && again.weight == read.weight);
  SHOAL_ASSERT(again.draining == read.draining && again.tags.size() <= read.tags.size());
  SHOAL_ASSERT(read_backend_value(address_text(read), again).empty() && again.place == read.place);
}

void rule(std::string_view text) {
  share::VersionedRule read, again;
  const std::string wrong = read_rule_value("web", text, read);
  for (const char c : wrong) SHOAL_ASSERT(static_cast<unsigned char>(c) >= 0x20);
  if (!wrong.empty()) return;
  SHOAL_ASSERT(read_rule_value("web", rule_value(read), again).empty());
  SHOAL_ASSERT(again.version == read.version && again.text == read.text);
}

std::string written(const ResponseHeader& header) {
  std::string out;
  FieldWriter writer(out);
  writer.unsigned_number(1, header.cluster_id);
  writer.unsigned_number(2, header.member_id);
  writer.number(3, header.revision);
  writer.unsigned_number(4, header.raft_term);
  return out;
}

std::string written(const KeyValue& kv) {
  std::string out;
  FieldWriter writer(out);
  writer.text(1, kv.key);
  writer.number(2, kv.create_revision);
  writer.number(3, kv.mod_revision);
  writer.text(5, kv.value);
  writer.number(6, kv.lease);
  return out;
}

std::string written(const Event& event) {
  std::string out;
  FieldWriter writer(out);
  writer.boolean(1, event.removed);
  writer.message(2, written(event.kv));
  return out;
}

std::string written(RangeResponse answer) {
  std::string out;
  FieldWriter writer(out);
  writer.message(1, written(answer.header));
  for (KeyValue kv; answer.kvs.next(kv);) writer.message(2, written(kv));
  writer.boolean(3, answer.more);
  writer.number(4, answer.count);
  return out;
}

std::string written(const PutResponse& answer) {
  std::string out;
  FieldWriter(out).message(1, written(answer.header));
  return out;
}

std::string written(const SwapResponse& answer) {
  std::string out;
  FieldWriter(out).message(1, written(answer.header));
  FieldWriter(out).boolean(2, answer.succeeded);
  return out;
}

std::string written(const LeaseGrantResponse& answer) {
  std::string out;
  FieldWriter writer(out);
  writer.message(1, written(answer.header));
  writer.number(2, answer.id);
  writer.number(3, answer.ttl);
  writer.text(4, answer.error);
  return out;
}

std::string written(const LeaseKeepAliveResponse& answer) {
  std::string out;
  FieldWriter writer(out);
  writer.message(1, written(answer.header));
  writer.number(2, answer.id);
  writer.number(3, answer.ttl);
  return out;
}

std::string written(const LeaseTimeToLiveResponse& answer) {
  std::string out;
  FieldWriter writer(out);
  writer.message(1, written(answer.header));
  writer.number(2, answer.id);
  writer.number(3, answer.ttl);
  writer.number(4, answer.granted_ttl);
  return out;
}

std::string written(WatchResponse answer) {
  std::string out;
  FieldWriter writer(out);
  writer.message(1, written(answer.header));
  writer.number(2, answer.watch_id);
  writer.boolean(3, answer.created);
  writer.boolean(4, answer.canceled);
  writer.number(5, answer.compact_revision);
  writer.text(6, answer.cancel_reason);
  writer.boolean(7, answer.fragment);
  for (Event event; answer.events.next(event);) writer.message(11, written(event));
  return out;
}

std::string written(const AuthenticateResponse& answer) {
  std::string out;
  FieldWriter(out).text(2, answer.token);
  return out;
}

template <typename Answer>
void message(Bytes bytes) {
  Answer answer;
  if (!decode(bytes, answer)) return;
  const std::string text = written(answer);
  Answer again;
  SHOAL_ASSERT(decode(as_bytes(text), again));
  SHOAL_ASSERT(written(again) == text);
}

}  // namespace

extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size) {
  const std::string text = fuzz::copy_of({data, size});
  const Bytes bytes = as_bytes(text);
  message<RangeResponse>(bytes);
  message<PutResponse>(bytes);
  message<SwapResponse>(bytes);
  message<LeaseGrantResponse>(bytes);
  message<LeaseKeepAliveResponse>(bytes);
  message<LeaseTimeToLiveResponse>(bytes);
  message<WatchResponse>(bytes);
  message<AuthenticateResponse>(bytes);
  value(text);
  rule(text);
  return 0;
}
