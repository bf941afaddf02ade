#include "proxy/memory/relief.h"

#include <algorithm>
#include <map>
#include <numeric>

#include "base/words.h"
#include "haproxy/runtime/session_list.h"

namespace shoal::proxy {
namespace {

// Every backend has a few transfers that wait at any moment. So few cannot be what has filled the memory.
constexpr std::size_t kStalledTransfersMin = 4;
// Only this part of the transfers is ended at a time, because their sizes are unknown. Then memory is measured again.
constexpr std::size_t kEndedOneIn = 8;

/// Returns true if a timeout for writing is running, which means that HAProxy has data that it cannot send. The timer
/// is called wx up to HAProxy 2.7, and wex since then.
bool has_waiting_data(std::string_view line) {
  for (const std::string_view key : {",wx=", ",wex="}) {
    for (std::size_t at = line.find(key); at != std::string_view::npos; at = line.find(key, at + 1)) {
      if (line.substr(at + key.size(), 1).find_first_of("0123456789") == 0) return true;
    }
  }
  return false;
}

}  // namespace

std::size_t old_processes_to_end(const MemoryBudget& budget, std::uint64_t used_bytes,
                                 std::span<const std::uint64_t> old_bytes, bool is_refusing) {
  for (std::size_t ended = 0; ended < old_bytes.size(); ++ended) {
    const std::span<const std::uint64_t> rest = old_bytes.subspan(ended);
    const std::uint64_t largest = *std::max_element(rest.begin(), rest.end());
    const std::uint64_t others = std::accumulate(rest.begin(), rest.end(), std::uint64_t{0}) - largest;
    const bool must_end = rest.front() > budget.bytes / 2
                              ? used_bytes >= (is_refusing ? budget.short_bytes() : budget.bytes / 100 * 95)
                              : used_bytes >= budget.critical_bytes() || others > budget.bytes / (is_refusing ? 4 : 2);
    if (!must_end) return ended;
    used_bytes -= old_bytes[ended];
  }
  return old_bytes.size();
}

StalledTransfers transfers_to_end(std::string_view sessions) {
  std::map<std::string_view, std::vector<std::string_view>> by_backend;
  while (!sessions.empty()) {
    const std::string_view line = take_until(sessions, '\n');
    const auto session = haproxy::parse_session(line);
    // The runtime socket's own sessions have no server.
    if (session && !session->is_connecting && !session->server.starts_with('<') && has_waiting_data(line)) {
      by_backend[session->backend].push_back(session->id);
    }
  }
  const auto most = std::max_element(by_backend.begin(), by_backend.end(),
                                     [](const auto& a, const auto& b) { return a.second.size() < b.second.size(); });
  if (most == by_backend.end() || most->second.size() < kStalledTransfersMin) return {};
  const auto count = static_cast<std::ptrdiff_t>((most->second.size() + kEndedOneIn - 1) / kEndedOneIn);
  // Each of HAProxy's threads lists its newest sessions last, and their clients have the least to lose.
  return {std::string(most->first), {most->second.end() - count, most->second.end()}};
}

}  // namespace shoal::proxy
