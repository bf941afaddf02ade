#include "app/cli/maintenance_driver.h"

#include <algorithm>
#include <utility>

#include "app/cli/confirmation.h"
#include "app/cli/etcd_tasks.h"
#include "app/cli/wait_driver.h"
#include "cli/steer/maintenance_verdict.h"
#include "route/option_values.h"

namespace shoal::app {
namespace {

// A proxy usually confirms within milliseconds. This allows for one that is reloading HAProxy, or has just started and
// is still fetching the routes of the others.
constexpr Pace kConfirmationPace{10s, 20ms, 500ms, {}, 2};
constexpr const char* kSeeRoutes = "`shoal routes` shows what has changed";

Result<admin::ClusterReport> change_until_confirmed(Client& client, const admin::MaintenanceRequest& change) {
  client.host.say_if_interrupted(kSeeRoutes);
  Result<admin::ClusterReport> report = Error();
  static_cast<void>(client.poll(kConfirmationPace, [&] {
    report = client.reports(request::kMaintenance, to_json(change));
    return !report.ok() || !cli::awaits_a_proxy(change, report.value());
  }));
  return report;
}

bool needs_a_task(const admin::ClusterReport& report) {
  return std::none_of(report.sidecars.begin(), report.sidecars.end(),
                      [](const auto& sidecar) { return sidecar.maintenance && sidecar.maintenance->needs_no_task; });
}

cli::Outcome change_maintenance(const cli::SteerOptions& command, Client& client) {
  const Result<admin::ClusterReport> before =
      client.reports(request::kMaintenance, to_json(admin::MaintenanceRequest{command.backend}));
  if (!before.ok()) return cli::failed(before.error());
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
  const Result<admin::ClusterReport> report = change_until_confirmed(client, request);
  if (!report.ok()) {
    return cli::failed(report.error().code, report.error().message + "; " + kSeeRoutes);
  }
  // The lists only refine the messages, so the command does without them if they cannot be had.
  Result<cli::ClusterSnapshot> cluster = client.cluster();
  if (!cluster.ok()) cluster = cli::ClusterSnapshot();
  std::string text;
  JsonWriter json(text);
  json.begin_object();
  cli::Outcome out = cli::tell_maintenance(request, report.value(), cluster->sidecars, json);
  if (ends && !was_in_maintenance) out.errors.push_back("note: " + command.backend + " was not in maintenance");
  if (ends) {
    for (std::string& note : cli::notes_after_maintenance(command.backend, cluster.value().servers())) {
      out.errors.push_back(std::move(note));
    }
  }
  // While some HAProxy still sends requests, a moment without any in flight would prove nothing.
  if (command.waits && out.exit_code == 0 && (!ends || needs_a_task(report.value()))) {
    const cli::WaitGoal goal{
        ends ? cli::WaitGoal::Kind::kServing : cli::WaitGoal::Kind::kIdle, 1, command.backend, {}, {}};
    wait_for_goal(client, command.timeout, goal, json, out);
  }
  json.end_object();
  if (client.format.json) out.out = text + "\n";
  return out;
}

}  // namespace

cli::Outcome run_maintenance(const cli::SteerOptions& command, Client& client) {
  cli::Outcome failure;
  std::optional<Client> member = connect_to_steer(client, {}, failure);
  return member ? change_maintenance(command, *member) : failure;
}

}  // namespace shoal::app
