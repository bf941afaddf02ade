#include "etcd/watcher.h"

#include <algorithm>
#include <utility>

#include "base/ascii.h"
#include "etcd/grpc_status.h"
#include "etcd/key_table.h"
#include "etcd/messages.h"
#include "etcd/retry.h"

namespace shoal::etcd {
namespace {

// This is the timeout for creating a watch after a read. An etcd member that has just served the read should confirm
// the watch at once.
constexpr Duration kConfirmedWithin = 5s;
// The backoff is reset once a watch has worked for this long. With a much shorter time, a watch that keeps failing soon
// after it starts would be retried without delay.
constexpr Duration kSteadyAfter = 10s;
// After a lost connection we reread all keys, because etcd may have been restored from a snapshot. A restore lowers
// etcd's revision, but we cannot rely on seeing that, since new writes may have raised it again before we reconnect.
// The random delay keeps clients from all reading at once.
constexpr Duration kReadAfterLoss = 5s;
constexpr Duration kReadAfterLossSpread = 25s;
// If keys were left out of a full table and space has since been freed, we reread all keys after about this time. The
// delay lets one read follow many removals.
constexpr Duration kReadForRoom = 10s;

bool continues_word(char c) { return is_ascii_letter(c) || is_ascii_digit(c); }

}  // namespace

struct Watcher::Impl {
  enum class State : std::uint8_t {
    kOff,
    kPausing,    // We wait until `next_at` before retrying.
    kReading,    // We are reading all keys, page by page.
    kFollowing,  // A watch is open, or is waiting for a connection.
  };

  Impl(const Options& given, Calls& to, CallHandler& us, Rng chance)
      : options(given),
        range(given.prefix),
        calls(to),
        handler(us),
        rng(chance),
        table({given.keys_max, given.value_bytes_max, given.bytes_max}, rng.next()),
        page_keys(std::max(given.page_keys, 1U)) {}

  void read_or_watch(Instant now) { must_read ? read(now) : follow(now); }
  void pause(Instant now, Duration wait);
  [[nodiscard]] Duration back_off(Instant now, Code code);
  void start_call(Instant now, State next, Method method, const std::string& request);
  /// Abandons an etcd member that misbehaves, and schedules a full read from another member.
  void leave(Instant now, std::string_view why);
  void tell(std::string_view what, std::string_view why);
  [[nodiscard]] std::string_view name_of(std::string_view key) const { return key.substr(options.prefix.size()); }
  [[nodiscard]] bool is_ours(std::string_view key) const {
    return key.substr(0, options.prefix.size()) == options.prefix;
  }
  [[nodiscard]] bool may_have_siblings() const { return options.ignores_siblings && !options.prefix.ends_with('/'); }
  [[nodiscard]] bool is_of_sibling(std::string_view key) const;

  void read(Instant now) { read(now, options.prefix); }
  void read(Instant now, const std::string& prefix);
  void read_page(Instant now);
  void on_page(Instant now, Bytes message);
  [[nodiscard]] bool take_page(RangeResponse& page);
  void on_page_end(Instant now, const CallEnd& end);
  void on_page_refused(Instant now, const CallEnd& end);
  void end_reading(Instant now);

  void follow(Instant now);
  void on_answer(Instant now, Bytes message);
  void on_created(Instant now, const WatchResponse& answer);
  void on_canceled(Instant now, const WatchResponse& answer);
  [[nodiscard]] bool take_events(WatchResponse& answer);
  void on_watch_end(Instant now, const CallEnd& end);

  Options options;
  PrefixRange range;
  Calls& calls;
  CallHandler& handler;
  Rng rng;
  KeyTable table;
  Retry retry;

  State state = State::kOff;
  CallId call = 0;
  Instant next_at = kNever;        // This is when the pause ends, or when an unconfirmed watch times out.
  Instant read_again_at = kNever;  // If this is kNever, the next full read is scheduled when a watch is confirmed.
  Instant good_since = kNever;
  std::string trouble;
  bool has_stale_copy = false;
  bool has_read = false;
  bool is_current = false;
  bool is_denied = false;

  // These fields record which state of etcd `table` reflects.
  bool must_read = true;           // True if a full read is needed before a watch can start.
  std::int64_t next_revision = 0;  // The next watch starts at this revision.
  std::uint64_t cluster_id = 0;
  std::uint64_t raft_term = 0;

