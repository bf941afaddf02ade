#include "app/proxy/routes/route_peers.h"

#include <array>

#include "announce/route_codec.h"
#include "app/control/rule_exchanges.h"
#include "reactor/system.h"

namespace shoal::app {
namespace {

// Each QueryClient in the process needs a different lane number, which keeps their query IDs apart.
constexpr std::uint8_t kRoutesLane = 2;
/// These are the timeouts of successive attempts to fetch one page of routes from another sidecar. They are short
/// because a starting proxy publishes no route changes while it waits for a page.
constexpr std::array<Duration, 3> kPageWaits = {300ms, 500ms, 1s};

void send_page(GossipDriver& gossip, std::uint64_t ref, const route::Page& page) {
  std::array<std::uint8_t, announce::kPayloadBytesMax> memory{};
  gossip.answer(ref, announce::encode(page, memory));
}

}  // namespace

RoutePeers::RoutePeers(reactor::Loop& loop, GossipDriver& gossip, route::Router& router)
    : loop_(loop),
      gossip_(gossip),
      queries_(loop, gossip, route::PeerSync::kRequestsMax, kRoutesLane),
      sync_(router, Rng(reactor::entropy_u64())),
      timer_(loop, [] {}) {}

void RoutePeers::on_member(std::string_view name, const serf::Member* member) {
  sync_.on_sidecar(loop_.now(), name, member != nullptr && is_other_living(gossip_, *member, "sidecar"));
}

void RoutePeers::on_query(std::uint64_t ref, const serf::QueryEvent& query) {
  const auto request = announce::decode_routes_request(query.payload.view());
  if (request) send_page(gossip_, ref, sync_.answer(loop_.now(), query.source.view(), *request));
}

bool RoutePeers::answer_without_routes(GossipDriver& gossip, std::uint64_t ref, const serf::QueryEvent& query) {
  if (query.name != announce::kRoutesQuery) return false;
  send_page(gossip, ref, {});
  return true;
}

void RoutePeers::poll() {
  while (const auto request = sync_.poll(loop_.now())) {
    const auto done = [this, node = request->node](std::optional<Bytes> answer) {
      const auto page = answer ? announce::decode_routes_page(*answer) : std::nullopt;
      sync_.on_answer(loop_.now(), reactor::wall_clock_ms(), node, page ? &*page : nullptr);
    };
    std::array<std::uint8_t, announce::kPayloadBytesMax> memory{};
    const serf::Member* const member = gossip_.members().get(request->node);
    const bool is_sent = member != nullptr && queries_.start({request->node, member->endpoint(), announce::kRoutesQuery,
                                                              announce::encode(request->page, memory), kPageWaits},
                                                             done);
    if (!is_sent) done(std::nullopt);
  }
  timer_.at(sync_.next_deadline());
}

}  // namespace shoal::app
