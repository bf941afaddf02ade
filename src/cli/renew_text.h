// What `shoal renew` prints at its end.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include "admin/renewal.h"
#include "cli/outcome.h"

namespace shoal::cli {

/// One task that the command is about.
struct TaskRenewal {
  enum class Result : std::uint8_t {
    kUntouched,
    kRenewed,
    kReloaded,  // See admin::RenewState::kReloaded.
    kSkipped,   // The task is stopping or on standby, and was not chosen by its name.
    kRefused,
    kFailed,
    kUnknown,  // The command has lost track of the renewal, which may go on.
  };
  std::string name;
  std::string socket;  // This control socket leads to the task. It is empty if the task is out of reach.
  Result result = Result::kUntouched;
  admin::RenewReport report{};

  [[nodiscard]] bool went_well() const {
    return result == Result::kRenewed || result == Result::kReloaded || result == Result::kSkipped;
  }
};

/// Returns true if a program's output says that its port is taken.
[[nodiscard]] bool speaks_of_taken_port(std::string_view output);

/// A task guesses at a lock whenever its new worker fails beside the old one. This checks the guess against the
/// worker's output, which the task itself cannot always read.
void fit_fix_to_output(admin::RenewReport& report);

[[nodiscard]] Outcome tell_renewals(const std::vector<TaskRenewal>& tasks, Format format);

/// Returns the words of a command that prints the journal of the failed worker, or none if that is not in a journal.
[[nodiscard]] std::vector<std::string> journal_command(const admin::LastOutput& output);

}  // namespace shoal::cli
