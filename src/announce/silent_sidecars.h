// SilentSidecars keeps a sidecar that has just crashed from slowing down every step of a command. Gossip needs several
// seconds to declare it failed, and a rollback asks all sidecars three times before it changes anything.
//
// Once a query to a sidecar has timed out, further queries wait for it only briefly. Any response ends that, even a
// late one. If no other sidecar responds either, queries keep their full timeouts, because there is nothing to hurry
// for.
#pragma once

#include <array>
#include <string_view>

#include "announce/messages.h"
#include "base/containers.h"
#include "base/time.h"

namespace shoal::announce {

class SilentSidecars {
 public:
  /// These are the timeouts of the three attempts of a query to a silent sidecar.
  static constexpr std::array<Duration, 3> kBriefWaits = {50ms, 50ms, 150ms};
  static constexpr Duration kRememberedFor = 10s;

  /// `is_sidecar` is true if this member is a sidecar itself.
  explicit SilentSidecars(bool is_sidecar) : is_sidecar_(is_sidecar) {}

  void on_timeout(Instant now, std::string_view sidecar) {
    forget(sidecar);
    if (silent_.full()) silent_.erase(0);
    silent_.push_back({sidecar, now});
  }
  void on_response(Instant now, std::string_view sidecar) {
    forget(sidecar);
    if (answered_ != sidecar) earlier_answer_at_ = answered_at_;
    answered_.assign_cut(sidecar);
    answered_at_ = now;
  }
  void forget(std::string_view sidecar) {
    for (std::size_t i = silent_.size(); i-- > 0;) {
      if (silent_[i].name == sidecar) silent_.erase(i);
    }
  }
  /// Returns true if a query to this sidecar should use kBriefWaits.
  [[nodiscard]] bool is_passed_over(Instant now, std::string_view sidecar) const {
    for (const Silent& each : silent_) {
      if (each.name != sidecar || now - each.at >= kRememberedFor) continue;
      const Instant other_at = answered_ == sidecar ? earlier_answer_at_ : answered_at_;
      return is_sidecar_ || (other_at != kNever && now - other_at < kRememberedFor);
    }
    return false;
  }

 private:
  struct Silent {
    NodeName name;
    Instant at;
  };

  InlineVector<Silent, 8> silent_;
  NodeName answered_;  // This sidecar was the last to respond.
  Instant answered_at_ = kNever;
  Instant earlier_answer_at_ = kNever;  // A sidecar other than `answered_` last responded at this time.
  bool is_sidecar_;
};

}  // namespace shoal::announce
