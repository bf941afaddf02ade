#include "sim/trust/routes.h"

#include <utility>

#include "announce/codec.h"
#include "announce/route_codec.h"

namespace shoal::test::tokens {

Routes::Routes(Stage& stage, std::size_t machine, const sidecar::Core& core, const route::RouteTable::Rows& saved)
    : stage_(stage), machine_(machine), core_(core) {
  route::Rules rules;
  rules.applies_options = true;
  router_.set_rules(std::move(rules));
  router_.set_knowledge({true, false});
  for (const auto& [route, row] : saved) router_.load(route, row.entry);
}

void Routes::on_announcement(std::string_view node, Bytes payload, trust::TokenId token) {
  const std::optional<announce::Announcement> said = announce::decode_announcement(payload);
  const std::optional<route::Declaration> routes = announce::decode_announced_routes(payload);
  if (!said || said->port == 0 || !routes) return;
  const std::string backend(said->pool.empty() ? kDefaultBackend : said->pool.view());
  if (!declared_.put(stage_.now(), {std::string(node), backend, said->generation.start_id}, *routes,
                     {said->generation.seq, false, token})) {
    return;
  }
  core_.registry().each_of_node(core_.registry().find(node), [this](std::uint32_t index) { news_.push_back(index); });
}

bool Routes::admits(const sidecar::TaskRecord& record, bool is_allowed, bool is_ready) {
  return admission_.admits(stage_.unix_ms(), {published_, published_changes_}, record, is_allowed, is_ready);
}

std::vector<std::uint32_t> Routes::poll() {
  router_.set_knowledge({true, core_.knows_all(stage_.now())});
  if (router_.needs_review()) {
    for (const std::uint32_t record : router_.review(stage_.unix_ms())) news_.push_back(record);
  }
  if (std::exchange(published_changes_, router_.changes()) != router_.changes()) {
    published_ = router_.in_force();
    stage_.judge.on_routes(machine_, published_);
  }
  return std::exchange(news_, {});
}

}  // namespace shoal::test::tokens
