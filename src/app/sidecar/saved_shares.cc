#include "app/sidecar/saved_shares.h"

#include <utility>

namespace shoal::app {
namespace {

void add_shares(sidecar::LastPool& pool, const sidecar::Core& core, const ShareService& share_service,
                const TaskTags& tags) {
  for (const share::VersionedRule& rule : share_service.rules().all()) pool.rules.push_back(rule);
  for (const sidecar::BackendRule& rule : core.shares().all()) {
    if (rule.version != 0) continue;
    share::VersionedRule& saved = pool.rules.emplace_back();
    saved.backend.assign_cut(rule.backend);
    saved.text.assign_cut(to_text(rule.rule));
    saved.memory = rule.memory();
  }
  for (const sidecar::LastServer& server : pool.servers) {
    if (!core.shares().has_zones() && core.shares().find(server.word.pool) == nullptr) continue;
    // Save each task's tags only once. A task's servers are adjacent in the list.
    if (!pool.tags.empty() && server.node == pool.tags.back().node) continue;
    const std::uint32_t task = core.registry().find(server.node);
    if (task != sidecar::Registry::kNone)
      pool.tags.push_back({std::string(server.node), tags.of(core.registry()[task])});
  }
}

}  // namespace

void keep_shares_in(PoolFile& file, const sidecar::LastPool& last, const sidecar::Core& core,
                    ShareService& share_service, SidecarShares& shares, TaskTags& tags) {
  for (const sidecar::LastTags& task : last.tags) tags.remember(task.node, task.tags);
  for (const share::VersionedRule& rule : last.rules) {
    if (rule.version == 0) {
      shares.restore_memory(rule);
    } else {
      share_service.merge(rule, "haproxy.state_file");
    }
  }
  file.set_completer(
      [&core, &share_service, &tags](sidecar::LastPool& pool) { add_shares(pool, core, share_service, tags); });
  share_service.listen([&file](const share::VersionedRule&) { file.write_soon({}); });
  RuleCopies& copies = share_service.copies();
  if (file.is_on()) copies.expect_file();
  file.listen([&copies] { copies.on_write_begun(); },
              [&copies](const Result<void>& written) {
                copies.on_write_ended(written.ok() ? std::string_view() : written.error().message);
              });
}

}  // namespace shoal::app
