// PlanSchedule tracks which servers of one HAProxy need planning (working out the next commands to send), and when.
// With thousands of servers, a change to one server must not cost a pass over all of them.
#pragma once

#include <cstdint>
#include <utility>

#include "base/index_set.h"
#include "base/time.h"

namespace shoal::sidecar {

class PlanSchedule {
 public:
  explicit PlanSchedule(std::size_t rows_max) : changed_(rows_max), dependent_(rows_max) {}

  void plan_all() { plans_all_ = true; }
  void plan_all_at(Instant at) { all_at_ = earlier(all_at_, at); }
  void plan(std::uint32_t row) { changed_.insert(row); }
  /// Marks a server whose next command depends on other servers. The server is planned in every pass, until the next
  /// pass over all servers clears the mark.
  void plan_with_others(std::uint32_t row) { dependent_.insert(row); }

  [[nodiscard]] bool has_work() const { return plans_all_ || !changed_.empty(); }
  [[nodiscard]] bool is_due(Instant now) const { return has_work() || now >= all_at_; }
  [[nodiscard]] Instant next_deadline() const { return all_at_; }

  /// Begins a pass over a table of `rows` servers, and returns the rows that need planning. The caller may add more
  /// rows before it calls `run`.
  const IndexSet& begin(Instant now, std::uint32_t rows) {
    if (std::exchange(plans_all_, false) || now >= all_at_) {
      all_at_ = kNever;
      dependent_.clear();
      changed_.clear();
      for (std::uint32_t row = 0; row < rows; ++row) changed_.insert(row);
    }
    for (std::size_t i = 0; i < dependent_.size(); ++i) changed_.insert(dependent_[i]);
    return changed_;
  }
  /// Calls `plan_server(row)` for each row that needs planning. The callback returns false if the batch of commands is
  /// full. In that case this pass stops, and the next pass covers all servers.
  template <typename PlanServer>
  void run(PlanServer&& plan_server) {
    bool has_room = true;
    for (std::size_t i = 0; i < changed_.size() && has_room; ++i) has_room = plan_server(changed_[i]);
    changed_.clear();
    if (!has_room) plan_all();
  }

 private:
  bool plans_all_ = true;
  Instant all_at_ = kNever;
  IndexSet changed_;
  IndexSet dependent_;
};

}  // namespace shoal::sidecar
