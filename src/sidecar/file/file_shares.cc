#include "sidecar/file/file_shares.h"

#include <algorithm>
#include <span>

#include "share/weights.h"

namespace shoal::sidecar {
namespace {

using haproxy::FileServer;

/// Null if the line takes no requests anyway, or no task claims it.
const TaskRecord* serving_task(const Core& core, const FileServer& line) {
  const std::uint32_t index = core.registry().find_server(line.pool.view(), line.name.view());
  return index == Registry::kNone || line.weight == 0 || line.is_disabled ? nullptr : &core.registry()[index];
}

bool fails_everywhere(const Core& core, const TaskRecord& task) {
  bool fails = false;
  for (std::size_t i = 0; i < core.proxies(); ++i) {
    const Server* const server = core.instance(i).find(task);
    if (server == nullptr) continue;
    if (!server->has_failed_check()) return false;
    fails = true;
  }
  return fails;
}

void share_backend(Instant now, const Core& core, share::WeightPlan& plan, const std::vector<FileServer>& standing,
                   std::span<FileServer> lines) {
  const ShareRules& rules = core.shares();
  const BackendRule* const found = rules.find(lines[0].pool.view());
  if (found == nullptr && !rules.has_zones()) return;
  const share::Rule rule = found != nullptr ? found->rule : share::Rule{};
  bool has_unclaimed = false;
  plan.reset();
  for (const FileServer& line : lines) {
    const TaskRecord* const task = serving_task(core, line);
    has_unclaimed = has_unclaimed || (task == nullptr && line.weight > 0 && !line.is_disabled);
    if (task != nullptr && !fails_everywhere(core, *task)) plan.add(task->group, task->announcement->weight);
  }
  // At the start a side may only seem to have no servers; but a backend that serves is not emptied for that.
  const bool has_served = std::any_of(standing.begin(), standing.end(), [&lines](const FileServer& line) {
    return line.pool == lines[0].pool && line.weight > 0 && !line.is_disabled;
  });
  plan.solve(rule, !has_unclaimed && (has_served || now >= rules.all_heard_at()));
  for (FileServer& line : lines) {
    const TaskRecord* const task = serving_task(core, line);
    if (task == nullptr) continue;
    line.weight = plan.weight(task->group, task->announcement->weight);
    line.is_disabled = line.weight == 0 && rule.moves_clients;
  }
}

}  // namespace

void apply_shares(Instant now, const Core& core, const std::vector<FileServer>& standing,
                  std::vector<FileServer>& lines) {
  if (!core.shares().is_active()) return;
  if (core.shares().is_awaited()) {
    lines = standing;
    return;
  }
  std::sort(lines.begin(), lines.end(),
            [](const FileServer& a, const FileServer& b) { return a.pool.view() < b.pool.view(); });
  share::WeightPlan plan;
  for (std::size_t begin = 0, end = 0; begin < lines.size(); begin = end) {
    while (end < lines.size() && lines[end].pool == lines[begin].pool) ++end;
    share_backend(now, core, plan, standing, std::span(lines).subspan(begin, end - begin));
  }
}

}  // namespace shoal::sidecar
