#include "app/proxy/haproxy/haproxy_watch.h"

#include <algorithm>
#include <cerrno>
#include <csignal>
#include <utility>
#include <vector>

#include "app/common/reload_signal.h"
#include "app/haproxy/haproxy_program.h"
#include "app/haproxy/marked_haproxy.h"
#include "base/words.h"
#include "haproxy/words.h"
#include "reactor/process/process.h"
#include "reactor/process/process_info.h"

namespace shoal::app {
namespace {

// A question to HAProxy is repeated at this interval. A reload takes about as long, so more would gain little.
constexpr Duration kWatchInterval = 100ms;
// Most reloads have ended after this time, so the master need not be asked about them.
constexpr Duration kUsualReloadTime = 300ms;
// A sidecar that has just started connects to a running HAProxy well within this time.
constexpr Duration kFirstContactMax = 2s;
// A master that is loading its configuration may not answer, so the question is asked again after this time.
constexpr Duration kMasterReplyMax = 1s;
// A master exits when its last worker has ended, but 2.6 was seen to hang instead. Nothing serves during this wait.
constexpr Duration kWorkerlessMax = 10s;
// Finding the master's workers reads all of /proc, so we do that only this often.
constexpr Duration kWorkerCountInterval = 1s;

bool has_master_row(std::string_view text) { return text.find("# workers") != std::string_view::npos; }

/// Returns what follows `prefix` in `text`, up to the character `end`.
std::string_view text_between(std::string_view text, std::string_view prefix, char end) {
  const std::size_t at = text.find(prefix);
  if (at == std::string_view::npos) return {};
  text.remove_prefix(at + prefix.size());
  return take_until(text, end);
}

/// `replies` are those to the commands of ask_worker().
proxy::Loader::Process process_in(const std::vector<std::string>& replies) {
  proxy::Loader::Process out{haproxy::number_or_zero(text_between(replies[0], "\nPid: ", '\n'))};
  out.loaded.mark = proxy::Mark::parse(text_between(replies[1], "value=<", '>'));
  for (std::string_view rest = replies[2]; !rest.empty();) {
    const std::string_view name = take_until(rest, '\n');
    if (!name.empty() && !name.starts_with('#')) out.loaded.backends.emplace(name);
  }
  for (std::size_t i = 3; i < replies.size(); ++i) {
    for (const std::string& row : haproxy::split_list(replies[i], '\n')) {
      // A row begins with be_id, be_name, srv_id, srv_name and srv_addr.
      const std::vector<std::string> columns = haproxy::split_list(row, ' ');
      const std::optional<IpAddress> address = columns.size() > 4 ? IpAddress::parse(columns[4]) : std::nullopt;
      if (address && !address->is_unspecified()) out.addresses[columns[1] + "/" + columns[3]] = columns[4];
    }
  }
  return out;
}

}  // namespace

HaproxyWatch::HaproxyWatch(reactor::Loop& loop, const config::Config& config, Log& log, const sidecar::Core& core,
                           OnProcess on_process)
    : loop_(loop),
      config_(config),
      log_(log),
      core_(core),
      on_process_(std::move(on_process)),
      master_socket_{.text = master_socket_of(config), .name = master_socket_of(config), .place = {}},
      session_(loop),
      master_request_(
          loop, master_socket_,
          {.line = "show proc\n", .timeout = kMasterReplyMax, .reply_bytes_max = 1024, .is_complete = &has_master_row},
          [this](HaproxyRequest::Reply& reply) { on_master_reply(reply.text); }),
      knock_(loop, config.haproxy.sockets[0], {.line = "quit\n", .timeout = kMasterReplyMax}, [](auto& /*reply*/) {}),
      timer_(loop, [] {}),
      look_at_(loop.now() + kFirstContactMax) {}

void HaproxyWatch::close() {
  session_.close();
  timer_.stop();
}

void HaproxyWatch::poll(const proxy::Lines& lines) {
  if (core_.proxy_up(0)) {
    is_gone_ = false;
    look_at_ = {};
    workerless_since_ = kNever;
    if (std::exchange(worker_, core_.session(0).info().pid) != worker_) find_master();
    if (asked_worker_ != worker_ && !session_.is_busy()) ask_worker(lines);
    return;
  }
  if (is_gone_) return;
  if (loop_.now() >= look_at_) {
    look_at_ = loop_.now() + kWatchInterval;
    if (master_ <= 1) {
      master_ = master_without_socket(config_);
      is_master_proven_ = master_ > 1;
    }
    is_gone_ = master_ <= 1 || !reactor::user_of(master_);
    if (!is_gone_ && is_master_proven_) end_master_without_worker();
  }
  if (!is_gone_) return wake_at(look_at_);
  master_ = 0;
  worker_ = asked_worker_ = 0;
}

void HaproxyWatch::find_master() {
  const auto worker = static_cast<pid_t>(worker_);
  const pid_t parent = reactor::parent_of(worker);
  // After an upgrade of HAProxy and a failed reload, the master runs another file than its worker.
  is_master_proven_ =
      parent > 1 && (parent == master() || reactor::same_program(parent, worker) || is_reexecuted_master(parent));
  master_ = parent;
  is_watching_ = false;
}

void HaproxyWatch::end_master_without_worker() {
  if (loop_.now() < count_workers_at_) return;
  count_workers_at_ = loop_.now() + kWorkerCountInterval;
  // A master that hangs does not reap its workers, so those that have exited are still its children.
  const std::vector<pid_t> workers = reactor::children_of(master_);
  const bool has_worker = std::any_of(workers.begin(), workers.end(),
                                      [](pid_t pid) { return reactor::footprint_of(pid).resident_bytes > 0; });
  workerless_since_ = has_worker ? kNever : earlier(workerless_since_, loop_.now());
  if (has_worker || loop_.now() - workerless_since_ < kWorkerlessMax) return;
  log_.error("HAProxy's master hangs without a worker, so it is restarted", {{"pid", master_}});
  is_master_proven_ = false;
  static_cast<void>(reactor::signal_process(master_, SIGKILL));
}

bool HaproxyWatch::is_socket_dead() {
  // While the sidecar is connected, the socket can be dead only after a failed reload, so we test it only then.
  if (is_gone_ || (core_.proxy_up(0) && !is_watching_)) return false;
  const Result<void> connected = knock_.try_start();
  return !connected.ok() && connected.error().code == ECONNREFUSED && master_without_socket(config_) != 0;
}

void HaproxyWatch::ask_worker(const proxy::Lines& lines) {
  if (loop_.now() < ask_worker_at_) return wake_at(ask_worker_at_);
  // During a reload, the old process may take the connection, so the answer has to say whose it is.
  std::vector<std::string> commands = {"show info", "get var " + std::string(proxy::kMarkVariable), "show backend"};
  for (const std::string& backend : proxy::backends_with_servers(lines)) {
    commands.push_back("show servers state " + backend);
  }
  session_.run(config_.haproxy.sockets[0], std::move(commands), [this](const CliSession::Replies& replies) {
    proxy::Loader::Process process = replies.ok() ? process_in(replies.value()) : proxy::Loader::Process();
    session_.close();
    if (process.pid == 0 || process.pid != worker_) {
      ask_worker_at_ = loop_.now() + kWatchInterval;
      return;
    }
    asked_worker_ = worker_;
    on_process_(std::move(process));
  });
}

void HaproxyWatch::recount_failed_reloads() {
  failed_reloads_.reset();
  ask_master();
}

void HaproxyWatch::watch_reload() {
  is_watching_ = true;
  has_new_failure_ = false;
  ask_master_at_ = loop_.now() + kUsualReloadTime;
}

bool HaproxyWatch::has_reload_failed() {
  if (!is_watching_) return false;
  if (loop_.now() >= ask_master_at_) ask_master();
  if (ask_master_at_ != kNever) wake_at(ask_master_at_);
  return std::exchange(has_new_failure_, false);
}

void HaproxyWatch::ask_master() {
  ask_master_at_ = kNever;
  master_request_.start();
}

void HaproxyWatch::on_master_reply(std::string_view text) {
  ask_master_at_ = loop_.now() + kWatchInterval;
  // The master's row looks like "4711 master 3 [failed: 1] 0d00h02m07s 2.6.12". A success resets the count.
  std::uint32_t count = 0;
  if (!haproxy::parse_number(text_between(text, "[failed: ", ']'), count)) return;
  has_new_failure_ = count > failed_reloads_.value_or(count);
  failed_reloads_ = count;
}

}  // namespace shoal::app
