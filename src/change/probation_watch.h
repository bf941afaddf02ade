// ProbationWatch tells whether a task's new worker (the user's server) fails its requests. Only the sidecars see
// HAProxy's counters, so during a renewal the task passes their server lists to the judge that `shoal renew` and
// `shoal deploy` use too.
#pragma once

#include <cstdint>
#include <optional>
#include <set>
#include <string>

#include "change/surroundings.h"
#include "cli/judge/change_judge.h"
#include "config/config.h"
#include "task/renewer.h"

namespace shoal::change {

class ProbationWatch {
 public:
  ProbationWatch(const Task& task, const config::Worker& settings, const task::Supervisor& supervisor,
                 const task::Renewer& renewer, const Sidecars& sidecars)
      : task_(task), settings_(settings), supervisor_(supervisor), renewer_(renewer), sidecars_(sidecars) {}

  /// Call this several times a second during a renewal, before the renewer's step. `may_have_company` is true if other
  /// tasks may be getting the same new version at this moment, as with a signal that is sent to all of them.
  void poll(bool may_have_company);
  /// Call this on learning that other tasks fail with the new version. What they have excused so far is forgotten.
  void distrust_peers();
  /// Call this if the next renewal comes with a new `allow`, which may keep all clients from the worker.
  void on_new_allow() { ticket_of_new_allow_ = supervisor_.next_generation(); }
  /// Returns true while the renewal should wait to begin, because the old worker's traffic is not known yet.
  [[nodiscard]] bool awaits_baseline() const;
  /// Returns what is wrong with the new worker, if anything.
  [[nodiscard]] const std::optional<cli::Casualty>& casualty() const { return judge_.casualty(); }
  /// Returns the evidence against the new worker that has decided nothing so far, or an empty string.
  [[nodiscard]] std::string doubt() const;
  [[nodiscard]] bool fails_as_before() const { return !casualty() && doubt().empty() && judge_.sees_mostly_errors(); }
  /// Returns what the task has seen of the HAProxies and of the new worker's answers.
  [[nodiscard]] task::Sight sight() const;
  /// Returns true if the new worker has been seen to finish a request, or may have done so on a shared socket.
  [[nodiscard]] bool has_seen_requests() const { return has_seen_requests_; }
  /// Returns true if some HAProxy had no slot for another port of this task when the renewal began.
  [[nodiscard]] bool lacks_spare_slot() const { return lacks_spare_slot_; }

 private:
  void read_lists();
  /// Returns true if the sidecars may still report the failures of a rejected worker as those of this task.
  [[nodiscard]] bool is_history_tainted() const;
  void drop_misleading_servers(cli::ClusterSnapshot& snapshot) const;
  void drop_unfounded_excuses(cli::ClusterSnapshot& snapshot);

  const Task& task_;
  const config::Worker& settings_;
  const task::Supervisor& supervisor_;
  const task::Renewer& renewer_;
  const Sidecars& sidecars_;
  cli::ChangeJudge judge_;
  std::uint32_t ticket_ = 0;  // This identifies the renewal that is being watched.
  std::uint32_t ticket_of_new_allow_ = 0;
  Instant began_at_{};
  std::uint32_t last_exposed_ = 0;  // This is the last new worker that could get requests.
  Instant last_exposed_at_{};
  std::uint64_t version_ = 0;  // This is the last Sidecars::version() that was read.
  bool has_baseline_ = false;
  bool trusts_peers_ = true;
  bool has_seen_requests_ = false;
  bool lacks_spare_slot_ = false;
  bool was_busy_ = false;                // True if the old worker had enough requests for a probation to expect some.
  bool was_reached_ = false;             // True if any request has reached the new worker.
  std::set<std::string> old_addresses_;  // These servers existed before the new worker got requests.
  std::set<std::string> proven_;         // These servers of other tasks have been seen to serve most of their requests.
};

}  // namespace shoal::change