  // These fields describe the full read in progress.
  std::uint32_t page_keys;
  std::string next_key;
  ResponseHeader first;  // This is the first page's header. All later pages are read at its revision.
  std::size_t total = 0;
  std::size_t siblings = 0;
  bool has_failed = false;
  // True if this read accepts one member's possibly stale copy, because a normal read failed and we have no data yet.
  bool is_old = false;
  bool has_page = false;
  bool has_more = false;

  // These fields describe the current watch.
  bool is_confirmed = false;
  std::int64_t watch_id = 0;
};

void Watcher::Impl::pause(Instant now, Duration wait) {
  calls.cancel(std::exchange(call, 0));
  state = State::kPausing;
  next_at = now + wait;
}

/// Returns the delay before a retry. The first failure after a stable period is retried at once, unless only an
/// operator can fix it.
Duration Watcher::Impl::back_off(Instant now, Code code) {
  if (good_since != kNever && now - good_since >= kSteadyAfter) retry.reset();
  good_since = kNever;
  const bool is_first = retry.is_first();
  const Duration wait = retry.after(code, rng);
  return is_first && !Retry::needs_operator(code) ? Duration{} : wait;
}

void Watcher::Impl::start_call(Instant now, State next, Method method, const std::string& request) {
  call = calls.start(now, method, as_bytes(request), handler);
  if (call == 0) return pause(now, retry.next(rng));
  next_at = kNever;
  state = next;
}

void Watcher::Impl::leave(Instant now, std::string_view why) {
  must_read = true;
  is_current = false;
  tell("cannot be read", why);
  pause(now, back_off(now, Code::kUnavailable));
  calls.leave_endpoint(now, why);
}

void Watcher::Impl::tell(std::string_view what, std::string_view why) {
  trouble = "the keys under " + options.prefix + " " + std::string(what);
  if (!why.empty()) trouble += ": " + std::string(why);
}

bool Watcher::Impl::is_of_sibling(std::string_view key) const {
  const std::string_view name = name_of(key);
  if (!may_have_siblings() || name.empty() || name.starts_with('/')) return false;
  if (name.find('/') != std::string_view::npos) return true;
  return continues_word(options.prefix.back()) && !continues_word(name.front());
}

void Watcher::Impl::read(Instant now, const std::string& prefix) {
  range = PrefixRange(prefix);
  table.begin_reading();
  next_key = range.key;
  first = {};
  total = siblings = 0;
  is_old = !has_read && !has_stale_copy && has_failed;
  read_page(now);
}

void Watcher::Impl::read_page(Instant now) {
  has_page = false;
  start_call(now, State::kReading, Method::kRange,
             encode(RangeRequest{.key = next_key,
                                 .range_end = range.range_end,
                                 .limit = page_keys,
                                 .revision = first.revision,
                                 .serializable = is_old}));
}

void Watcher::Impl::on_page(Instant now, Bytes message) {
  RangeResponse page;
  has_page = decode(message, page) && take_page(page);
  if (!has_page) leave(now, "malformed Range response");
}

bool Watcher::Impl::take_page(RangeResponse& page) {
  if (first.revision == 0) {
    first = page.header;
    total = static_cast<std::size_t>(std::max<std::int64_t>(page.count, 0));
  }
  if (page.header.revision <= 0 || page.header.cluster_id != first.cluster_id) return false;
  has_more = page.more;
  bool is_empty = true;
  for (KeyValue kv; page.kvs.next(kv); is_empty = false) {
    if (!is_ours(kv.key) || kv.key < next_key) return false;
    if (is_of_sibling(kv.key)) {
      ++siblings;
    } else {
      table.read(name_of(kv.key), kv.value, kv.lease, {kv.create_revision, kv.mod_revision});
    }
    next_key = kv.key;
    next_key += '\0';  // Appending NUL gives the smallest key that sorts after this key.
  }
  return !is_empty || !has_more;
}

void Watcher::Impl::on_page_end(Instant now, const CallEnd& end) {
  call = 0;
  if (end.code != Code::kOk) return on_page_refused(now, end);
  if (!has_page) return leave(now, "empty Range response");
  page_keys = std::min(page_keys * 2, std::max(options.page_keys, 1U));
  has_more && !table.has_read_enough() ? read_page(now) : end_reading(now);
}

void Watcher::Impl::on_page_refused(Instant now, const CallEnd& end) {
  // A role that keeps out of the siblings covers only the folder.
  if (end.code == Code::kPermissionDenied && may_have_siblings() && range.key == options.prefix) {
    return read(now, options.prefix + "/");
  }
  tell("cannot be read", end.text);
  if (end.code == Code::kPermissionDenied) {
    trouble += "; grant etcd.user access: etcdctl role grant-permission ROLE read " + range.key + " --prefix";
    is_denied = true;
    is_current = false;
    if (options.denied_pause > Duration{}) return pause(now, rng.jittered(options.denied_pause));
  }
  // kOutOfRange only means that our revision was compacted between two pages, so it is no reason to fall back to a
  // stale read. The next read uses a new revision.
  if (end.code != Code::kOutOfRange) has_failed = true;
  if (end.code == Code::kResourceExhausted || end.code == Code::kDeadlineExceeded) {
    page_keys = std::max(page_keys / 2, 1U);  // The values may be large or the network slow, so request smaller pages.
  }
  is_current = false;
  pause(now, back_off(now, end.code));
}

void Watcher::Impl::end_reading(Instant now) {
  table.end_reading(total - std::min(total, siblings));
  is_denied = false;
  if (is_old) {
    has_stale_copy = true;
    return pause(now, back_off(now, Code::kUnavailable));
  }
  next_revision = first.revision + 1;
  cluster_id = first.cluster_id;
  raft_term = first.raft_term;
  must_read = false;
  has_stale_copy = false;
  has_read = true;
  read_again_at = now + rng.jittered(table.has_room_again() ? kReadForRoom : options.read_again_every);
  follow(now);
  if (state == State::kFollowing) next_at = now + kConfirmedWithin;
}

void Watcher::Impl::follow(Instant now) {
  is_confirmed = false;
  start_call(now, State::kFollowing, Method::kWatch,
             encode(WatchCreateRequest{.key = range.key,
                                       .range_end = range.range_end,
                                       .start_revision = next_revision,
                                       .progress_notify = true,
                                       .fragment = true}));
}

void Watcher::Impl::on_answer(Instant now, Bytes message) {
  WatchResponse answer;
  if (!decode(message, answer)) return leave(now, "malformed Watch response");
  if (answer.canceled) return on_canceled(now, answer);
  if (answer.created) return on_created(now, answer);
  if (!is_confirmed || answer.watch_id != watch_id) return;
  if (!take_events(answer)) return leave(now, "malformed Watch response");
  if (table.has_room_again()) read_again_at = earlier(read_again_at, now + rng.jittered(kReadForRoom));
}

void Watcher::Impl::on_created(Instant now, const WatchResponse& answer) {
  // The header carries the etcd member's own revision. If that revision is behind ours, either the member lags or etcd
  // was restored from a snapshot. After a restore, our watch would silently wait for a future revision. A full read
  // handles both cases, because it is linearizable and so never returns stale data.
  const ResponseHeader& header = answer.header;
  // etcd's gRPC proxy omits the cluster ID and the raft term when it confirms a watch that it shares among clients.
  const bool is_other = header.cluster_id != 0 && (header.cluster_id != cluster_id || header.raft_term < raft_term);
  if (header.revision < next_revision - 1 || is_other) {
    must_read = true;
    return pause(now, back_off(now, Code::kUnknown));
  }
  watch_id = answer.watch_id;
  is_confirmed = true;
  is_current = true;
  good_since = now;
  next_at = kNever;
  trouble.clear();
  if (read_again_at == kNever) read_again_at = now + kReadAfterLoss + rng.below(kReadAfterLossSpread);
}

void Watcher::Impl::on_canceled(Instant now, const WatchResponse& answer) {
  // etcd cancels a watch if the history was compacted or permission is denied. A denial is reported only as free text
  // here, so we do a full read, which returns a proper error code.
  const std::string_view why = answer.compact_revision > 0 ? "the history was compacted" : answer.cancel_reason;
  tell("cannot be watched", call_end(Code::kUnknown, why).text);
  must_read = true;
  is_current = false;
  pause(now, back_off(now, Code::kUnknown));
}

bool Watcher::Impl::take_events(WatchResponse& answer) {
  std::int64_t last = 0;
  for (Event event; answer.events.next(event);) {
    const KeyValue& kv = event.kv;
    if (!is_ours(kv.key) || kv.mod_revision <= 0) return false;
    last = kv.mod_revision;
    if (is_of_sibling(kv.key)) continue;
    event.removed ? table.remove(name_of(kv.key))
                  : table.put(name_of(kv.key), kv.value, kv.create_revision == kv.mod_revision, kv.lease,
                              {kv.create_revision, kv.mod_revision});
  }
  // Use the header's revision only if there are no events, because it may be far ahead of the events delivered so far.
  // A fragment may end in the middle of a revision, so a new watch must request that revision again.
  if (last == 0) last = answer.header.revision;
  next_revision = std::max(next_revision, answer.fragment ? last : last + 1);
  return true;
}

void Watcher::Impl::on_watch_end(Instant now, const CallEnd& end) {
  call = 0;
  tell("cannot be watched", end.text);
  // Unless the connection failed, do a full read, which gives a more precise error.
  if (end.code != Code::kUnavailable) must_read = true;
  is_current = false;
  read_again_at = kNever;
  pause(now, back_off(now, end.code));
}

Watcher::Watcher(const Options& options, Calls& calls, Rng rng, Instant)
    : impl_(std::make_unique<Impl>(options, calls, static_cast<CallHandler&>(*this), rng)) {}
Watcher::~Watcher() { impl_->calls.cancel(impl_->call); }

void Watcher::start(Instant now) {
  if (impl_->state == Impl::State::kOff) impl_->read(now);
}

void Watcher::read_again(Instant now) { impl_->read_again_at = now; }

void Watcher::on_deadline(Instant now) {
  Impl& self = *impl_;
  if (self.state == Impl::State::kPausing && now >= self.next_at) return self.read_or_watch(now);
  if (self.state != Impl::State::kFollowing) return;
  if (now >= self.next_at) return self.leave(now, "the Watch request timed out");
  if (self.is_confirmed && now >= self.read_again_at) {
    self.calls.cancel(self.call);
    self.read_again_at = kNever;
    self.read(now);  // If this read fails, the watch can still resume from `next_revision`.
  }
}

Instant Watcher::next_deadline() const {
  const bool may_read = impl_->state == Impl::State::kFollowing && impl_->is_confirmed;
  return may_read ? earlier(impl_->next_at, impl_->read_again_at) : impl_->next_at;
}

bool Watcher::take_change(Change& change) {
  const KeyTable::Key* const key = impl_->table.take_change();
  if (key == nullptr) return false;
  change = {.key = key->name,
            .value = key->value,
            .removed = key->removed,
            .too_long = key->too_long,
            .lease = key->lease,
            .is_missing = key->removed && key->is_missing,
            .modified = key->revisions.modified};
  return true;
}

std::int64_t Watcher::lease_of(std::string_view key) const { return impl_->table.lease_of(key); }
bool Watcher::has_stale_copy() const { return impl_->has_stale_copy; }
bool Watcher::has_read() const { return impl_->has_read; }
bool Watcher::is_current() const { return impl_->is_current; }
bool Watcher::is_denied() const { return impl_->is_denied; }
std::int64_t Watcher::revision() const { return impl_->next_revision - 1; }
std::size_t Watcher::keys() const { return impl_->table.size(); }
std::size_t Watcher::left_out() const { return impl_->table.left_out(); }
std::size_t Watcher::siblings() const { return impl_->siblings; }
std::string_view Watcher::trouble() const { return impl_->trouble; }

void Watcher::on_message(Instant now, CallId call, Bytes message) {
  if (call != impl_->call) return;
  impl_->state == Impl::State::kReading ? impl_->on_page(now, message) : impl_->on_answer(now, message);
}

void Watcher::on_end(Instant now, CallId call, const CallEnd& end) {
  if (call != impl_->call) return;
  impl_->state == Impl::State::kReading ? impl_->on_page_end(now, end) : impl_->on_watch_end(now, end);
}

}  // namespace shoal::etcd
