// Finds a HAProxy that does not get the servers of the written file (haproxy.mode "reload" and "render"), whatever the
// reason: nobody reloads it, or it loads another file. It judges by HAProxy's own table. One whose servers change is
// following, even if it is a step behind the file whenever we look.
#pragma once

#include <cstdint>
#include <string_view>

#include "base/time.h"
#include "sidecar/tasks/registry.h"

namespace shoal::sidecar {

/// A set of servers, for comparing only.
struct ServerDigest {
  std::uint64_t sum = 0;

  void add(std::string_view backend, std::string_view name) { sum += server_hash(backend, name); }
  [[nodiscard]] bool empty() const { return sum == 0; }
  friend bool operator==(const ServerDigest&, const ServerDigest&) = default;
};

/// Of one HAProxy.
class LoadCheck {
 public:
  static constexpr Duration kLoadsWithin = 15s;  // A reload may wait 10 s for old processes.

  /// `reloads`: how many of the sidecar's reloads have been confirmed so far.
  void observe(Instant now, ServerDigest in_file, ServerDigest in_haproxy, std::uint64_t reloads) {
    if (in_haproxy == in_file || in_haproxy != in_haproxy_ || behind_since_ == kNever) {
      behind_since_ = in_haproxy == in_file ? kNever : now;
      reloads_before_ = reloads;
    }
    in_haproxy_ = in_haproxy;
    is_stuck_ = now - kLoadsWithin >= behind_since_;
    was_reloaded_ = reloads != reloads_before_;
  }

  [[nodiscard]] ServerDigest in_haproxy() const { return in_haproxy_; }
  [[nodiscard]] bool is_stuck() const { return is_stuck_; }
  /// Since it has been behind, and to no effect.
  [[nodiscard]] bool was_reloaded() const { return was_reloaded_; }

 private:
  ServerDigest in_haproxy_;
  Instant behind_since_ = kNever;
  std::uint64_t reloads_before_ = 0;
  bool is_stuck_ = false;
  bool was_reloaded_ = false;
};

}  // namespace shoal::sidecar
