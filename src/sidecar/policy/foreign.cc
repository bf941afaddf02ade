#include "sidecar/policy/foreign.h"

#include <algorithm>

namespace shoal::sidecar {

bool matches(std::string_view name, std::string_view pattern) {
  // Where the last `*` stood, and how much of the name it has taken so far.
  std::size_t star = std::string_view::npos;
  std::size_t taken = 0;
  std::size_t at = 0;
  for (std::size_t i = 0; i < name.size();) {
    if (at < pattern.size() && pattern[at] == '*') {
      star = at++;
      taken = i;
    } else if (at < pattern.size() && pattern[at] == name[i]) {
      ++at;
      ++i;
    } else if (star != std::string_view::npos) {
      at = star + 1;
      i = ++taken;
    } else {
      return false;
    }
  }
  return pattern.find_first_not_of('*', at) == std::string_view::npos;
}

bool matches_any(std::string_view name, std::span<const NamePattern> patterns) {
  return std::any_of(patterns.begin(), patterns.end(),
                     [name](const NamePattern& p) { return matches(name, p.view()); });
}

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
