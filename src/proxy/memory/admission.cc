#include "proxy/memory/admission.h"

#include <algorithm>

#include "base/words.h"
#include "haproxy/words.h"
#include "route/route_map.h"

namespace shoal::proxy {
namespace {

// A backend may always have this many requests. Up to that number, the rules cost a request only two comparisons.
constexpr std::uint64_t kFreeRequests = 16;
// An idle websocket over TLS was measured at a tenth to a fourteenth of a stalled download, and a plain one at a
// fortieth.
constexpr std::uint64_t kStreamsPerRequest = 16;
// A request's cost shows only after the worker has answered, and the kernel's socket buffers have filled.
constexpr Duration kSettleTime = 3s;

std::uint64_t table_field(std::string_view row, std::string_view key) {
  const std::size_t at = row.find(key);
  return at == std::string_view::npos ? 0 : haproxy::leading_number(row.substr(at + key.size()));
}

std::uint64_t ordinary_requests(const BackendLoad& load) {
  return load.requests - std::min(load.streams, load.requests);
}

/// Rounds as HAProxy's rule does.
std::uint64_t weight_of_streams(const BackendLoad& load) {
  return (load.streams + kStreamsPerRequest - 1) / kStreamsPerRequest;
}

}  // namespace

void write_memory_limits(const MemoryBudget& budget, ConfigLines& out) {
  out.line({"# These follow from proxy.memory_limit, which is ", mebibytes_text(budget.bytes), "."});
  out.line({"tune.buffers.limit ", std::to_string(budget.buffers_max())});
  out.line({"set-var proc.shoal_room int(", std::to_string(budget.first_room()), ")"});
  out.lines({".if version_atleast(3.1)", "tune.h2.fe.max-concurrent-streams " + std::to_string(budget.h2_streams_max()),
             ".endif"});
  out.line({"mworker-max-reloads 1000000   # shoal ends old processes, and only when memory is short."});
}

void write_admission_rules(std::string_view counter, ConfigLines& out) {
  const std::string is_busy = "{ be_conn gt " + std::to_string(kFreeRequests) + " }";
  out.line({"# A backend gets no more requests than fit into memory. shoal updates gpt0 and proc.shoal_room."});
  if (!counter.empty()) {
    out.line({"http-request track-", counter, " be_name table shoal_load if ", is_busy,
              " { req.hdr(upgrade) -m found } || ", is_busy, " { req.hdr(accept) -m beg text/event-stream }"});
  }
  // The sidecar cannot update an old process, which gets only a last request on each connection anyway.
  out.line({"http-request return status 503 default-errorfiles if ", is_busy,
            " { be_conn,sub(proc.shoal_room) gt 0 } !{ stopping } { be_name,table_conn_cur(shoal_load),mul(",
            std::to_string(kStreamsPerRequest - 1), "),div(", std::to_string(kStreamsPerRequest),
            "),add(proc.shoal_room),set-var(txn.shoal_limit) -m found }",
            " { be_name,table_gpt0(shoal_load),add(txn.shoal_limit),set-var(txn.shoal_limit) -m found }",
            " { be_conn,sub(txn.shoal_limit) gt 0 }"});
}

void write_admission_table(ConfigLines& out) {
  out.section({"# For each backend, this table has its websockets and event streams, and its usual load.\n",
               "backend shoal_load"});
  out.line({"stick-table type string len 128 size 65536 store conn_cur,gpt0"});
}

BackendLoads parse_backend_loads(std::string_view backends, std::string_view bases) {
  BackendLoads out;
  while (!backends.empty()) {
    std::string_view row = take_until(backends, '\n');  // The row begins with pxname,svname,qcur,qmax,scur.
    const std::string_view name = take_until(row, ',');
    for (int skipped = 0; skipped < 3; ++skipped) take_until(row, ',');
    const std::uint64_t requests = haproxy::leading_number(row);
    if (requests > kFreeRequests && !name.starts_with(route::kReservedPrefix))
      out[std::string(name)].requests = requests;
  }
  while (!bases.empty()) {
    std::string_view row = take_until(bases, '\n');  // For example: 0x55d0: key=web use=3 exp=0 gpt0=40 conn_cur=3
    take_until(row, '=');
    const std::string name(take_word(row));
    const std::uint64_t base = table_field(row, " gpt0=");
    if (base == 0 && !out.contains(name)) continue;
    out[name].base = base;
    out[name].streams = table_field(row, " conn_cur=");
  }
  return out;
}

Admission::Step Admission::step(Instant now, const MemoryBudget& budget, std::uint64_t used_bytes,
                                const BackendLoads& loads) {
  readings_.push_back({now, loads});
  while (readings_.size() > 1 && now - readings_[1].at >= kSettleTime) readings_.pop_front();
  Step out;
  // HAProxy 3.4 leaks 32 bytes for each `set var`, so small changes are not sent.
  if (const std::uint64_t room = budget.room(used_bytes); room > room_ + room_ / 16 || room < room_ - room_ / 16) {
    room_ = room;
    out.commands = {"experimental-mode on", "set var proc.shoal_room int(" + std::to_string(room) + ")"};
  }
  for (const auto& [name, load] : loads) {
    const std::uint64_t base =
        used_bytes >= budget.short_bytes() ? load.base : settled_requests(now, name) + weight_of_streams(load);
    if (base != load.base) {
      out.commands.push_back("set table shoal_load key " + name + " data.gpt0 " + std::to_string(base));
    }
    if (ordinary_requests(load) + weight_of_streams(load) >= base + room_) out.full.push_back(name);
  }
  return out;
}

/// Returns the lowest number of ordinary requests that the backend has had during the last kSettleTime.
std::uint64_t Admission::settled_requests(Instant now, std::string_view backend) const {
  std::uint64_t lowest = now - readings_.front().at >= kSettleTime ? UINT64_MAX : 0;
  for (const Reading& reading : readings_) {
    const auto found = reading.loads.find(backend);
    lowest = std::min(lowest, found == reading.loads.end() ? 0 : ordinary_requests(found->second));
  }
  return lowest;
}

}  // namespace shoal::proxy
