#include "etcd/registration.h"

#include <algorithm>
#include <optional>
#include <utility>

#include "base/ascii.h"
#include "etcd/messages.h"
#include "etcd/retry.h"

namespace shoal::etcd {
namespace {

// This caps the delay before a failed removal is retried, because a drain or an exit is waiting for the removal.
constexpr Duration kRemoveAgain = 500ms;
// The key is read back after this many keep-alives, which is about once per TTL. Such a read takes about 1 ms.
constexpr std::uint32_t kLookEvery = 3;
// We react to watch events at most this often, so that two clients which overwrite each other's key do not spin.
constexpr Duration kWatchReactionGap = 1s;
// A TTL from etcd is capped at this many seconds, so that a bogus value cannot overflow our time arithmetic.
constexpr std::int64_t kTtlMost = 86'400;

std::int64_t whole_seconds(Duration d) { return std::chrono::ceil<std::chrono::seconds>(d).count(); }

}  // namespace

/// Impl reconciles the desired state of the key with its known state in etcd. `step` starts the next request that is
/// needed. Only one such request is in flight at a time, apart from the keep-alive and the watch.
struct Registration::Impl {
  enum class Ask : std::uint8_t { kNothing, kLease, kLook, kPut, kRevoke };

  Impl(Options given, Calls& to, CallHandler& us, Rng chance)
      : options(std::move(given)),
        key(options.key),
        calls(to),
        handler(us),
        rng(chance),
        lease_family(static_cast<std::int64_t>(rng.next() >> 17 << 16)) {}

  [[nodiscard]] Ask next_ask() const;
  void step(Instant now);
  void start(Instant now, Ask what, Method method, const std::string& request);
  [[nodiscard]] bool take_answer(Bytes message);
  /// Returns true for our current lease and for our earlier leases, which can reappear if etcd is restored from a
  /// backup.
  [[nodiscard]] bool is_own(std::int64_t id) const { return id >> 16 == lease_family >> 16; }
  void judge(const KeyValue* found);
  void give_way();
  void on_ask_end(Instant now, const CallEnd& end);
  void on_refused(Instant now, Ask what, const CallEnd& end);
  void leave(Instant now, std::string_view why);
  void lose_lease();
  [[nodiscard]] Instant after(Instant now, Duration pause) {
    return now + within_lease(pause, {lease_end, ttl}, now, rng);
  }
  [[nodiscard]] std::string explain(std::string_view what, const CallEnd& end) const;

  void keep_alive(Instant now);
  void on_alive(Instant now, Bytes message);
  void on_renewal_end(Instant now, const CallEnd& end);
  void on_watch_end(Instant now, const CallEnd& end);
  void on_not_kept(Instant now, const CallEnd& end);
  void end_renewals();
  void on_event(Instant now, Bytes message);

  Options options;
  std::string key;  // This differs from `options.key` if another task has taken that key.
  // This request is sent periodically, so its encoding is cached.
  std::string look_request = encode(RangeRequest{.key = key});
  Calls& calls;
  CallHandler& handler;
  Rng rng;
  Retry retry;
  Retry keep_retry;
  std::string trouble;       // Explains why the last request failed.
  std::string keep_trouble;  // Explains why the last keep-alive failed.
  // Describes what another client did to the key. The text moves to `remark` once we have restored the key.
  std::string finding;
  std::string remark;  // Tells the operator what another client did to the key.

  std::optional<std::string> wanted;
  std::uint64_t version = 0;  // This is incremented whenever `wanted` gets a new value.

  // The following fields describe the state in etcd, as far as we know it.
  std::uint64_t stored = 0;       // This is the `version` that etcd has, or 0 if we know of none.
  std::string stored_value;       // This is the value of version `stored`.
  std::int64_t lease_family;      // All our lease IDs share these random upper 47 bits, so that we can recognize them.
  std::uint16_t lease_count = 0;  // This counter supplies the lower 16 bits of a lease ID.
  std::int64_t lease = 0;         // 0 means that we have no lease, and therefore no key.
  Duration ttl{};                 // This is the TTL that etcd granted.
  Instant lease_end = kNever;  // This is the time when we sent the last successful grant or keep-alive, plus the TTL.
  // True if `lease_end` has passed. The lease may still exist, because a new etcd leader resets it to its full TTL.
  bool is_lapsed = false;
  // True if we must read the key to check that it is still ours. There is no check before our first write, because we
  // would mistake a key that a dead task left behind for that of a live task, instead of overwriting it.
  bool must_look = false;
  bool was_there = false;
  bool is_denied = false;

