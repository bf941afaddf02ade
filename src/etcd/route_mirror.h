// RouteMirror synchronizes a proxy's route table, which maps hosts and paths to backends, with etcd in both directions.
// The newest entry for a route wins. This key and value route app.example.com/api to the backend "api":
//
//   _shoal:/services/backend/:map/app.example.com/api     api 1767000000000 1767000000000
//
// Each write is a compare-and-swap against the last value seen, so it never overwrites a newer value. A deleted or
// malformed key is written again, because a route is removed by writing a tombstone entry, not by deleting its key.
#pragma once

#include <cstddef>
#include <cstdint>
#include <map>
#include <set>
#include <string>

#include "base/rng.h"
#include "base/time.h"
#include "etcd/calls.h"
#include "etcd/retry.h"
#include "etcd/share_keys.h"
#include "etcd/watcher.h"
#include "route/router.h"

namespace shoal::etcd {

class RouteMirror final : private CallHandler {
 public:
  static constexpr std::size_t kCallsMax = 2;

  /// Starts to read the routes from etcd. `calls` and `router` must outlive this object.
  RouteMirror(const ShareKeys& keys, Calls& calls, route::Router& router, Rng rng, Instant now);
  ~RouteMirror() { calls_.cancel(call_); }
  RouteMirror(const RouteMirror&) = delete;
  RouteMirror& operator=(const RouteMirror&) = delete;

  /// Call this whenever `calls` may have delivered a response or the route table may have changed, and at
  /// `next_deadline()`.
  void update(Instant now, std::int64_t unix_ms);
  [[nodiscard]] Instant next_deadline() const;

  /// Returns true once the routes have been read, or if etcd denies access to them.
  [[nodiscard]] bool is_settled() const { return watcher_.has_read() || watcher_.has_stale_copy() || is_denied(); }
  [[nodiscard]] bool is_denied() const { return watcher_.is_denied() || is_write_denied_; }

 private:
  void write_next(Instant now);
  // The response to a write is ignored, because the watch delivers the resulting value.
  void on_message(Instant /*now*/, CallId /*call*/, Bytes /*message*/) override {}
  void on_end(Instant now, CallId call, const CallEnd& end) override;

  const std::string prefix_;
  Calls& calls_;
  route::Router& router_;
  Rng rng_;
  Watcher watcher_;
  std::map<std::string, std::string> stored_;  // Maps each route to its value in etcd.
  // These routes have changed here or in etcd, and must be written to etcd if our entry is newer.
  std::set<std::string> unchecked_;
  std::uint64_t seen_change_ = 0;
  std::string writing_;
  CallId call_ = 0;
  Instant write_at_{};
  Retry retry_;
  bool is_write_denied_ = false;
};

}  // namespace shoal::etcd
