#include "app/proxy/haproxy/haproxy_watch.h"

#include <algorithm>
#include <csignal>
#include <utility>
#include <vector>

#include "app/haproxy/haproxy_program.h"
#include "app/haproxy/marked_haproxy.h"
#include "base/words.h"
#include "haproxy/words.h"
#include "proxy/closed_backends.h"
#include "reactor/fs/directory.h"
#include "reactor/process/process.h"
#include "reactor/process/process_info.h"

namespace shoal::app {
namespace {

// A question to HAProxy is repeated at this interval. A reload takes about as long, so more would gain little.
constexpr Duration kWatchInterval = 100ms;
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

}  // namespace

HaproxyWatch::HaproxyWatch(reactor::Loop& loop, const config::Config& config, Log& log, const sidecar::Core& core)
    : loop_(loop),
      config_(config),
      log_(log),
      core_(core),
      master_socket_{.text = master_socket_of(config), .name = master_socket_of(config), .place = {}},
      session_(loop),
      master_request_(
          loop, master_socket_,
          {.line = "show proc\n", .timeout = kMasterReplyMax, .reply_bytes_max = 1024, .is_complete = &has_master_row},
          [this](HaproxyRequest::Reply& reply) { on_master_reply(reply.text); }),
      timer_(loop, [] {}),
      look_at_(loop.now() + kFirstContactMax) {}

void HaproxyWatch::close() {
  session_.close();
  timer_.stop();
}

void HaproxyWatch::poll() {
  if (is_up()) {
    is_gone_ = false;
    look_at_ = {};
    workerless_since_ = kNever;
    if (std::exchange(worker_, core_.session(0).info().pid) != worker_) {
      master_ = reactor::parent_of(static_cast<pid_t>(worker_));
      proven_master_ = master_ > 1 && reactor::same_program(master_, static_cast<pid_t>(worker_)) ? master_ : 0;
      is_counting_ = false;
    }
    return;
  }
  if (is_gone_) return;
  if (loop_.now() >= look_at_) {
    look_at_ = loop_.now() + kWatchInterval;
    if (master_ <= 1) master_ = master_without_socket(config_);
    is_gone_ = master_ <= 1 || !reactor::user_of(master_);
    if (!is_gone_ && master_ == proven_master_) end_master_without_worker();
  }
  if (!is_gone_) return wake_at(look_at_);
  master_ = 0;
  proven_master_ = 0;
  worker_ = 0;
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
  static_cast<void>(reactor::signal_process(std::exchange(proven_master_, 0), SIGKILL));
}

bool HaproxyWatch::lacks_socket() const { return master_ > 1 && !reactor::owner_of(config_.haproxy.sockets[0].name); }

const std::string* HaproxyWatch::loaded_mark() {
  if (!is_up()) return nullptr;
  if (marked_worker_ == core_.session(0).info().pid) return &mark_;
  if (session_.is_busy()) return nullptr;
  if (loop_.now() < ask_worker_at_) {
    wake_at(ask_worker_at_);
    return nullptr;
  }
  // During a reload, the old process may take the connection, so the answer has to say whose it is.
  session_.run(config_.haproxy.sockets[0], {"show info", "get var " + std::string(proxy::kLinesVariable)},
               [this](const CliSession::Replies& replies) {
                 if (replies.ok()) {
                   marked_worker_ = haproxy::number_or_zero(text_between(replies.value()[0], "\nPid: ", '\n'));
                   mark_ = text_between(replies.value()[1], "value=<", '>');
                 }
                 if (marked_worker_ != worker_) ask_worker_at_ = loop_.now() + kWatchInterval;
                 session_.close();
               });
  return nullptr;
}

void HaproxyWatch::recount_failed_reloads() {
  failed_reloads_.reset();
  has_new_failure_ = false;
  is_counting_ = true;
  ask_master();
}

bool HaproxyWatch::has_reload_failed() {
  if (!is_counting_) return false;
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
