#include "cli/show/merged_servers.h"

#include <algorithm>
#include <cstddef>
#include <map>
#include <string>

namespace shoal::cli {
namespace {

template <typename T>
void add_count(std::optional<T>& sum, const std::optional<T>& more) {
  if (more) sum = sum.value_or(0) + *more;
}

double rate_of(const admin::Traffic& traffic) {
  return traffic.window_ms == 0 ? 0 : static_cast<double>(traffic.requests) / traffic.window_ms;
}

admin::Traffic sum_of(const admin::Traffic& a, const admin::Traffic& b) {
  admin::Traffic out;
  out.requests = a.requests + b.requests;
  out.errors = a.errors + b.errors;
  out.retries = a.retries + b.retries;
  // The sidecars' windows differ, so the sum gets the window that makes its rate the sum of their rates.
  if (const double rate = rate_of(a) + rate_of(b); rate > 0) {
    out.window_ms = static_cast<std::uint32_t>(out.requests / rate);
  }
  out.response_ms = std::max(a.response_ms, b.response_ms);
  for (const admin::Traffic* one : {&a, &b}) {
    add_count(out.status_4xx, one->status_4xx);
    add_count(out.unanswered, one->unanswered);
    add_count(out.waiting, one->waiting);
  }
  return out;
}

void add_row(admin::Server& sum, const admin::Server& row) {
  if (sum.proxies_in_rotation == 0 && row.proxies_in_rotation > 0) sum.state = row.state;
  sum.proxies += row.proxies;
  sum.proxies_in_rotation += row.proxies_in_rotation;
  sum.proxies_standby += row.proxies_standby;
  sum.proxies_excused += row.proxies_excused;
  sum.by_hand = sum.by_hand || row.by_hand;
  add_count(sum.requests_now, row.requests_now);
  add_count(sum.requests, row.requests);
  if (row.traffic) sum.traffic = sum_of(sum.traffic.value_or(admin::Traffic{}), *row.traffic);
}

}  // namespace

std::vector<admin::Server> merged_servers(const std::vector<admin::SidecarServers>& lists) {
  struct Merged {
    std::size_t index = 0;
    std::string reason;
    std::string_view reasons_sidecar;
  };
  std::vector<admin::Server> out;
  std::map<std::string, Merged> known;
  for (const admin::SidecarServers& list : lists) {
    for (const admin::Server& row : list.servers) {
      const auto [found, is_new] =
          known.try_emplace(row.pool + " " + row.address + " " + row.node, Merged{out.size(), row.reason, list.name});
      Merged& merged = found->second;
      if (is_new) {
        out.push_back(row);
        continue;
      }
      admin::Server& sum = out[merged.index];
      add_row(sum, row);
      if (row.reason == merged.reason) continue;
      if (merged.reason.empty()) merged = {merged.index, row.reason, list.name};
      sum.reason = "at " + std::string(merged.reasons_sidecar) + ": " + merged.reason;
    }
  }
  return out;
}

}  // namespace shoal::cli
