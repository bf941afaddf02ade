// RollCall finds out whether all sidecars can switch their HAProxy to a new port when `shoal task` replaces its worker
// process. It evaluates surveys, which are questions sent to all sidecars through etcd (survey.h).
//
// The first survey runs before the replacement, and decides whether the port may change. Further surveys run after the
// port has changed. They check that each sidecar from the first survey is still alive, and so had the chance to report
// that it still uses the old port (renewal_flags.h).
#pragma once

#include <cstdint>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "base/time.h"
#include "etcd/survey.h"

namespace shoal::etcd {

/// A sidecar that supports port changes echoes this question as its answer.
inline constexpr std::string_view kMovesQuestion = "moves";

class RollCall {
 public:
  enum class Readers : std::uint8_t { kUnasked, kNone, kSomeCannotFollow, kAllFollow };

  /// Returns true if the caller must start a survey and pass its result to `on_answers`.
  [[nodiscard]] bool begin_survey(Instant now);
  /// Pass an empty `sidecars` if the survey failed.
  void on_answers(Instant now, std::span<const Survey::Sidecar> sidecars);
  /// Forgets all answers, including those of a survey that is under way.
  void reset();

  [[nodiscard]] Readers readers() const { return readers_; }
  /// Returns true if a sidecar from the first survey has not yet reported support in a later survey.
  [[nodiscard]] bool misses_a_sidecar() const { return !awaited_.empty(); }

 private:
  Readers readers_ = Readers::kUnasked;
  std::vector<std::string> awaited_;
  Instant ask_at_{};  // The next survey may start at this time. It is kNever during a survey.
  bool is_survey_stale_ = false;
};

}  // namespace shoal::etcd
