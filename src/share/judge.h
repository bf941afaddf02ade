// Whether a release's new side is clearly worse than the old one, and whether its requests speak for it.
//
// Each Symptom has its own comparison.h. Real failures are not independent, so a second counts as at most 50 requests.
// While both sides are far worse than usual, nothing counts for or against either. Without a control the new side is
// compared with what was usual for the old one, which takes longer.
#pragma once

#include <array>
#include <cstdint>
#include <optional>

#include "base/time.h"
#include "share/comparison.h"
#include "share/counts.h"
#include "share/limits.h"
#include "share/pace.h"

namespace shoal::share {

enum class Symptom : std::uint8_t { kErrors, kStatus4xx, kStatus3xx, kSlow, kAborts };
inline constexpr std::size_t kSymptoms = 5;

/// One and a half times the odds, and one percentage point.
inline constexpr Margin kErrorMargin{1.5, 0.01};

class Judge {
 public:
  /// What a cold start may explain: slow or aborted requests for so long, and so many of them.
  struct Patience {
    Duration time{};
    double requests = 0;
  };
  /// A step that bad requests have held up may still pass by a later stretch.
  enum class Period : std::uint8_t { kStep, kStretch };

  /// `earlier`: the old side before the first sample.
  Judge(const Limits& limits, const Counts& earlier);

  void add(const Sample& sample);
  /// A step is also its first stretch.
  void begin(Period period);
  /// Forgets the bad requests of the last 10 to 20 s, which may have been the beginning of an outage.
  void rewind();
  /// For a service of which nothing is known, and nothing can be learnt: only plain failure counts.
  void expect_little();

  /// Reason enough to roll back.
  [[nodiscard]] std::optional<Symptom> clearly_worse(const Patience& patience) const;
  /// Too marked for chance, but perhaps a burst, or an outage that would hit the old side too.
  [[nodiscard]] std::optional<Symptom> worse_for(Duration time) const;
  /// Evidence is building up, so it is no moment to raise the share.
  [[nodiscard]] std::optional<Symptom> in_doubt() const;
  /// The period's requests are beyond the margin.
  [[nodiscard]] std::optional<Symptom> beyond_margin(Period period) const;
  /// The step's are so by two standard deviations. For one look at a long step, not for repeated ones.
  [[nodiscard]] std::optional<Symptom> rejected() const;
  /// The new side's that count.
  [[nodiscard]] double requests(Period period) const;
  [[nodiscard]] bool is_common_outage() const;
  // These return true if that side's latest requests hang, or are far worse than is usual for the old side.
  [[nodiscard]] bool do_old_requests_fail() const;
  [[nodiscard]] bool do_new_requests_fail() const;
  /// Behind the present verdict or doubt, of the new and the old side: shares of bad requests, or seconds.
  [[nodiscard]] std::array<double, 2> figures(Symptom symptom) const;
  [[nodiscard]] const Pace& pace() const { return pace_; }

 private:
  struct Sides {
    Outcomes own;
    Outcomes peers;
  };
  struct Checkpoint {
    Comparison comparison;
    std::array<Sides, 2> periods{};
  };
  struct Track {
    std::optional<Margin> margin;  // None: turned off.
    double usual_max = 1;          // A larger share is an outage, however long it lasts.
    Duration recovery{};
    Comparison comparison;
    Outcomes usual;  // The old side's.
    Duration unusual_for{};
    Duration idle_for{};  // Since the new side's last request.
    bool is_common_outage = false;
    // These two keep their values through samples without requests.
    bool do_peers_fail = false;
    bool does_own_fail = false;
    std::array<Sides, 2> periods{};
    std::array<Checkpoint, 2> checkpoints{};  // The older one is first.

    void add(const Outcomes& own, const Outcomes& peers, const Sample& sample, bool has_control);
    void note_failures(const Outcomes& own, const Outcomes& peers, bool has_control);
    [[nodiscard]] bool is_unusual(const Outcomes& sample) const;
    [[nodiscard]] bool is_worse(double evidence, Duration lasting, double bad_min = 0) const;
    [[nodiscard]] double tolerated(Period period) const;
  };

  template <typename Fits>
  [[nodiscard]] std::optional<Symptom> find(const Fits& fits) const;
  [[nodiscard]] Track& track(Symptom symptom) { return tracks_[static_cast<std::size_t>(symptom)]; }

  Limits limits_;
  Pace pace_;
  std::array<Track, kSymptoms> tracks_{};
  bool has_control_ = true;
  Duration since_checkpoint_{};
};

}  // namespace shoal::share
