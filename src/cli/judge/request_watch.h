// RequestWatch turns the sidecars' server lists into the evidence for a probation, in which a new version must serve
// its requests about as well as the old one. It reads counters that only grow (admin::Totals), and gives each task's
// share of them to a share::Judge, as a rollout does. With each snapshot, the caller says which version each server
// has.
//
// The measure is the old version's past, and the old servers that still get requests. An outage that begins when only
// the new version has requests looks like a fault of that version. So a caller that has gone back to the old version
// keeps passing snapshots, and asks fate_of_old() before it blames the new one.
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <utility>

#include "base/time.h"
#include "cli/judge/casualty.h"
#include "cli/tasks/task_table.h"
#include "share/judge.h"

namespace shoal::cli {

/// Says which sidecar counts requests without the totals that a probation needs, or returns an empty string.
[[nodiscard]] std::string why_no_totals(const ClusterSnapshot& snapshot);

class RequestWatch {
 public:
  /// A probation lasts up to this much longer while awaits_verdict() is true.
  static constexpr Duration kVerdictWait = 15s;

  enum class Side : std::uint8_t { kOld, kNew, kNeither };
  using SideOf = std::function<Side(const std::string& task, const admin::Server& server)>;
  enum class Fate : std::uint8_t { kUnknown, kServes, kFailsToo };

  /// A Past is what the old version has shown in one backend before the new one got requests.
  struct Past {
    share::Counts all{};      // These are the totals of its servers.
    share::Counts window{};   // These cover 10 to 20 s.
    share::Counts seen{};     // These have ended between our snapshots.
    std::uint64_t asked = 0;  // This counts the HTTP requests that those servers were sent in all.
    std::optional<Duration> response_time{};
    bool hangs = false;
    bool is_final = false;

    /// Returns the longest of the three periods that the shorter ones do not contradict.
    [[nodiscard]] share::Counts usual() const;
  };
  using Pasts = std::map<std::string, Past>;  // The keys are backends.

  RequestWatch() = default;
  /// Takes the pasts of an earlier probation, whose rejected version has left its errors in the sidecars' counts.
  explicit RequestWatch(Pasts pasts) : pasts_(std::move(pasts)) {}

  /// `part` is the fraction of a new server's requests that the new version gets.
  void on_snapshot(Instant now, const ClusterSnapshot& snapshot, const SideOf& side_of, double part = 1);
  /// Call this when the requests have returned to the old version because of the casualty. Later calls are ignored.
  /// `is_clean` is false if the old servers may show the rejected version's failures for another moment.
  void on_return(Instant now, bool is_clean = false);

  /// Returns the first task that has failed its requests. Later snapshots do not change it.
  [[nodiscard]] const std::optional<Casualty>& casualty() const { return casualty_; }
  /// Tells how the old version has fared since on_return(). Without requests, it counts as serving after some seconds.
  [[nodiscard]] Fate fate_of_old(Instant now) const;
  /// Returns true if a new task's latest requests have failed or are unanswered, and allow no verdict yet.
  [[nodiscard]] bool awaits_verdict() const;
  /// Returns the task against which the evidence points without deciding, if there is one.
  [[nodiscard]] std::optional<Casualty> suspect() const;
  /// Returns true if a new task fails most of its requests, even if the old version's errors excuse that.
  [[nodiscard]] bool sees_mostly_errors() const;
  /// Returns true if the task has answered a request with the new version, and has not failed it.
  [[nodiscard]] bool has_served(const std::string& task) const;
  /// Returns true if a new task has had a request at `time` or later. An empty `backend` stands for all.
  [[nodiscard]] bool is_reached_since(Instant time, const std::string& backend = {}) const;
  [[nodiscard]] const Pasts& pasts() const { return pasts_; }

 private:
  /// This is what one snapshot shows of some servers.
  struct Reading {
    // These requests have ended since the previous snapshot. `fresh.timed` counts the responses that have begun.
    share::Counts fresh;
    std::uint64_t asked = 0;
    std::uint64_t in_flight = 0;
    bool hangs = false;  // True if a sidecar says so.
    bool is_ejected = false;
    Past past;
  };
  /// A Cohort is one task with the new version in one backend.
  struct Cohort {
    share::Judge judge;
    double part = 1;
    share::Counts counts{};
    std::uint64_t in_flight = 0;
    // These count the requests, and those without an answer, since the cohort last answered about as many as usual.
    share::Outcomes unanswered{};
    Duration silent_for{};
    Instant reached_at{};
  };
  /// A Mark is a server's last reading.
  struct Mark {
    admin::Totals totals;
    double part = 0;  // The new version got this fraction of the server's requests.
  };
  using CohortKey = std::pair<std::string, std::string>;  // These are the task and the backend.

  void read(const admin::SidecarServers& sidecar, const admin::Server& server, double part, Reading& sum);
  void remember(const std::string& backend, const Reading& old);
  [[nodiscard]] share::Outcomes old_since_return() const;
  /// Returns the old version's requests before any outage. Here a 4xx status is bad too.
  [[nodiscard]] share::Outcomes old_before_return() const;
  /// Says how the cohort has failed, or returns an empty string.
  [[nodiscard]] std::string judge(Instant now, const CohortKey& key, const Reading& own, const Reading& old,
                                  double part);
  /// Returns how long the cohort has left most requests unanswered, or 0 if the old version may have done so too.
  [[nodiscard]] Duration silence_of(const Cohort& cohort, const std::string& backend) const;

  std::map<std::string, Mark> marks_;  // The key names the sidecar and the server.
  std::set<std::string> counting_;     // These sidecars have sent counts before.
  Instant read_at_ = kNever;
  Pasts pasts_;
  std::map<CohortKey, Cohort> cohorts_;
  std::optional<Casualty> casualty_;
  std::string failed_backend_;
  Instant returned_at_ = kNever;
  Reading since_return_;
  bool has_old_failed_ = false;
};

}  // namespace shoal::cli
