#include "route/peer_sync.h"

#include <algorithm>
#include <utility>

#include "base/words.h"

namespace shoal::route {
namespace {

// This is the polling interval for a sidecar that keeps no routes. It can be long, because if that sidecar restarts as
// a proxy, its first request to us triggers an immediate poll.
constexpr Duration kWithoutRoutesInterval = 60s;

static_assert(RouteTable::kLineMax <= Page::kSizeMax);

}  // namespace

void PeerSync::on_sidecar(Instant now, std::string_view node, bool is_alive) {
  const auto known = peers_.find(node);
  if (!is_alive) {
    if (known != peers_.end()) peers_.erase(known);
  } else if (known == peers_.end()) {
    peers_[std::string(node)].due = now;
  }
}

Page PeerSync::answer(Instant now, std::string_view node, const PageRequest& request) {
  if (const auto peer = peers_.find(node); peer != peers_.end() && (request.has_news || request.table != table_id_)) {
    peer->second.due = now;
  }
  Page page{table_id_, request.table == table_id_ ? request.after : 0, false, {}};
  while (const auto* row = router_.table().next_after(page.last)) {
    const std::string line = entry_line(row->first, row->second.entry);
    page.has_more = page.entries.size() + line.size() > Page::kSizeMax;
    if (page.has_more) break;
    page.entries += line;
    page.last = row->second.change;
  }
  return page;
}

void PeerSync::on_answer(Instant now, std::int64_t unix_ms, std::string_view node, const Page* page) {
  --requests_;
  const auto known = peers_.find(node);
  if (known == peers_.end()) return;
  Peer& peer = known->second;
  peer.is_asked = false;
  if (page == nullptr) {
    peer.has_more = peer.keeps_routes = false;
    peer.due = now + rng_.jittered(peer.retry.take());
    return;
  }
  for (std::string_view lines = page->entries; !lines.empty();) {
    if (const auto entry = parse_entry_line(take_until(lines, '\n')))
      router_.merge(unix_ms, entry->first, entry->second);
  }
  peer.has_more = page->has_more && (page->table != peer.position.table || page->last > peer.position.after);
  peer.position = {page->table, page->last};
  peer.keeps_routes = page->table != 0;
  peer.retry.reset();
  const Duration pause = rng_.jittered(peer.keeps_routes ? kInterval : kWithoutRoutesInterval);
  peer.due = peer.has_more ? now : earlier(peer.due, now + pause);
}

std::optional<PeerSync::Request> PeerSync::poll(Instant now) {
  const std::uint64_t changes = router_.table().changes();
  for (auto& [node, peer] : peers_) {
    const bool has_news = peer.told_changes != changes;
    if (peer.is_asked || requests_ == kRequestsMax || (now < peer.due && !(has_news && peer.keeps_routes))) continue;
    ++requests_;
    peer.is_asked = true;
    peer.due = kNever;
    peer.told_changes = changes;
    return Request{node, {peer.position.table, peer.position.after, has_news}};
  }
  return std::nullopt;
}

Instant PeerSync::next_deadline() const {
  Instant next = kNever;
  for (const auto& [node, peer] : peers_) {
    if (!peer.is_asked && requests_ < kRequestsMax) next = earlier(next, peer.due);
  }
  return next;
}

bool PeerSync::is_catching_up() const {
  return std::any_of(peers_.begin(), peers_.end(), [](const auto& peer) { return peer.second.has_more; });
}

}  // namespace shoal::route
