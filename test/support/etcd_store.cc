#include "support/etcd_store.h"

#include <algorithm>
#include <utility>

#include "etcd/fields.h"
#include "etcd/retry.h"

namespace shoal::test {
namespace {

using etcd::Code;
using etcd::FieldReader;
using etcd::FieldWriter;
using etcd::Method;

// etcd's minimum lease TTL is 1.5 election timeouts, rounded up to whole seconds.
constexpr std::int64_t kSecondsLeast = 2;

/// Request holds the top-level fields of a protobuf message, indexed by field number.
struct Request {
  explicit Request(Bytes message) {
    FieldReader reader(message);
    while (reader.next()) {
      const std::uint32_t field = reader.field();
      // Try to read the field as a number on a copy of the reader, because reading the wrong type puts a reader into an
      // error state.
      FieldReader probe = reader;
      const std::int64_t number = probe.number();
      probe.ok() ? void(numbers[field] = number) : void(texts[field] = std::string(reader.text()));
    }
  }
  std::int64_t number(std::uint32_t field) const { return numbers.contains(field) ? numbers.at(field) : 0; }
  std::string text(std::uint32_t field) const { return texts.contains(field) ? texts.at(field) : std::string(); }

  std::map<std::uint32_t, std::int64_t> numbers;
  std::map<std::uint32_t, std::string> texts;
};

bool is_within(std::string_view key, std::string_view from, std::string_view end) {
  if (end.empty()) return key == from;
  return key >= from && (end == std::string_view("\0", 1) || key < end);
}

EtcdStore::Answer refusal(Code code, std::string_view text) { return {code, std::string(text), {}}; }

}  // namespace

std::string EtcdStore::header(std::int64_t revision) const {
  std::string out;
  FieldWriter writer(out);
  writer.unsigned_number(1, cluster_id);
  writer.unsigned_number(2, member_id);
  writer.number(3, revision);
  writer.unsigned_number(4, raft_term);
  return out;
}

std::string EtcdStore::encoded(std::string_view key, const Value& value) {
  std::string out;
  FieldWriter writer(out);
  writer.text(1, key);
  writer.number(2, value.created);
  writer.number(3, value.changed);
  writer.number(4, value.version);
  writer.text(5, value.text);
  writer.number(6, value.lease);
  return out;
}

void EtcdStore::put(std::string_view key, std::string_view text, std::int64_t lease) {
  Value& value = keys_[std::string(key)];
  ++revision_;
  value.text = text;
  value.created = value.version == 0 ? revision_ : value.created;
  value.changed = revision_;
  ++value.version;
  value.lease = lease;
  history_.push_back({revision_, std::string(key), value, false});
}

bool EtcdStore::remove(std::string_view key) {
  const auto at = keys_.find(key);
  if (at == keys_.end()) return false;
  keys_.erase(at);
  ++revision_;
  history_.push_back({revision_, std::string(key), {.changed = revision_}, true});
  return true;
}

void EtcdStore::put_unheard(std::string_view key, std::string_view text) {
  put(key, text);
  history_.pop_back();
}

void EtcdStore::put_and_expire(std::string_view prefix, const std::vector<std::string>& names) {
  for (const std::string& name : names) put(std::string(prefix) + name, "short-lived", 1);
  end_lease(1);
}

void EtcdStore::compact(std::int64_t revision) { compacted_ = std::max(compacted_, std::min(revision, revision_)); }

void EtcdStore::pass(Instant now) {
  for (auto at = leases_.begin(); at != leases_.end();) {
    const std::int64_t id = at->first;
    const bool is_over = now >= at->second.end;
    ++at;
    if (is_over) end_lease(id);
  }
}

void EtcdStore::renew(Instant now) {
  for (auto& [id, lease] : leases_) lease.end = now + std::chrono::seconds(lease.seconds);
}

void EtcdStore::end_lease(std::int64_t id) {
  leases_.erase(id);
  const std::int64_t revision = revision_ + 1;
  for (auto at = keys_.begin(); at != keys_.end();) {
    if (at->second.lease != id) {
      ++at;
      continue;
    }
    revision_ = revision;
    history_.push_back({revision, at->first, {.changed = revision}, true});
    at = keys_.erase(at);
  }
}

std::map<std::string, std::string> EtcdStore::below(std::string_view prefix) const {
  std::map<std::string, std::string> out;
  for (const auto& [key, value] : keys_) {
    if (key.substr(0, prefix.size()) == prefix) out[key.substr(prefix.size())] = value.text;
  }
  return out;
}

std::int64_t EtcdStore::lease_of(std::string_view key) const {
  const auto at = keys_.find(key);
  return at == keys_.end() ? 0 : at->second.lease;
}

EtcdStore::Keys EtcdStore::keys_at(std::int64_t revision) const {
  Keys out;
  for (const Change& change : history_) {
    if (change.revision > revision) break;
    change.removed ? void(out.erase(change.key)) : void(out[change.key] = change.value);
  }
  return out;
}

EtcdStore::Answer EtcdStore::answer(Instant now, Method method, Bytes request) {
  switch (method) {
    case Method::kRange: return range(request);
    case Method::kPut: return put(request);
    case Method::kTxn: return swap(request);
    case Method::kLeaseGrant: return grant(now, request);
    case Method::kLeaseRevoke: return revoke(request);
    case Method::kLeaseKeepAlive: return keep_alive(now, request);
    case Method::kLeaseTimeToLive: return time_to_live(now, request);
    case Method::kAuthenticate:
    case Method::kWatch: break;
  }
  return refusal(Code::kUnimplemented, "not in the model");
}

EtcdStore::Answer EtcdStore::range(Bytes message) const {
  const Request request(message);
  const std::int64_t at = request.number(4);
  if (at > revision_) return refusal(Code::kOutOfRange, "etcdserver: mvcc: required revision is a future revision");
  if (at > 0 && at < compacted_) {
    return refusal(Code::kOutOfRange, "etcdserver: mvcc: required revision has been compacted");
  }
  Answer out;
  FieldWriter writer(out.message);
  writer.message(1, header());
  const Keys old = at > 0 && at < revision_ ? keys_at(at) : Keys();
  const Keys& keys = at > 0 && at < revision_ ? old : keys_;
  const std::int64_t limit = request.number(3);
  std::int64_t count = 0;
  for (auto key = keys.lower_bound(request.text(1)); key != keys.end(); ++key) {
    if (!is_within(key->first, request.text(1), request.text(2))) break;
    if (limit == 0 || count < limit) writer.message(2, encoded(key->first, key->second));
    ++count;
  }
  writer.boolean(3, limit > 0 && count > limit);
  writer.number(4, count);
  return out;
}

EtcdStore::Answer EtcdStore::put(Bytes message) {
  const Request request(message);
  const std::int64_t lease = request.number(3);
  if (lease != 0 && !leases_.contains(lease)) {
    return refusal(Code::kNotFound, "etcdserver: requested lease not found");
  }
  put(request.text(1), request.text(2), lease);
  Answer out;
  FieldWriter(out.message).message(1, header());
  return out;
}

EtcdStore::Answer EtcdStore::swap(Bytes message) {
  const Request request(message);
  const Request compare(as_bytes(request.text(1)));
  const auto key = keys_.find(compare.text(3));
  const bool by_value = compare.number(2) == 3;
  const bool succeeds = by_value ? key != keys_.end() && key->second.text == compare.text(7) : key == keys_.end();
  if (succeeds) static_cast<void>(put(as_bytes(Request(as_bytes(request.text(2))).text(2))));
  Answer out;
  FieldWriter(out.message).message(1, header());
  FieldWriter(out.message).boolean(2, succeeds);
  return out;
}

EtcdStore::Answer EtcdStore::grant(Instant now, Bytes message) {
  const Request request(message);
  const std::int64_t id = request.number(2) != 0 ? request.number(2) : ++last_lease_;
  const std::int64_t seconds = std::max(request.number(1), kSecondsLeast);
  if (leases_.contains(id)) return refusal(Code::kFailedPrecondition, "etcdserver: lease already exists");
  leases_[id] = {seconds, now + std::chrono::seconds(seconds)};
  Answer out;
  FieldWriter writer(out.message);
  writer.message(1, header());
  writer.number(2, id);
  writer.number(3, seconds);
  return out;
}

EtcdStore::Answer EtcdStore::revoke(Bytes message) {
  const std::int64_t id = Request(message).number(1);
  if (!leases_.contains(id)) return refusal(Code::kNotFound, "etcdserver: requested lease not found");
  end_lease(id);
  Answer out;
  FieldWriter(out.message).message(1, header());
  return out;
}

EtcdStore::Answer EtcdStore::time_to_live(Instant now, Bytes message) const {
  const std::int64_t id = Request(message).number(1);
  const auto lease = leases_.find(id);
  Answer out;
  FieldWriter writer(out.message);
  writer.message(1, header());
  writer.number(2, id);
  writer.number(3, lease == leases_.end() ? -1 : (lease->second.end - now - 1us) / 1s);
  writer.number(4, lease == leases_.end() ? 0 : lease->second.seconds);
  return out;
}

EtcdStore::Answer EtcdStore::keep_alive(Instant now, Bytes message) {
  const std::int64_t id = Request(message).number(1);
  const auto lease = leases_.find(id);
  if (lease != leases_.end()) lease->second.end = now + std::chrono::seconds(lease->second.seconds);
  Answer out;
  FieldWriter writer(out.message);
  writer.message(1, header());
  writer.number(2, id);
  writer.number(3, lease == leases_.end() ? 0 : lease->second.seconds);
  return out;
}

EtcdStore::Watch EtcdStore::open_watch(Bytes message) {
  FieldReader reader(message);
  const Request request(reader.next() ? reader.bytes() : Bytes{});
  return {.key = request.text(1),
          .range_end = request.text(2),
          .next = request.number(3),
          .fragment = request.number(8) != 0};
}

/// Queues `events` as a response to the watch. If the watch allows fragments, a long response is split between events,
/// and every part except the last has the `fragment` flag set.
void EtcdStore::cut(Watch& watch, const std::vector<std::string>& events) const {
  const std::size_t bytes_most = watch.fragment ? fragment_bytes : SIZE_MAX;
  std::string out;
  const auto close = [&](bool more) {
    std::string answer;
    FieldWriter(answer).message(1, header());
    FieldWriter(answer).boolean(7, more);
    watch.waiting.push_back(answer + out);
    out.clear();
  };
  for (const std::string& event : events) {
    if (!out.empty() && out.size() + event.size() > bytes_most) close(true);
    FieldWriter(out).message(11, event);
  }
  close(false);
}

bool EtcdStore::next_answer(Watch& watch, std::string& message) const {
  message.clear();
  if (!watch.waiting.empty()) {
    message = watch.waiting.front();
    watch.waiting.pop_front();
    return true;
  }
  if (watch.is_canceled) return false;
  FieldWriter writer(message);
  if (!watch.is_created) {
    watch.is_created = true;
    if (watch.next == 0) watch.next = revision_ + 1;
    writer.message(1, header());
    writer.boolean(3, true);
    return true;
  }
  if (watch.next < compacted_) {
    watch.is_canceled = true;
    writer.message(1, header(0));
    writer.boolean(4, true);
    writer.number(5, compacted_);
    return true;
  }
  std::vector<std::string> events;
  std::int64_t revisions = 0, last = 0;
  const auto is_older = [](const Change& change, std::int64_t revision) { return change.revision < revision; };
  for (auto at = std::lower_bound(history_.begin(), history_.end(), watch.next, is_older); at != history_.end(); ++at) {
    if (!is_within(at->key, watch.key, watch.range_end)) continue;
    if (at->revision != last && ++revisions > revisions_at_once) break;
    last = at->revision;
    std::string& event = events.emplace_back();
    FieldWriter(event).boolean(1, at->removed);
    FieldWriter(event).message(2, encoded(at->key, at->value));
  }
  if (events.empty()) return false;
  watch.next = last + 1;
  cut(watch, events);
  return next_answer(watch, message);
}

std::string EtcdStore::progress() const {
  std::string out;
  FieldWriter(out).message(1, header());
  return out;
}

std::string EtcdStore::refusal_of_watch(std::string_view reason) const {
  std::string out;
  FieldWriter writer(out);
  writer.message(1, header());
  writer.number(2, -1);
  writer.boolean(3, true);
  writer.boolean(4, true);
  writer.text(6, reason);
  return out;
}

EtcdCalls::Call* EtcdCalls::find(etcd::CallId id) {
  const auto at = std::find_if(calls_.begin(), calls_.end(), [id](const Call& call) { return call.id == id; });
  return at == calls_.end() ? nullptr : &*at;
}

void EtcdCalls::connect(bool up) {
  if (!up) lose_sent();
  is_up_ = up;
}

void EtcdCalls::lose_sent() {
  for (Call& call : calls_) call.is_lost = call.is_lost || call.was_sent;
}

void EtcdCalls::refuse(Method method, Code code, std::string_view text) {
  refusals_[method] = {code, std::string(text)};
}

void EtcdCalls::send_progress() {
  for (Call& call : calls_) call.wants_progress = call.watch.is_created;
}

std::size_t EtcdCalls::started(Method method) const { return started_.contains(method) ? started_.at(method) : 0; }

Instant EtcdCalls::next_deadline() const {
  Instant at = kNever;
  for (const Call& call : calls_) at = earlier(at, call.deadline);
  return at;
}

void EtcdCalls::run(Instant now) {
  constexpr int kRoundsMost = 100'000;
  bool any = true;
  for (int round = 0; any; ++round) {
    SHOAL_ASSERT(round < kRoundsMost);  // This fails if the code under test keeps sending requests without any delay.
    any = false;
    std::vector<etcd::CallId> ids;
    for (const Call& call : calls_) ids.push_back(call.id);
    for (const etcd::CallId id : ids) any = (find(id) != nullptr && serve(now, id)) || any;
  }
}

bool EtcdCalls::serve(Instant now, etcd::CallId id) {
  Call& call = *find(id);
  const bool is_stream = call.method == Method::kWatch || call.method == Method::kLeaseKeepAlive;
  if (call.is_lost) return end(now, id, Code::kUnavailable, "the connection was lost");
  if (now >= call.deadline) {
    // A timeout drops the connection, because the real etcd::Client then switches to another etcd member.
    if (call.was_sent) lose_sent();
    if (call.was_sent && call.method == Method::kLeaseKeepAlive) leave_endpoint(now, {});
    return end(now, id, Code::kDeadlineExceeded, "request timed out");
  }
  if (!is_up_) return false;
  if (!std::exchange(call.was_sent, true) && call.method == Method::kLeaseKeepAlive) {
    call.deadline = now + etcd::timeout_within_lease(3s, call.handler->lease(), now);
  }
  if (is_frozen_) return false;
  if (const auto refusal = refusals_.find(call.method); refusal != refusals_.end()) {
    const auto [code, text] = refusal->second;
    refusals_.erase(refusal);
    return end(now, id, code, text);
  }
  if (is_alone_ && is_stream) {
    lose_sent();
    return end(now, id, Code::kUnavailable, "etcdserver: no leader");
  }
  if (is_alone_ && !(call.method == Method::kRange && Request(as_bytes(call.requests.front())).number(7) != 0)) {
    return false;
  }
  if (call.method == Method::kWatch) {
    std::string message;
    if (!call.watch.is_created && !cancel_reason_.empty()) {
      call.watch.is_created = call.watch.is_canceled = true;
      return tell(now, id, store_->refusal_of_watch(std::exchange(cancel_reason_, {})));
    }
    if (store_->next_answer(call.watch, message)) return tell(now, id, message);
    return std::exchange(call.wants_progress, false) && tell(now, id, store_->progress());
  }
  if (call.requests.empty()) return false;
  const std::string request = call.requests.front();
  call.requests.erase(call.requests.begin());
  const EtcdStore::Answer answer = store_->answer(now, call.method, as_bytes(request));
  if (answer.code == Code::kOk) tell(now, id, answer.message);
  // Look the call up again, because its handler may have cancelled it or closed the connection.
  const Call* const still = find(id);
  return still == nullptr || still->is_lost || end(now, id, answer.code, answer.text);
}

bool EtcdCalls::tell(Instant now, etcd::CallId id, const std::string& message) {
  if (answers_left_ == 0) {
    answers_left_ = SIZE_MAX;
    lose_sent();
    return true;
  }
  if (answers_left_ != SIZE_MAX) --answers_left_;
  const std::string damaged = "\xff";
  find(id)->handler->on_message(now, id, as_bytes(std::exchange(damages_, false) ? damaged : message));
  if (after_answer) after_answer();
  return true;
}

bool EtcdCalls::end(Instant now, etcd::CallId id, Code code, std::string_view text) {
  const Call* const call = find(id);
  if (call == nullptr) return true;  // The call's handler has already cancelled it.
  etcd::CallHandler& handler = *call->handler;
  cancel(id);
  etcd::CallEnd how{.code = code, .text = {}};
  how.text.assign_cut(text);
  handler.on_end(now, id, how);
  return true;
}

etcd::CallId EtcdCalls::start(Instant now, Method method, Bytes request, etcd::CallHandler& handler) {
  if (calls_.size() >= calls_max) return 0;
  ++started_[method];
  Call& call = calls_.emplace_back();
  call.id = ++last_;
  call.method = method;
  call.handler = &handler;
  if (method == Method::kWatch) {
    call.watch = EtcdStore::open_watch(request);
  } else {
    call.requests.emplace_back(as_text(request));
  }
  if (method != Method::kWatch) call.deadline = now + 3s;
  return call.id;
}

void EtcdCalls::cancel(etcd::CallId id) {
  std::erase_if(calls_, [id](const Call& call) { return call.id == id; });
}

void EtcdCalls::leave_endpoint(Instant, std::string_view) {
  ++times_left_;
  is_frozen_ = false;  // The client switches to another etcd member, which is not frozen.
  for (Call& call : calls_) call.is_lost = true;
}

}  // namespace shoal::test
