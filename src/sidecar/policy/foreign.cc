#include "sidecar/policy/foreign.h"

#include <algorithm>

namespace shoal::sidecar {

void Strangers::begin_table(std::uint8_t proxy) {
  for (Stranger& stranger : all_) stranger.seen = stranger.seen && stranger.proxy != proxy;
}

bool Strangers::see(std::uint8_t proxy, const haproxy::BackendName& pool, const haproxy::ServerName& server,
                    const announce::NodeName& node) {
  for (Stranger& stranger : all_) {
    if (stranger.proxy != proxy || !(stranger.pool == pool) || !(stranger.server == server)) continue;
    stranger.seen = true;
    stranger.node = node;
    return false;
  }
  if (all_.full()) return false;
  all_.push_back({proxy, true, pool, server, node});
  return true;
}

void Strangers::end_table(std::uint8_t proxy) {
  for (std::size_t i = all_.size(); i-- > 0;) {
    if (all_[i].proxy == proxy && !all_[i].seen) all_.swap_erase(i);
  }
}

}  // namespace shoal::sidecar
