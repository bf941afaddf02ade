#include "proxy/memory/admission.h"

#include <algorithm>
#include <utility>

#include "base/words.h"
#include "haproxy/words.h"
#include "route/route_map.h"

namespace shoal::proxy {
namespace {

// The sidecar does not track the usual load of a backend that has at most this many open requests.
constexpr std::uint64_t kFreeRequests = 16;
// An idle websocket over TLS was measured at a tenth to a fourteenth of a stalled download, and a plain one at a
// fortieth.
constexpr std::uint64_t kStreamsPerRequest = 16;
// A request's cost shows only after the worker has answered, and the kernel's socket buffers have filled.
constexpr Duration kSettleTime = 3s;
constexpr std::string_view kLarge = "/large";
// A response that fits into one buffer costs no more than the request did while it waited.
constexpr std::string_view kIsLarge =
    "!{ res.hdr(content-length),add(0) le 65536 } !{ status 101 204 304 } "
    "!{ res.hdr(content-type) -m beg text/event-stream }";
// These two conditions are always true. They record the time and the backend of a refusal.
constexpr std::string_view kNoteRefusal =
    "{ be_name,set-var(txn.shoal_full) -m found } "
    "{ date,concat(/,txn.shoal_full),set-var(proc.shoal_refusal) -m found }";

/// Writes the rule that refuses the requests that match `kind` if the load exceeds the base by more than the amount
/// that the converters `plus_room` add.
void write_request_limit(const MemoryBudget& budget, std::string_view kind, std::string_view plus_room,
                         ConfigLines& out) {
  // The rule subtracts the load from the limit, because HAProxy 2.6 reports an overflow if it adds negative numbers.
  // The sidecar cannot update an old process, which gets only a last request on each connection anyway.
  out.line({"http-request return status 503 default-errorfiles if ", is_busy(budget), " { be_conn,neg", plus_room,
            " lt 0 } ", kind, "!{ stopping } { be_name,table_conn_cur(shoal_load),mul(",
            std::to_string(kStreamsPerRequest - 1), "),div(", std::to_string(kStreamsPerRequest), ")", plus_room,
            ",set-var(txn.shoal_limit) -m found }",
            " { be_name,table_gpt0(shoal_load),add(txn.shoal_limit),set-var(txn.shoal_limit) -m found }",
            " { be_conn,sub(txn.shoal_limit) gt 0 } ", kNoteRefusal});
}

void write_response_limit(const MemoryBudget& budget, std::string_view counter, ConfigLines& out) {
  const std::string large = "be_name,concat(" + std::string(kLarge) + ")";
  const std::string track = "http-response track-" + std::string(counter) + " ";
  out.line({track, "be_name table shoal_load if ", is_busy(budget), " { status 101 }"});
  // An older HAProxy keeps its copy of the request, which fills a whole buffer, until the event stream ends.
  out.lines(
      {".if version_atleast(3.4)",
       track + "be_name table shoal_load if " + is_busy(budget) + " { res.hdr(content-type) -m beg text/event-stream }",
       ".endif"});
  out.line({track, large, " table shoal_load if ", is_busy(budget), " ", kIsLarge});
  // A client could take a 503 to mean that its request has had no effect, so only a GET gets that status.
  for (const auto& [status, method] : {std::pair{"503", "{ method GET }"}, std::pair{"502", "!{ method GET HEAD }"}}) {
    out.line({"http-response return status ", status, " default-errorfiles if ", is_busy(budget),
              " { be_conn,sub(proc.shoal_room) gt 0 } ", method, " ", kIsLarge, " { ", large,
              ",table_gpt0(shoal_load),add(proc.shoal_room),set-var(txn.shoal_limit) -m found } { ", large,
              ",table_conn_cur(shoal_load),sub(txn.shoal_limit) gt 0 } ", kNoteRefusal});
  }
}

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

std::string is_busy(const MemoryBudget& budget) {
  return "{ be_conn gt " + std::to_string(budget.room(budget.bytes)) + " }";
}

void write_memory_limits(const MemoryBudget& budget, ConfigLines& out) {
  out.line({"# These follow from proxy.memory_limit, which is ", mebibytes_text(budget.bytes), "."});
  out.lines({".if version_atleast(3.0)", "tune.buffers.limit " + std::to_string(budget.buffers_max()), ".else",
             "tune.buffers.limit " + std::to_string(budget.buffers_max_before_version_3()), ".endif"});
  out.line({"set-var proc.shoal_room int(", std::to_string(budget.first_room()), ")"});
  out.lines({".if version_atleast(3.1)", "tune.h2.fe.max-concurrent-streams " + std::to_string(budget.h2_streams_max()),
             ".endif"});
  out.line({"mworker-max-reloads 1000000   # shoal ends old processes, and only when memory is short."});
}

void write_socket_limits(ConfigLines& out) {
  out.line({"# The cgroup's limit also covers the kernel's socket buffers."});
  out.lines({"tune.rcvbuf.server 65536", "tune.sndbuf.server 131072"});
  // A fixed send buffer limits the speed to a distant client. The newer setting limits only what has not been sent.
  out.lines(
      {".if version_atleast(3.2)", "tune.notsent-lowat.client 32768", ".else", "tune.sndbuf.client 131072", ".endif"});
}

void write_admission_rules(const MemoryBudget& budget, std::string_view counter, ConfigLines& out) {
  out.line({"# A backend gets no more requests than fit into memory. shoal updates gpt0 and proc.shoal_room."});
  const std::string plus_room = ",add(proc.shoal_room)";
  if (counter.empty()) return write_request_limit(budget, "", plus_room, out);
  write_request_limit(budget, "!METH_GET !{ req.hdr(content-length),add(0) le 65536 } ", plus_room, out);
  write_request_limit(budget, "", plus_room + plus_room + ",add(" + std::to_string(2 * budget.room(budget.bytes)) + ")",
                      out);
  write_response_limit(budget, counter, out);
}

void write_admission_table(ConfigLines& out) {
  out.section({"# For each backend, this table has its streams, its large responses and its usual load.\n",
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
    const std::uint64_t tracked = table_field(row, " conn_cur=");
    if (name.ends_with(kLarge)) {
      if (base > 0 || tracked > kFreeRequests) out[name] = {.requests = tracked, .base = base};
    } else if (base > 0 || out.contains(name)) {
      out[name].base = base;
      out[name].streams = tracked;
    }
  }
  return out;
}

std::string_view refusing_backend(std::string_view refusal) {
  take_until(refusal, '/');  // For example: proc.shoal_refusal: type=str value=<1799139600/web>
  return take_until(refusal, '>');
}

std::vector<std::string> Admission::step(Instant now, const MemoryBudget& budget, std::uint64_t used_bytes,
                                         const BackendLoads& loads) {
  readings_.push_back({now, used_bytes, loads});
  while (readings_.size() > 1 && now - readings_[1].at >= kSettleTime) readings_.pop_front();
  std::vector<std::string> commands;
  // The bases stay as they are while memory is short.
  if (used_bytes < budget.short_bytes()) {
    std::uint64_t all_new = 0;
    for (const auto& [name, load] : loads) {
      if (!name.ends_with(kLarge)) all_new += ordinary_requests(load) - settled_requests(now, name);
    }
    // The memory that new requests have taken so far has lowered the room, so they must not count against it in full.
    const std::uint64_t growth = used_bytes - std::min(used_bytes, readings_.front().used_bytes);
    const std::uint64_t paid = std::min(growth / budget.request_bytes(), all_new);
    for (const auto& [name, load] : loads) {
      const std::uint64_t settled = settled_requests(now, name);
      const std::uint64_t share = paid == 0 ? 0 : paid * std::min(ordinary_requests(load) - settled, all_new) / all_new;
      if (const std::uint64_t base = settled + share + weight_of_streams(load); base != load.base) {
        commands.push_back("set table shoal_load key " + name + " data.gpt0 " + std::to_string(base));
      }
    }
  }
  // HAProxy 3.4 leaks 32 bytes for each `set var`, so small changes are not sent.
  if (const std::uint64_t room = budget.room(used_bytes); room > room_ + room_ / 16 || room < room_ - room_ / 16) {
    room_ = room;
    commands.emplace_back("experimental-mode on");
    commands.push_back("set var proc.shoal_room int(" + std::to_string(room) + ")");
  }
  return commands;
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
