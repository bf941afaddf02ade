// Formats the final report of `shoal renew`, the command that replaces tasks' workers with new ones. A task is a `shoal
// task` process, and its worker is the user's server that it runs.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include "admin/renewal.h"
#include "cli/outcome.h"

namespace shoal::cli {

/// Holds the result of the command for one task.
struct TaskRenewal {
  enum class Result : std::uint8_t {
    kUntouched,
    kRenewed,
    kReloaded,  // The task reloaded its settings without starting a new worker.
    kSkipped,   // The task is stopping or is set to get 0% of the requests, and the user did not select it by name.
    kRefused,
    kFailed,
    kUnknown,  // The command has lost track of the renewal, which may still be in progress.
  };
  std::string name;
  // The command sends its requests for the task to this control socket. It is empty if the task is unreachable.
  std::string socket;
  Result result = Result::kUntouched;
  admin::RenewReport report{};
  bool has_failed_since = false;  // True if the result is kFailed although the renewal had succeeded.
  int exit_code = kExitFailed;    // This counts unless the task went well. It is not 1 if a request got no answer.

  [[nodiscard]] bool went_well() const {
    return result == Result::kRenewed || result == Result::kReloaded || result == Result::kSkipped;
  }
};

/// Returns true if a program's output contains an error such as "address already in use".
[[nodiscard]] bool speaks_of_taken_port(std::string_view output);

/// Adjusts the advice in report.fix. When a new worker fails while the old worker is running, `shoal task` suggests
/// that a lock or pid file is the cause. This function removes the suggestion if the worker's output is available and
/// shows no sign of such a conflict. The task cannot make that check itself, because only `shoal renew` fetches output
/// from the systemd journal.
void fit_fix_to_output(admin::RenewReport& report);

/// Rewrites the report of a failed renewal as undecided. Call this if the old version fails its requests too.
void excuse_by_outage(admin::RenewReport& report);

[[nodiscard]] Outcome tell_renewals(const std::vector<TaskRenewal>& tasks, Format format);

/// Returns the argv of a journalctl command that prints the failed worker's output, or an empty vector if the output
/// did not go to the systemd journal.
[[nodiscard]] std::vector<std::string> journal_command(const admin::LastOutput& output);

}  // namespace shoal::cli
