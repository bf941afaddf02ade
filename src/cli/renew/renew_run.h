// Runs `shoal renew`, which makes tasks replace their workers (the user's servers) with new processes. Except with
// --reload, it first checks that every reachable task can do so. It then renews the tasks one at a time, and
// stops as soon as any task that it has changed goes wrong.
#pragma once

#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "base/result.h"
#include "base/time.h"
#include "cli/client/pace.h"
#include "cli/judge/token_time.h"
#include "cli/renew/renew_text.h"
#include "cli/tasks/task_table.h"

namespace shoal::cli {

struct RenewRun {
  // The timeout applies to each task separately. If it is zero, the command waits as long as the task's own timeouts
  // allow, and at least ten minutes.
  Duration timeout{};
  // `are_named` is true if the user listed the tasks by name. A stopping task then counts as a failure instead of being
  // skipped.
  bool are_named = false;
  bool is_reload = false;
  // The command assumes this worker.probation when it checks that its token will last.
  Duration probation{};
  // When systemd runs a reload, this is where the unit's WorkingDirectory leads now. Otherwise it is empty.
  std::string unit_directory{};
  // In a service manager's reload, these are the variables of the task's unit. See admin::RenewRequest::variables.
  std::optional<std::string> variables{};
};

/// RenewClient is the command's way to one running shoal, to the clock and to the terminal. In its errors, Error::code
/// is the command's exit code.
class RenewClient {
 public:
  virtual ~RenewClient() = default;

  /// Returns a client that asks only the shoal at `socket`.
  [[nodiscard]] virtual std::unique_ptr<RenewClient> at(const std::string& socket) = 0;
  [[nodiscard]] virtual const std::string& socket() const = 0;
  /// Chooses another shoal if there is one, after a request has failed.
  virtual void reconnect() = 0;

  [[nodiscard]] virtual Instant now() = 0;
  virtual void pause(Duration time) = 0;
  /// Calls `is_done` until it returns true. Returns false if the time is up first.
  [[nodiscard]] virtual Result<bool> poll(const Pace& pace, const std::function<Result<bool>()>& is_done) = 0;
  [[nodiscard]] virtual TokenTime token_time() = 0;

  [[nodiscard]] virtual Result<ClusterSnapshot> cluster() = 0;
  /// Returns a snapshot whose server lists are newer than this call.
  [[nodiscard]] virtual Result<ClusterSnapshot> fresh_cluster() = 0;
  /// Returns an empty string once every sidecar responds, or else names those that do not.
  [[nodiscard]] virtual std::string await_all_sidecars() = 0;

  /// Returns the id of a new request. From then on, an interruption tells the user that the task's renewal goes on.
  [[nodiscard]] virtual std::uint64_t new_request(const std::string& task) = 0;
  /// Asks the task for the renewal or reload of the RenewRun.
  [[nodiscard]] virtual Result<admin::RenewReport> begin(const std::string& task, std::uint64_t id) = 0;
  [[nodiscard]] virtual Result<admin::RenewReport> ask(const std::string& task, admin::RenewAction action,
                                                       std::uint64_t id) = 0;
  [[nodiscard]] virtual Result<void> put_into_maintenance(const std::string& task) = 0;
  virtual void add_lines_from_journal(admin::LastOutput& output) = 0;

  virtual void say(const std::string& step) = 0;
  virtual void print_warning(const std::string& problem) = 0;
};

/// Leaves each task's result in `tasks`.
void renew_in_turn(RenewClient& client, const RenewRun& run, std::vector<TaskRenewal>& tasks);

}  // namespace shoal::cli
