// Judges the surveys (survey.h) by which a task learns whether the readers of its keys can follow it to a new port.
// The first comes before the renewal, and decides its way. Later ones come after the move, and show that each sidecar
// of the first is still there, so that it could have objected (renewal_flags.h).
#pragma once

#include <cstdint>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "base/time.h"
#include "etcd/survey.h"

namespace shoal::etcd {

/// A sidecar that can follow a move answers with the same word. Older ones give an empty answer.
inline constexpr std::string_view kMovesQuestion = "moves";

class RollCall {
 public:
  enum class Readers : std::uint8_t { kUnasked, kNone, kSomeCannotFollow, kAllFollow };

  /// Returns true if the caller has to begin a survey, and to pass its sidecars to `on_answers`.
  [[nodiscard]] bool begin_survey(Instant now);
  /// A survey that has failed has no sidecars.
  void on_answers(Instant now, std::span<const Survey::Sidecar> sidecars);
  /// Forgets all answers, including those of a survey that is under way.
  void reset();

  [[nodiscard]] Readers readers() const { return readers_; }
  /// Returns true if a sidecar that can follow has not answered a second time.
  [[nodiscard]] bool misses_a_sidecar() const { return !awaited_.empty(); }

 private:
  Readers readers_ = Readers::kUnasked;
  std::vector<std::string> awaited_;
  Instant ask_at_{};  // This is kNever during a survey.
  bool is_survey_stale_ = false;
};

}  // namespace shoal::etcd
