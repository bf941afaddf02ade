#include "app/proxy/memory/memory_guard.h"

#include <algorithm>
#include <cerrno>
#include <csignal>
#include <utility>

#include "app/proxy/haproxy/proxy_files.h"
#include "haproxy/words.h"
#include "proxy/memory/relief.h"
#include "reactor/process/process.h"
#include "route/route_map.h"

namespace shoal::app {
namespace {

// The room bounds what new requests can add between two rounds. Rounds are quicker while memory grows or is short,
// because the requests that are already open can grow too.
constexpr Duration kCalmRound = 1s;
constexpr Duration kQuickRound = 100ms;
// HAProxy needs about 0.1 ms for a request, so it has taken at most a few hundred in this much processor time.
constexpr Duration kIdleProcessorTime = 20ms;
// A trim stops all of HAProxy's threads for a moment, so it is not repeated sooner than this.
constexpr Duration kTrimInterval = 2s;
// The process that was replaced last gets this long for its ordinary requests, unless the whole budget is spent.
constexpr Duration kLastRequestsTime = 5s;
// If shoal's and HAProxy's own memory has already spent the budget, clients must still get some connections.
constexpr std::uint64_t kConnectionsMin = 256;
// A HAProxy without a free buffer answers nobody, and cannot be told to end requests. Slow clients return buffers
// within this time, whereas stalled ones may keep them for an hour.
constexpr Duration kStarvedMax = 15s;
// HAProxy records a refusal with a resolution of one second.
constexpr Duration kRefusalLasts = 2s;
constexpr Duration kTroubleLasts = 1min;
constexpr std::string_view kMoreMemory = "raise proxy.memory_limit, or give the machine or container more memory";
constexpr std::string_view kFasterRequests = "find out why its requests stay open, or raise proxy.memory_limit";

std::uint64_t info_number(std::string_view info, const std::string& name) {
  const std::string key = "\n" + name + ": ";
  const std::size_t at = info.find(key);
  return at == std::string_view::npos ? 0 : haproxy::leading_number(info.substr(at + key.size()));
}

}  // namespace

MemoryGuard::MemoryGuard(reactor::Loop& loop, const config::Config& config, Log& log, const sidecar::Core& core,
                         const LoaderDriver& reloads)
    : loop_(loop),
      config_(config),
      log_(log),
      core_(core),
      reloads_(reloads),
      session_(loop),
      timer_(loop, [this] { begin_round(); }),
      budget_(proxy::memory_budget(config_options(config, reloads.inputs()), reloads.lines())) {}

void MemoryGuard::poll() {
  const auto pid = static_cast<pid_t>(core_.session(0).info().pid);
  if (pid == processes_.current().pid || !core_.proxy_up(0)) return;
  // Each change of the budget comes with a reload, and so with a new process.
  const proxy::ConfigOptions options = config_options(config_, reloads_.inputs());
  budget_ = proxy::memory_budget(options, reloads_.lines());
  connections_ = proxy::connection_limits(options, reloads_.lines());
  has_limited_sockets_ = options.has_limited_sockets;
  processes_.find(pid);
  session_.close();
  steered_ = {};
  steered_.since = steered_.holds_since = loop_.now();
  timer_.at(loop_.now());
}

void MemoryGuard::close() {
  session_.close();
  timer_.stop();
}

void MemoryGuard::begin_round() {
  processes_.measure();
  socket_bytes_ = has_limited_sockets_ ? proxy::limited_socket_bytes(text_or_nothing).value_or(0) : 0;
  const std::uint64_t used = used_bytes();
  const std::uint64_t before = std::exchange(last_used_bytes_, used);
  const bool is_urgent = budget_.bytes > 0 && (used >= budget_.short_bytes() || used > before + budget_.bytes / 256);
  timer_.at(loop_.now() + (is_urgent ? kQuickRound : kCalmRound));
  if (budget_.bytes == 0 || processes_.current().footprint.resident_bytes == 0) return;
  may_end_ = loop_.now() - trimmed_at_ < kTrimInterval;
  end_old_processes();
  if (is_critical() || has_freed_much()) trim_all();
  const Duration processor_time = reactor::processor_time_of(processes_.current().pid);
  const bool is_idle = processor_time - steered_.asked_processor_time < kIdleProcessorTime &&
                       used / proxy::kMebibyte == steered_.asked_used_bytes / proxy::kMebibyte;
  const bool needs_care = is_urgent || steered_.has_loads || steered_.is_at_maxconn || steered_.holds_connections ||
                          steered_.silent_since != kNever;
  if ((is_idle && !needs_care) || session_.is_busy()) return;
  steered_.asked_processor_time = processor_time;
  steered_.asked_used_bytes = used;
  ask({"show info", std::string(proxy::kShowRefusal)}, &MemoryGuard::on_info);
}

bool MemoryGuard::has_freed_much() const {
  return processes_.current().footprint.resident_bytes > budget_.bytes / 4 &&
         (steered_.pool_bytes < steered_.peak_pool_bytes / 4 * 3 || steered_.tasks < steered_.peak_tasks / 4 * 3);
}

void MemoryGuard::trim_all() {
  if (loop_.now() - trimmed_at_ < kTrimInterval) return;
  trimmed_at_ = loop_.now();
  steered_.peak_pool_bytes = steered_.pool_bytes;
  steered_.peak_tasks = steered_.tasks;
  ProxyProcesses::trim(processes_.current());
  std::for_each(processes_.old().begin(), processes_.old().end(), ProxyProcesses::trim);
  timer_.at(loop_.now() + kQuickRound);
}

void MemoryGuard::end_old_processes() {
  std::vector<std::uint64_t> old_bytes;
  for (const ProxyProcesses::Process& old : processes_.old()) old_bytes.push_back(old.footprint.resident_bytes);
  const bool is_refusing = loop_.now() < steered_.refuses_until;
  std::size_t count = proxy::old_processes_to_end(budget_, used_bytes(), old_bytes, is_refusing);
  // Until a reload is complete, the process that it replaces may still be the one that serves.
  const bool spares_newest =
      loop_.now() - steered_.since < kLastRequestsTime && (used_bytes() < budget_.bytes || reloads_.is_loading());
  if (count > 0 && count == old_bytes.size() && spares_newest) --count;
  // An old process keeps the memory of requests that have ended. A trim may return so much that the process can stay.
  if (!old_bytes.empty() && used_bytes() >= budget_.short_bytes()) trim_all();
  if (count == 0) return;
  if (!std::exchange(may_end_, false)) return trim_all();
  for (std::size_t i = 0; i < count; ++i) {
    if (const ProxyProcesses::Process& old = processes_.old()[i]; !old.was_told_to_end) {
      log_.warn(
          "memory is short, so the oldest HAProxy process is ended with its connections",
          {{"pid", old.pid}, {"old_processes", old_bytes.size() - i}, {"reason", usage_text()}, {"fix", kMoreMemory}});
    }
    processes_.end(i);
  }
  note("", "the proxy has ended old HAProxy processes", "their websockets and long requests were closed", kMoreMemory);
}

void MemoryGuard::ask(std::vector<std::string> commands, Step next) {
  steered_.silent_since = std::min(steered_.silent_since, loop_.now());
  session_.run(config_.haproxy.sockets[0], std::move(commands), [this, next](const CliSession::Replies& replies) {
    if (!replies.ok()) return on_silence(replies.error());
    steered_.silent_since = kNever;
    (this->*next)(replies.value());
  });
}

void MemoryGuard::on_silence(const Error& error) {
  steered_.admission.forget_room();
  const ProxyProcesses::Process& current = processes_.current();
  const bool is_reachable = error.code != ENOENT && error.code != ECONNREFUSED && error.code != EACCES;
  const bool is_full = current.footprint.resident_bytes >= budget_.buffers_max() * budget_.buffer_bytes / 10 * 9;
  if (!is_reachable || !is_full || core_.session(0).info().stopping) steered_.silent_since = loop_.now();
  if (loop_.now() - steered_.silent_since < kStarvedMax) return;
  steered_.silent_since = kNever;
  restart_haproxy();
}

void MemoryGuard::restart_haproxy() {
  const ProxyProcesses::Process& current = processes_.current();
  log_.error("HAProxy has run out of memory and answers nobody, so it is restarted",
             {{"pid", current.pid}, {"reason", usage_text()}, {"fix", kMoreMemory}});
  note("", "the proxy has restarted HAProxy, which had no memory left", "all connections were closed", kMoreMemory);
  static_cast<void>(reactor::signal_process(current.pid, SIGKILL));
}

void MemoryGuard::on_info(const std::vector<std::string>& replies) {
  const std::string_view info = replies[0];
  if (info_number(info, "Pid") != static_cast<std::uint64_t>(processes_.current().pid)) return session_.close();
  steered_.pool_bytes = info_number(info, "PoolUsed_MB") * proxy::kMebibyte;
  steered_.tasks = info_number(info, "Tasks");
  steered_.connections = info_number(info, "CurrConns");
  steered_.peak_pool_bytes = std::max(steered_.peak_pool_bytes, steered_.pool_bytes);
  steered_.peak_tasks = std::max(steered_.peak_tasks, steered_.tasks);
  if (std::exchange(steered_.refusal, replies[1]) != replies[1]) on_refusal(proxy::refusing_backend(replies[1]));
  const bool is_first = !std::exchange(steered_.has_answered, true);
  // An earlier sidecar may have left its limits in this process.
  if (is_first) steered_.holds_connections = info_number(info, "Maxconn") < info_number(info, "Hard_maxconn");
  check_connections(info_number(info, "Maxconn"));
  const bool has_few_requests = steered_.tasks < budget_.room(used_bytes()) / 2;
  if (has_few_requests && !is_first && !steered_.has_loads && !is_critical()) return send_limits({}, {});
  std::vector<std::string> questions = {std::string(proxy::kShowBackends), std::string(proxy::kShowBases)};
  if (is_critical() && may_end_ && processes_.old().empty()) questions.emplace_back("show sess");
  ask(std::move(questions), &MemoryGuard::on_loads);
}

void MemoryGuard::check_connections(std::uint64_t limit) {
  const std::uint64_t clients_max = connections_.clients == 0 ? limit : std::min(limit, connections_.clients);
  steered_.is_at_maxconn = !steered_.holds_connections && steered_.connections >= clients_max;
  if (!steered_.is_at_maxconn) return;
  constexpr std::string_view kFix = "raise the limit on open files, or `maxconn` if proxy.lines sets it";
  if (record("maxconn", {.about = "maxconn",
                         .seen = "HAProxy has reached its limit of " + std::to_string(limit) + " connections",
                         .matters = "new clients of all services wait",
                         .fix = std::string(kFix)})) {
    log_.warn("HAProxy has reached its limit of connections, so new ones wait", {{"maxconn", limit}, {"fix", kFix}});
  }
}

void MemoryGuard::on_refusal(std::string_view backend) {
  if (backend.empty()) return;
  steered_.refuses_until = loop_.now() + kRefusalLasts;
  const std::string name(backend);
  // The backend's requests are not to blame if the proxy's processes have left little room for them.
  const bool are_requests_costly = steered_.pool_bytes > used_bytes() / 4;
  const std::string_view fix = are_requests_costly ? kFasterRequests : kMoreMemory;
  if (note(name, "the backend " + name + " has as many requests as fit into memory", "further ones get 503", fix)) {
    log_.warn("a backend has as many requests as fit into memory, so further ones get 503",
              {{"backend", name}, {"reason", usage_text()}, {"fix", fix}});
  }
}

void MemoryGuard::on_loads(const std::vector<std::string>& replies) {
  send_limits(proxy::parse_backend_loads(replies[0], replies[1]), replies.size() > 2 ? replies[2] : "");
}

void MemoryGuard::send_limits(const proxy::BackendLoads& loads, std::string_view sessions) {
  steered_.has_loads = !loads.empty();
  std::vector<std::string> commands = steered_.admission.step(loop_.now(), budget_, used_bytes(), loads);
  // While there are old processes, ending one of them is the remedy.
  const bool must_hold = used_bytes() >= budget_.spent_bytes() && processes_.old().empty();
  if (std::exchange(steered_.holds_connections, must_hold) != must_hold) {
    steered_.holds_since = loop_.now();
    // Zero restores the limit from the configuration.
    const std::uint64_t limit = must_hold ? std::max(steered_.connections, kConnectionsMin) : 0;
    commands.push_back("set maxconn global " + std::to_string(limit));
  }
  if (must_hold && note("", "the proxy's memory is spent", "new connections wait", kMoreMemory)) {
    log_.warn("memory is spent, so new connections wait", {{"reason", usage_text()}, {"fix", kMoreMemory}});
  }
  if (const proxy::StalledTransfers stalled = proxy::transfers_to_end(sessions); !stalled.sessions.empty()) {
    // HAProxy 2.6 frees the buffers of an ended transfer only when its client has read them, which may be never.
    if (must_hold && loop_.now() - steered_.holds_since >= kStarvedMax) {
      steered_.holds_since = loop_.now();
      session_.close();
      return restart_haproxy();
    }
    // A session that is already ending could pass its id to another request before a second command arrived.
    const std::vector<std::string> before = std::exchange(steered_.ended_sessions, stalled.sessions);
    for (const std::string& id : stalled.sessions) {
      if (std::find(before.begin(), before.end(), id) == before.end()) commands.push_back("shutdown session " + id);
    }
    report_ended_transfers(stalled.backend);
    // Nothing more is ended until a trim has shown what this has gained.
    trimmed_at_ = {};
  }
  commands.empty() ? session_.close() : ask(std::move(commands), &MemoryGuard::on_sent);
}

void MemoryGuard::report_ended_transfers(const std::string& backend) {
  // The backends of the detours (proxy/detours.h) are shared by all routes, and mean nothing to the user.
  const bool is_detour = backend.starts_with(route::kReservedPrefix);
  const std::string owner = is_detour ? "routes with compress or max_body" : "the backend " + backend;
  if (note(is_detour ? "" : backend, "the proxy has ended stalled transfers of " + owner,
           "their clients got an incomplete response, or none", kFasterRequests)) {
    log_.warn("memory is nearly spent, so stalled transfers are ended",
              {{"of", owner}, {"reason", usage_text()}, {"fix", kFasterRequests}});
  }
}

std::uint64_t MemoryGuard::used_bytes() const {
  const std::uint64_t resident = processes_.current().footprint.resident_bytes;
  return processes_.resident_bytes() - resident + std::max(resident, steered_.pool_bytes) +
         budget_.counted_part_of(socket_bytes_);
}

std::string MemoryGuard::usage_text() const {
  std::uint64_t old_bytes = 0;
  for (const ProxyProcesses::Process& old : processes_.old()) old_bytes += old.footprint.resident_bytes;
  return "the proxy uses " + proxy::mebibytes_text(used_bytes()) + " of " + proxy::mebibytes_text(budget_.bytes) +
         (old_bytes == 0 ? "" : ", including " + proxy::mebibytes_text(old_bytes) + " in old HAProxy processes");
}

bool MemoryGuard::note(const std::string& backend, const std::string& seen, std::string_view impact,
                       std::string_view fix) {
  return record(seen, {.about = "proxy.memory_limit",
                       .seen = seen + ": " + usage_text(),
                       .matters = std::string(impact),
                       .fix = std::string(fix),
                       .backend = backend});
}

bool MemoryGuard::record(const std::string& key, admin::Finding finding) {
  const Instant now = loop_.now();
  std::erase_if(troubles_, [now](const auto& one) { return now >= one.second.until; });
  const auto [found, is_new] = troubles_.try_emplace(key);
  Trouble& trouble = found->second;
  trouble.until = now + kTroubleLasts;
  trouble.finding = std::move(finding);
  const bool is_due = is_new || now - trouble.logged_at >= kTroubleLasts;
  if (is_due) trouble.logged_at = now;
  return is_due;
}

std::uint32_t MemoryGuard::old_processes() {
  processes_.measure();
  return static_cast<std::uint32_t>(processes_.old().size());
}

void MemoryGuard::find_trouble(std::vector<admin::Finding>& out) const {
  for (const auto& [seen, trouble] : troubles_) {
    if (loop_.now() < trouble.until) out.push_back(trouble.finding);
  }
}

void MemoryGuard::measure(admin::Exposition& out) const {
  out.gauge("shoal_proxy_memory_bytes", "Resident memory of shoal and all HAProxy processes.");
  out.value(processes_.resident_bytes());
  out.gauge("shoal_proxy_memory_limit_bytes", "The budget for that memory, or 0 if there is none.");
  out.value(budget_.bytes);
}

}  // namespace shoal::app
