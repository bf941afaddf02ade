// ProbationWatch tells whether a task's new worker (the user's server) fails its requests. Only the sidecars see
// HAProxy's counters, so during a renewal the task judges their server lists, as `shoal renew` and `shoal deploy` do.
#pragma once

#include <cstdint>
#include <optional>
#include <set>
#include <string>

#include "change/surroundings.h"
#include "cli/judge/life_watch.h"
#include "cli/judge/request_watch.h"
#include "config/config.h"
#include "task/renewer.h"

namespace shoal::change {

class ProbationWatch {
 public:
  ProbationWatch(const Task& task, const config::Worker& settings, const task::Supervisor& supervisor,
                 const task::Renewer& renewer, const Sidecars& sidecars)
      : task_(task), settings_(settings), supervisor_(supervisor), renewer_(renewer), sidecars_(sidecars) {}

  /// Call this several times a second during a renewal, before the renewer's step, and while awaits_old_worker().
  /// `may_have_company` is true if other tasks may be getting the same new version at this moment, as with a signal
  /// that is sent to all of them.
  void poll(bool may_have_company);
  /// Call this if the next renewal comes with a new `allow`, which may keep all clients from the worker.
  void on_new_allow() { ticket_of_new_allow_ = supervisor_.next_generation(); }

  /// Returns true while the renewal should wait to begin, because the old worker's traffic is not known yet.
  [[nodiscard]] bool awaits_baseline() const;
  /// Returns what is wrong with the new worker, if anything.
  [[nodiscard]] const std::optional<cli::Casualty>& casualty() const;
  /// Says why the new worker is suspect although it has not been rejected, or returns an empty string.
  [[nodiscard]] std::string doubt() const;
  [[nodiscard]] bool fails_as_before() const;
  /// Returns what the task has seen of the HAProxies and of the new worker's answers.
  [[nodiscard]] task::Sight sight() const;
  /// Returns true if the new worker has been seen to finish a request, or may have done so on a shared socket.
  [[nodiscard]] bool has_seen_requests() const { return run_.requests.has_served(std::string(task_.name())); }
  /// Returns true if some HAProxy had no slot for another port of this task when the renewal began.
  [[nodiscard]] bool lacks_spare_slot() const { return renewer_.is_renewing() && run_.lacks_spare_slot; }
  /// Tells how the old worker has fared since it took over from this generation, whose requests had failed.
  [[nodiscard]] cli::RequestWatch::Fate fate_of_old(std::uint32_t generation) const;
  [[nodiscard]] bool awaits_old_worker() const { return fate_of_old(run_.ticket) == cli::RequestWatch::Fate::kUnknown; }

 private:
  /// A Run is the watch over one renewal.
  struct Run {
    std::uint32_t ticket = 0;
    Instant began_at{};
    Instant part_since{};  // Older lists do not show the present `part`.
    cli::RequestWatch requests{};
    cli::LifeWatch lives{};
    std::set<std::string> peers{};  // These servers of other tasks have served well before the renewal.
    std::string why_blind{};
    Instant exposed_at = kNever;  // The new worker could last get requests at this time.
    double part = 0;              // The new worker gets this fraction of the task's requests.
    bool has_baseline = false;
    bool lacks_spare_slot = false;
    bool was_busy = false;  // True if the old worker had enough requests for a probation to expect some.
  };

  void take_baseline(const cli::ClusterSnapshot& snapshot);
  [[nodiscard]] cli::RequestWatch::Side side_of(const std::string& task, const admin::Server& server) const;

  const Task& task_;
  const config::Worker& settings_;
  const task::Supervisor& supervisor_;
  const task::Renewer& renewer_;
  const Sidecars& sidecars_;
  Run run_;
  std::uint32_t ticket_ = 0;  // This was the renewer's current ticket at the last poll.
  std::uint32_t ticket_of_new_allow_ = 0;
  std::uint64_t version_ = 0;  // This is the last Sidecars::version() that was read.
};

}  // namespace shoal::change
