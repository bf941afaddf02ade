#include "etcd/route_mirror.h"

#include <utility>

#include "etcd/messages.h"

namespace shoal::etcd {
namespace {

Watcher::Options route_watcher_options(const std::string& prefix) {
  Watcher::Options options;
  options.prefix = prefix;
  options.keys_max = 4 * (route::RouteTable::kLiveMax + route::RouteTable::kRemovedMax);
  // Retry rarely after "permission denied", because only an operator can fix that error.
  options.denied_pause = 30s;
  return options;
}

}  // namespace

RouteMirror::RouteMirror(const ShareKeys& keys, Calls& calls, route::Router& router, Rng rng, Instant now)
    : prefix_(keys.routes()),
      calls_(calls),
      router_(router),
      rng_(rng.fork()),
      watcher_(route_watcher_options(prefix_), calls, rng.fork(), now) {
  watcher_.start(now);
}

void RouteMirror::update(Instant now, std::int64_t unix_ms) {
  if (now >= watcher_.next_deadline()) watcher_.on_deadline(now);
  for (Watcher::Change change; watcher_.take_change(change);) {
    const std::string route(change.key);
    if (!route::is_table_key(route)) continue;
    stored_.erase(route);
    unchecked_.insert(route);
    if (change.removed) continue;
    stored_.emplace(route, change.value);
    if (const auto entry = route::parse_entry(change.value)) router_.merge(unix_ms, route, *entry);
  }
  while (const auto* row = router_.table().next_after(seen_change_)) {
    seen_change_ = row->second.change;
    unchecked_.insert(row->first);
  }
  while (call_ == 0 && watcher_.is_current() && now >= write_at_ && !unchecked_.empty()) write_next(now);
}

Instant RouteMirror::next_deadline() const {
  const bool waits_to_write = call_ == 0 && watcher_.is_current() && !unchecked_.empty();
  return earlier(watcher_.next_deadline(), waits_to_write ? write_at_ : kNever);
}

void RouteMirror::write_next(Instant now) {
  writing_ = std::move(unchecked_.extract(unchecked_.begin()).value());
  const route::Entry* const ours = router_.table().find(writing_);
  const auto stored = stored_.find(writing_);
  const auto theirs = stored == stored_.end() ? std::nullopt : route::parse_entry(stored->second);
  if (ours == nullptr || (theirs && !ours->is_newer_than(*theirs))) return;
  const std::string key = prefix_ + writing_;
  const std::string value = to_text(*ours);
  SwapRequest request{.key = key, .expected = {}, .value = value};
  if (stored != stored_.end()) request.expected = stored->second;
  call_ = calls_.start(now, Method::kTxn, as_bytes(encode(request)), *this);
  if (call_ == 0) on_end(now, 0, {Code::kResourceExhausted, {}});
}

void RouteMirror::on_end(Instant now, CallId /*call*/, const CallEnd& end) {
  call_ = 0;
  is_write_denied_ = end.code == Code::kPermissionDenied;
  // If the compare-and-swap lost to another proxy's write, the watch will deliver that proxy's value.
  if (end.code == Code::kOk) return retry_.reset();
  unchecked_.insert(writing_);
  write_at_ = now + Retry::kFirst + retry_.next(rng_);
}

}  // namespace shoal::etcd
