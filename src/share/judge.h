// Judge decides from request statistics whether a new version (the "new side") is clearly worse than the old version
// (the "old side"), or good enough to proceed. It serves rollouts and probations, which differ in their Criteria. Each
// Symptom has its own statistical test and a margin, which is the tolerated difference between the sides.
//
// Real failures are correlated, so each second counts as at most 50 requests. Samples are ignored while both sides do
// far worse than usual. If the old side gets too few requests to be a control group, the new side is compared with the
// old side's history, and a verdict takes longer.
#pragma once

#include <array>
#include <cstdint>
#include <optional>

#include "base/time.h"
#include "share/comparison.h"
#include "share/counts.h"
#include "share/criteria.h"
#include "share/pace.h"

namespace shoal::share {

class Judge {
 public:
  /// Patience allows for a cold start. Slow or aborted requests cause a rollback only once they have persisted for
  /// `time` and there have been at least `requests` of them.
  struct Patience {
    Duration time{};
    double requests = 0;
  };
  /// Requests are totalled over two periods: the whole rollout step, and its most recent part (a stretch). A step with
  /// an early burst of bad requests can still pass if a later stretch is good.
  enum class Period : std::uint8_t { kStep, kStretch };

  /// `earlier` holds the old side's counts from before the change.
  Judge(const Criteria& criteria, const Counts& earlier);

  void add(const Sample& sample);
  /// Resets the totals of `period`. Beginning a step also begins a stretch.
  void begin(Period period);
  /// Forgets the last 10 to 20 s for each symptom that currently exceeds its margin. Call this when an outage of both
  /// sides is recognised, because it may have reached the new side first.
  void rewind();

  /// Returns a symptom that justifies a rollback, if any.
  [[nodiscard]] std::optional<Symptom> clearly_worse(const Patience& patience) const;
  /// Returns a symptom that has lasted for `time` and is unlikely to be chance. It does not yet justify a rollback,
  /// because it may be a burst, or an outage that would hit the old side too.
  [[nodiscard]] std::optional<Symptom> worse_for(Duration time) const;
  /// Returns a symptom for which there is at least weak evidence. The rollout should not advance while one exists.
  [[nodiscard]] std::optional<Symptom> in_doubt() const;
  /// Returns true if the new side's latest requests exceed the symptom's margin, however few they are.
  [[nodiscard]] bool has_shown(Symptom symptom) const {
    return tracks_[static_cast<std::size_t>(symptom)].comparison.is_open();
  }
  /// Returns a symptom whose rate over `period` exceeds its margin, whether or not that is statistically significant.
  [[nodiscard]] std::optional<Symptom> beyond_margin(Period period) const;
  /// Returns a symptom whose rate over the step exceeds its margin by two standard deviations. Call this only once, at
  /// the end of a long step, because repeated tests would raise false alarms.
  [[nodiscard]] std::optional<Symptom> rejected() const;
  /// Returns the number of the new side's requests in `period`, excluding those during an outage of both sides.
  [[nodiscard]] double requests(Period period) const;
  [[nodiscard]] bool is_common_outage() const;
  // These return true if the named side's latest requests hang, or do far worse than is usual for the old side.
  [[nodiscard]] bool do_old_requests_fail() const;
  [[nodiscard]] bool do_new_requests_fail() const;
  /// Returns the {new side, old side} measurements for a symptom. They are response times in seconds for kSlow, and
  /// fractions of bad requests otherwise.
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
    bool is_on = false;
    Test test{};
    Duration recovery{};
    Comparison comparison;
    Outcomes usual;  // This is the old side's recent history.
    Duration unusual_for{};
    Duration idle_for{};  // This is the time since the new side's last request.
    bool is_common_outage = false;
    // True if the latest requests of the old side (peers) or the new side (own) were failing. A sample without requests
    // normally leaves the flag unchanged.
    bool do_peers_fail = false;
    bool does_own_fail = false;
    std::array<Sides, 2> periods{};
    std::array<Checkpoint, 2> checkpoints{};  // These are snapshots for rewind(). The older checkpoint comes first.

    void add(const Outcomes& own, const Outcomes& peers, const Sample& sample, bool has_control);
    void note_failures(const Outcomes& own, const Outcomes& peers, bool has_control);
    [[nodiscard]] Outcomes outcomes_of(const Counts& counts, std::uint64_t Counts::*bad) const {
      return test.skips_4xx ? errors_without_4xx(counts) : part_of(counts, bad);
    }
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
