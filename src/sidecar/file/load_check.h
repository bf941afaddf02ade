// LoadCheck detects a HAProxy that is not picking up the configuration file that the sidecar writes (haproxy.mode
// "reload" or "render"), for example because nothing reloads it or because it loads a different file. It compares the
// servers that HAProxy lists with those in the file. A HAProxy whose list keeps changing is not stuck, even if it lags
// behind the file at every comparison.
#pragma once

#include <cstdint>
#include <string_view>

#include "base/time.h"
#include "sidecar/tasks/registry.h"

namespace shoal::sidecar {

/// A ServerDigest is an order-independent hash of a set of servers.
struct ServerDigest {
  std::uint64_t sum = 0;

  void add(std::string_view backend, std::string_view name) { sum += server_hash(backend, name); }
  [[nodiscard]] bool empty() const { return sum == 0; }
  friend bool operator==(const ServerDigest&, const ServerDigest&) = default;
};

/// Each HAProxy has its own LoadCheck.
class LoadCheck {
 public:
  // HAProxy counts as stuck once its servers have differed from the file's, without changing, for this long. A normal
  // reload may be delayed by 10 s while it waits for old processes.
  static constexpr Duration kLoadsWithin = 15s;

  /// `reloads` counts the reloads that the sidecar has requested and seen complete.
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
  /// Returns true if HAProxy has been reloaded since it fell behind, without any change to its servers.
  [[nodiscard]] bool was_reloaded() const { return was_reloaded_; }

 private:
  ServerDigest in_haproxy_;
  Instant behind_since_ = kNever;
  std::uint64_t reloads_before_ = 0;
  bool is_stuck_ = false;
  bool was_reloaded_ = false;
};

}  // namespace shoal::sidecar
