#include "app/cli/maintenance_driver.h"

#include <algorithm>
#include <utility>

#include "app/cli/cluster_look.h"
#include "app/cli/cluster_reports.h"
#include "app/cli/confirmation.h"
#include "app/cli/wait_driver.h"
#include "base/backoff.h"
#include "cli/steer/maintenance_verdict.h"
#include "route/option_values.h"

namespace shoal::app {
namespace {

// A proxy usually confirms within milliseconds. This allows for one that is reloading HAProxy, or has just started and
// is still fetching the routes of the others.
constexpr Duration kConfirmationWait = 10s;
constexpr Duration kServerListsWait = 6s;  // A member may take 4 s to collect the server lists of all sidecars.

Result<admin::ClusterReport> change_until_confirmed(const std::string& socket,
                                                    const admin::MaintenanceRequest& request) {
  const Instant deadline = time_now() + kConfirmationWait;
  for (DoublingWait pause(20ms, 500ms);; pause_command(pause.take())) {
    // Check the deadline before the query, because a silent sidecar can make one query outlast it.
    const bool is_last = time_now() >= deadline;
    Result<admin::ClusterReport> report = ask_about_maintenance(socket, request);
    if (!report.ok() || is_last || !cli::awaits_a_proxy(request, report.value())) return report;
  }
}

bool needs_a_task(const admin::ClusterReport& report) {
  return std::none_of(report.sidecars.begin(), report.sidecars.end(),
                      [](const auto& sidecar) { return sidecar.maintenance && sidecar.maintenance->needs_no_task; });
}

}  // namespace

cli::Outcome run_maintenance(const cli::SteerOptions& command, cli::Format format, const config::Loaded& loaded) {
  const ControlChoice choice = choose_control_socket(loaded, true);
  if (choice.failure) return *choice.failure;
  const Result<admin::ClusterReport> before = ask_about_maintenance(choice.socket, {command.backend});
  if (!before.ok()) return cli::failed(before.error().code, before.error().message);
  const admin::MaintenanceRequest request{command.backend, command.wish,
                                          command.message.value_or(std::string(route::kDefaultMaintenanceMessage)),
                                          cli::newest_maintenance_version(before.value())};
  if (auto refusal = cli::refuse_maintenance(request, before.value())) return *std::move(refusal);
  const bool ends = command.wish == "ready";
  const bool was_in_maintenance = cli::is_in_maintenance(before.value());
  if (may_need_consent(command) && !was_in_maintenance) {
    const std::string question = "Answer all requests for the backend " + command.backend + " with 503? [y/N] ";
    if (auto called_off = ask_to_proceed(question)) return *std::move(called_off);
  }
  const Result<admin::ClusterReport> report = change_until_confirmed(choice.socket, request);
  if (!report.ok()) {
    return cli::failed(report.error().code, report.error().message + "; `shoal routes` shows what has changed");
  }
  // The lists only refine the messages, so the command does without them if they cannot be had.
  Result<cli::ClusterSnapshot> look = look_at_cluster(choice.socket, kServerListsWait);
  if (!look.ok()) look = cli::ClusterSnapshot();
  std::string text;
  JsonWriter json(text);
  json.begin_object();
  cli::Outcome out = cli::tell_maintenance(request, report.value(), look->sidecars, json);
  if (ends && !was_in_maintenance) out.errors.push_back("note: " + command.backend + " was not in maintenance");
  if (ends) {
    for (std::string& note : cli::notes_after_maintenance(command.backend, all_servers(look.value()))) {
      out.errors.push_back(std::move(note));
    }
  }
  // While some HAProxy still sends requests, a moment without any in flight would prove nothing.
  if (command.waits && out.exit_code == 0 && (!ends || needs_a_task(report.value()))) {
    const cli::WaitGoal goal{
        ends ? cli::WaitGoal::Kind::kServing : cli::WaitGoal::Kind::kIdle, 1, command.backend, {}, {}};
    wait_for_goal(command.timeout, loaded, choice.socket, goal, json, out);
  }
  json.end_object();
  if (format.json) out.out = text + "\n";
  return out;
}

}  // namespace shoal::app
