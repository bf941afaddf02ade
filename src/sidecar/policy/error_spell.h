// An ErrorSpell tells whether a backend's clients are getting errors now. It does no I/O.
//
// A window of time cannot tell that. A short one forgets the errors of a quiet site between two requests, and a long
// one still holds them when the site has recovered. So a spell is measured in requests. It begins with a failure, and
// counts once it has a few more failures than any healthy service has. It ends with a run of successes that would be
// unlikely if the spell went on: one success after a total outage, or about 700 if 1% of the requests have failed.
#pragma once

#include <cstdint>

#include "base/time.h"

namespace shoal::sidecar {

class ErrorSpell {
 public:
  enum class Level : std::uint8_t { kNone, kSome, kAll };  // This says how many of the requests fail.

  /// Adds the requests that have ended since the last call. Leave out those whose clients have given up.
  void add(Instant now, std::uint64_t successes, std::uint64_t failures);

  [[nodiscard]] Level level(Instant now) const;
  [[nodiscard]] std::uint64_t requests() const { return failures_ + successes_ + successes_in_a_row_; }
  [[nodiscard]] std::uint64_t failures() const { return failures_; }
  [[nodiscard]] std::uint64_t failures_in_a_row() const { return failures_in_a_row_; }
  [[nodiscard]] Instant failed_at() const { return failed_at_; }

 private:
  [[nodiscard]] bool is_over() const;

  std::uint64_t failures_ = 0;
  std::uint64_t successes_ = 0;  // These came before the last failure.
  std::uint64_t successes_in_a_row_ = 0;
  std::uint64_t failures_in_a_row_ = 0;
  Instant began_at_{};
  Instant failed_at_{};
  bool counts_ = false;
};

}  // namespace shoal::sidecar