  Ask ask = Ask::kNothing;
  CallId call = 0;
  std::uint64_t asked_version = 0;
  std::string asked_value;
  bool has_answer = false;
  Instant asked_at{};
  Instant retry_at{};  // `step` starts no request before this time.

  CallId renewal = 0;       // This is the keep-alive call in flight, or 0.
  bool is_awaited = false;  // True until the keep-alive's response arrives.
  Instant sent_at{};
  Instant keep_at{};  // The next keep-alive is due at this time.
  std::uint32_t answers = 0;

  // We watch our own key, and read it back when it changes unexpectedly. A stale leader in etcd 3.4 can revoke live
  // leases, and without the watch we would not notice until the next keep-alive. The watch also ends when the
  // connection is lost, so we learn of that at once.
  CallId watch = 0;
  Instant heard_at{};
};

Registration::Impl::Ask Registration::Impl::next_ask() const {
  if (!wanted) return lease != 0 ? Ask::kRevoke : Ask::kNothing;
  if (lease == 0) return Ask::kLease;
  if (must_look) return Ask::kLook;
  return stored != version ? Ask::kPut : Ask::kNothing;
}

void Registration::Impl::step(Instant now) {
  if (ask != Ask::kNothing || now < retry_at) return;
  switch (next_ask()) {
    case Ask::kNothing: return;
    case Ask::kLease:
      lease_count += 4;  // The two lowest bits stay zero, so that the flags of two leases cannot collide (see Flag).
      return start(now, Ask::kLease, Method::kLeaseGrant,
                   encode(LeaseGrantRequest{.ttl = whole_seconds(options.ttl), .id = lease_family | lease_count}));
    case Ask::kLook: return start(now, Ask::kLook, Method::kRange, look_request);
    case Ask::kPut:
      asked_value = *wanted;
      return start(now, Ask::kPut, Method::kPut, encode(PutRequest{.key = key, .value = *wanted, .lease = lease}));
    case Ask::kRevoke: return start(now, Ask::kRevoke, Method::kLeaseRevoke, encode(LeaseRevokeRequest{.id = lease}));
  }
}

void Registration::Impl::start(Instant now, Ask what, Method method, const std::string& request) {
  call = calls.start(now, method, as_bytes(request), handler);
  if (call == 0) return void(retry_at = after(now, retry.next(rng)));
  ask = what;
  asked_at = now;
  asked_version = version;
  has_answer = false;
}

bool Registration::Impl::take_answer(Bytes message) {
  if (ask == Ask::kLease) {
    LeaseGrantResponse granted;
    if (!decode(message, granted) || granted.id == 0 || granted.ttl <= 0) return false;
    lease = granted.id;
    ttl = std::chrono::seconds(std::min(granted.ttl, kTtlMost));
    lease_end = asked_at + ttl;
    keep_at = asked_at;  // Send the first keep-alive at once, to find out early whether renewals work.
    answers = 0;
  } else if (ask == Ask::kLook) {
    RangeResponse range;
    if (!decode(message, range)) return false;
    KeyValue kv;
    judge(range.kvs.next(kv) ? &kv : nullptr);
  }
  return true;
}

/// Handles the result of reading our key back. If the key is missing or was overwritten by hand, we write it again. If
/// another live task has taken the key, we switch to a different key, because two tasks that overwrite each other would
/// each be out of rotation half of the time.
void Registration::Impl::judge(const KeyValue* found) {
  must_look = false;
  const bool is_settled = stored == version;
  if (found != nullptr && found->lease == lease && (!is_settled || found->value == *wanted)) {
    if (key == options.key) remark.clear();
    return;
  }
  const bool is_anothers = found != nullptr && found->lease != 0 && !is_own(found->lease);
  // Another process has registered the same value, which serves just as well.
  if (is_anothers && is_settled && found->value == *wanted) return;
  stored = 0;
  if (is_anothers && found->value != *wanted) return give_way();
  if (is_settled) {
    finding =
        key + (found == nullptr ? " was deleted" : " was overwritten") + " by another client, and has been restored";
  }
}

void Registration::Impl::give_way() {
  key = options.key + "-";
  for (int i = 0; i < 5; ++i) key += kHexDigits[rng.below(std::uint64_t{16})];
  calls.cancel(std::exchange(watch, 0));
  look_request = encode(RangeRequest{.key = key});
  remark = options.key + " belongs to another running task; this one uses " + key + ": give each its own node.name";
}

void Registration::Impl::on_ask_end(Instant now, const CallEnd& end) {
  const Ask what = std::exchange(ask, Ask::kNothing);
  call = 0;
  if (end.code != Code::kOk) {
    on_refused(now, what, end);
  } else if (!has_answer) {
    return leave(now, "empty response");
  } else {
    retry.reset();
    trouble.clear();
    is_denied = false;
    if (what == Ask::kPut) {
      stored = asked_version;
      stored_value.swap(asked_value);
      was_there = true;
      if (!finding.empty()) remark = std::exchange(finding, {});
    }
    if (what == Ask::kRevoke) lose_lease();
  }
  keep_alive(now);
  step(now);
}

void Registration::Impl::on_refused(Instant now, Ask what, const CallEnd& end) {
  if (end.code == Code::kNotFound && (what == Ask::kPut || what == Ask::kRevoke)) return lose_lease();
  // The etcd user may have write-only access, so skip the check.
  if (end.code == Code::kPermissionDenied && what == Ask::kLook) return void(must_look = false);
  // A full etcd refuses every write, even of the value that it has. We want that value again if a change was undone.
  if (end.code == Code::kResourceExhausted && what == Ask::kPut && stored != 0 && wanted == stored_value) {
    stored = version;
    must_look = true;
    return trouble.clear();
  }
  is_denied = wanted && end.code == Code::kPermissionDenied;
  const bool is_update = what == Ask::kPut && stored != 0 && !is_lapsed;
  trouble = explain(!wanted ? "removed" : is_update ? "updated" : "registered", end);
  const Duration wait = retry.after(end.code, rng);
  retry_at = after(now, wanted ? wait : std::min(wait, kRemoveAgain));
}

std::string Registration::Impl::explain(std::string_view what, const CallEnd& end) const {
  std::string out = key;
  out.append(" cannot be ").append(what).append(": ").append(end.text.view());
  if (end.code != Code::kPermissionDenied) return out;
  out.append("; grant etcd.user access: etcdctl role grant-permission ROLE readwrite ");
  return out.append(options.key, 0, options.key.rfind('/') + 1).append(" --prefix");
}

void Registration::Impl::leave(Instant now, std::string_view why) {
  calls.cancel(std::exchange(call, 0));
  ask = Ask::kNothing;
  end_renewals();
  trouble = key + " cannot be renewed: " + std::string(why);
  keep_at = retry_at = after(now, retry.after(Code::kUnavailable, rng));
  calls.leave_endpoint(now, why);
}

/// Records that the lease is gone, and with it the key.
void Registration::Impl::lose_lease() {
  end_renewals();
  lease = 0;
  lease_end = kNever;
  is_lapsed = false;
  stored = 0;
  keep_trouble.clear();
  finding.clear();        // The key expired with its lease, so do not report that another client deleted it.
  must_look = was_there;  // Another task may have taken the key in the meantime.
}

void Registration::Impl::keep_alive(Instant now) {
  if (lease == 0 || !wanted || renewal != 0 || now < keep_at) return;
  renewal = calls.start(now, Method::kLeaseKeepAlive, as_bytes(encode(LeaseKeepAliveRequest{.id = lease})), handler);
  if (renewal == 0) return void(keep_at = after(now, keep_retry.next(rng)));
  sent_at = now;
  is_awaited = true;
}

void Registration::Impl::on_alive(Instant now, Bytes message) {
  LeaseKeepAliveResponse alive;
  if (!decode(message, alive)) return leave(now, "malformed LeaseKeepAlive response");
  if (alive.id != lease) return;
  is_awaited = false;
  keep_retry.reset();
  keep_trouble.clear();
  if (alive.ttl <= 0) {
    lose_lease();
    return step(now);
  }
  if (stored == version && !must_look) trouble.clear();
  ttl = std::chrono::seconds(std::min(alive.ttl, kTtlMost));
  lease_end = sent_at + ttl;
  // The response can already be out of date if the call waited long for a connection. The next keep-alive will show
  // whether the lease is alive.
  is_lapsed = now >= lease_end;
  // Renew after a third of the TTL, as etcd's own client does. Jitter of 10% either way spreads the tasks' calls.
  const Duration every = std::min(ttl / 3, options.renew_every);
  keep_at = sent_at + every - every / 10 + rng.below(every / 5);
  // Read the key back periodically, and also when the watch has to be restarted after a lost connection. etcd may have
  // been restored from a backup in which the key was different.
  const bool is_new = watch == 0;
  if (is_new) watch = calls.start(now, Method::kWatch, as_bytes(encode(WatchCreateRequest{.key = key})), handler);
  must_look = must_look || (was_there && (is_new || answers % kLookEvery == 1));
  ++answers;
  step(now);
}

void Registration::Impl::on_renewal_end(Instant now, const CallEnd& end) {
  renewal = 0;
  if (std::exchange(is_awaited, false)) on_not_kept(now, end);
}

void Registration::Impl::on_watch_end(Instant now, const CallEnd& end) {
  watch = 0;
  if (end.code == Code::kUnavailable && renewal == 0) on_not_kept(now, end);
}

void Registration::Impl::on_not_kept(Instant now, const CallEnd& end) {
  keep_trouble = explain("kept", end);
  keep_at = after(now, keep_retry.after(end.code, rng));
}

void Registration::Impl::on_event(Instant now, Bytes message) {
  WatchResponse answer;
  if (!decode(message, answer)) return calls.cancel(std::exchange(watch, 0));
  bool is_ours = true;
  for (Event event; answer.events.next(event);) is_ours = !event.removed && event.kv.lease == lease;
  if (is_ours || stored != version || now < heard_at + kWatchReactionGap) return;
  heard_at = now;
  must_look = true;
  step(now);
}

void Registration::Impl::end_renewals() {
  calls.cancel(std::exchange(renewal, 0));
  calls.cancel(std::exchange(watch, 0));
  is_awaited = false;
}

Registration::Registration(Options options, Calls& calls, Rng rng, Instant)
    : impl_(std::make_unique<Impl>(std::move(options), calls, static_cast<CallHandler&>(*this), rng)) {}

Registration::~Registration() {
  impl_->calls.cancel(impl_->call);
  impl_->calls.cancel(impl_->renewal);
  impl_->calls.cancel(impl_->watch);
}

void Registration::put(Instant now, std::string_view value) {
  Impl& self = *impl_;
  if (self.wanted && *self.wanted == value) return;
  if (!self.wanted) self.retry_at = now;
  self.wanted = value;
  ++self.version;
  self.step(now);
}

void Registration::remove(Instant now) {
  Impl& self = *impl_;
  if (!self.wanted) return;
  self.wanted.reset();
  self.is_denied = false;
  self.end_renewals();
  // Cancelling the request in flight is safe. Revoking the lease undoes a late put, and a lease from a late grant
  // expires by itself.
  self.calls.cancel(std::exchange(self.call, 0));
  self.ask = Impl::Ask::kNothing;
  self.retry_at = now;
  self.step(now);
}

void Registration::on_deadline(Instant now) {
  if (now >= impl_->lease_end) impl_->is_lapsed = true;
  impl_->keep_alive(now);
  impl_->step(now);
}

Instant Registration::next_deadline() const {
  const Impl& self = *impl_;
  Instant at = kNever;
  if (self.ask == Impl::Ask::kNothing && self.next_ask() != Impl::Ask::kNothing) at = self.retry_at;
  if (self.lease == 0 || !self.wanted) return at;
  if (self.renewal == 0) at = earlier(at, self.keep_at);
  return self.is_lapsed ? at : earlier(at, self.lease_end);
}

bool Registration::is_there() const {
  return impl_->wanted && impl_->lease != 0 && !impl_->is_lapsed && impl_->stored == impl_->version;
}
bool Registration::is_out_of_reach() const { return impl_->wanted && impl_->lease != 0 && impl_->is_lapsed; }
bool Registration::has_any_value() const { return impl_->stored != 0 && !impl_->is_lapsed; }
bool Registration::is_gone() const { return !impl_->wanted && impl_->lease == 0; }
bool Registration::is_denied() const { return impl_->is_denied; }
std::int64_t Registration::lease_id() const { return impl_->lease; }
std::string_view Registration::key() const { return impl_->key; }
std::string_view Registration::trouble() const {
  if (impl_->wanted && !impl_->keep_trouble.empty()) return impl_->keep_trouble;
  return impl_->trouble.empty() ? impl_->remark : impl_->trouble;
}
Lease Registration::lease() const { return {impl_->lease_end, impl_->ttl}; }

void Registration::on_message(Instant now, CallId call, Bytes message) {
  Impl& self = *impl_;
  if (call == self.renewal) return self.on_alive(now, message);
  if (call == self.watch) return self.on_event(now, message);
  if (call != self.call) return;
  self.has_answer = true;
  if (!self.take_answer(message)) self.leave(now, "malformed response");
}

void Registration::on_end(Instant now, CallId call, const CallEnd& end) {
  if (call == impl_->renewal) return impl_->on_renewal_end(now, end);
  if (call == impl_->watch) return impl_->on_watch_end(now, end);
  if (call == impl_->call) impl_->on_ask_end(now, end);
}

}  // namespace shoal::etcd
