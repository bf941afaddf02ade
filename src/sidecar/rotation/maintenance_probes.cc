#include "sidecar/rotation/maintenance_probes.h"

#include <chrono>
#include <utility>

namespace shoal::sidecar {
namespace {

// This rate is low enough that, even if every probe times out, connections remain available for the more urgent probes
// that decide a failover.
constexpr std::int64_t kMaintenanceProbesPerSecond = 50;
static_assert(kMaintenanceProbesPerSecond < Connects::kOpenMax / 2 && Connect::kDeadline <= 1s);

}  // namespace

void MaintenanceProbes::probe_if_due(Instant now, std::uint32_t row, std::uint8_t instance) {
  Server& server = table_[row];
  const TaskRecord* const task = task_of(server, inputs_.registry);
  // Do not probe if haproxy.verify is off, because the sidecar may have no network route to the tasks.
  if (server.decision().goal != Goal::kOut || !inputs_.options.policy.verify) return;
  // After failed probes, another program may have the address, so the server stays disabled until its task proves that
  // it is alive by renewing its etcd lease. Probes have no other effect, so skip them if the task has no lease (`owner`
  // is 0), or if a renewal is already awaited.
  if (task == nullptr || task->owner == 0 || !task->is_present() || endpoints_[task->index].needs_proof(now)) return;

  // Each server is probed once every `turns` seconds. All probes start at whole seconds, because every distinct
  // deadline costs a pass over all servers.
  const auto second = std::chrono::floor<std::chrono::seconds>(now - Instant{});
  const std::int64_t turns = 1 + (static_cast<std::int64_t>(table_.used()) - 1) / kMaintenanceProbesPerSecond;
  const Instant next_second = Instant{} + second + 1s;
  schedule_.plan_all_at(next_second);
  MaintenanceProbe& probe = server.maintenance_probe;
  if (probe.connect != 0 || now < probe.not_before || (second.count() + row) % turns != 0) return;
  probe.connect = connects_.ask(Connect::Before::kLeaving, {row, instance}, task->endpoint());
  probe.not_before = next_second;
}

void MaintenanceProbes::on_result(Instant now, std::uint32_t row, const Connect& connect, ConnectResult result) {
  MaintenanceProbe& probe = table_[row].maintenance_probe;
  probe.connect = 0;
  const TaskRecord* const task = task_of(table_[row], inputs_.registry);
  if (task == nullptr || !same_place(task->endpoint(), connect.place)) return;
  // A single timeout may be a lost packet, which should not keep a standby server from taking over.
  const bool had_failed = std::exchange(probe.has_failed, result != ConnectResult::kConnected);
  if (result == ConnectResult::kRefused || (had_failed && probe.has_failed))
    endpoints_.doubt(now, task->index, Endpoints::Doubt::kLocal);
}

}  // namespace shoal::sidecar
