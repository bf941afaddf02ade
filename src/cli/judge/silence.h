// Silence measures how long a task has left its requests waiting without answering any. A sidecar reports a hang only
// on a busy server, or if other servers answer meanwhile, because long polls look the same to it. The judge of a change
// knows more: it has seen how soon the old version answered.
#pragma once

#include <cstdint>

#include "base/time.h"

namespace shoal::cli {

class Silence {
 public:
  /// This many waiting requests can prove a hang.
  static constexpr std::uint32_t kRequestsLeast = 5;

  /// Call this for each snapshot. `waiting` is the sum of admin::Traffic::waiting over the sidecars, and `has_answered`
  /// is true if the task has finished a request without an error since the previous call.
  void update(Instant now, std::uint32_t waiting, bool has_answered);

  [[nodiscard]] bool has_begun() const { return since_ != kNever; }
  /// Returns true if the silence is far too long for a service whose responses take `usual_time`.
  [[nodiscard]] bool is_hang(Duration usual_time) const;

 private:
  Instant since_ = kNever;
  Instant seen_at_{};  // Requests were last seen waiting at this time.
  std::uint32_t most_ = 0;
  bool has_ever_answered_ = false;
};

}  // namespace shoal::cli
