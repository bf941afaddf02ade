#include "app/haproxy/haproxy_reload.h"

#include <algorithm>
#include <csignal>
#include <utility>

#include "reactor/client_stream.h"
#include "reactor/process.h"
#include "reactor/process_info.h"
#include "reactor/system.h"

namespace shoal::app {
namespace {

constexpr Duration kConfirmMost = 20s;  // 10,000 servers on a busy machine: 2 s.
constexpr Duration kCommandMost = 60s;
constexpr Duration kBetween = 200ms;  // After another process has answered its master may still be busy.
constexpr Duration kCrowdedMost = 10s;
constexpr Duration kCrowdedLook = 250ms;
constexpr Duration kReloadAgainFirst = 5s;
constexpr Duration kReloadAgainMost = 60s;
constexpr std::size_t kSaidMost = 4096;

std::string first_line(std::string_view text) {
  std::string out(text.substr(0, std::min(text.find('\n'), std::size_t{300})));
  for (char& c : out) c = c >= ' ' && c <= '~' ? c : '?';
  return out;
}

}  // namespace

/// One `reload` to one master. It answers by its result (3.x), or hangs up (2.6).
class HaproxyReload::MasterLine final : private reactor::ClientStreamHandler {
 public:
  MasterLine(HaproxyReload& owner, const config::RuntimeSocket& socket)
      : owner_(owner),
        socket_(socket),
        stream_(owner.loop_, *this, {.write_buffer_bytes = 64, .read_buffer_bytes = 4096}) {}

  [[nodiscard]] Result<void> reload() {
    using Kind = config::RuntimeSocket::Kind;
    said_.clear();
    stream_.close();
    Result<void> begun = socket_.kind == Kind::kTcp ? stream_.connect(socket_.place)
                                                    : stream_.connect(socket_.name, socket_.kind == Kind::kAbstract);
    if (begun.ok() && socket_.kind != Kind::kTcp) on_opened();
    return begun;
  }

 private:
  void on_opened() override { static_cast<void>(stream_.write(as_bytes(std::string_view("reload\n")))); }
  void on_bytes(Bytes bytes) override { said_ += as_text(bytes).substr(0, kSaidMost - said_.size()); }
  void on_closed(const Error&) override {
    if (said_.substr(0, 9) != "Success=0") return;  // What has become of it the other process shows.
    // Behind it stand HAProxy's own words.
    const std::size_t alert = said_.find("[ALERT]");
    owner_.failed(first_line(std::string_view(said_).substr(alert == std::string::npos ? 0 : alert)));
  }

  HaproxyReload& owner_;
  const config::RuntimeSocket& socket_;
  reactor::ClientStream stream_;
  std::string said_;
};

HaproxyReload::HaproxyReload(reactor::Loop& loop, const config::Config& config, Log& log)
    : loop_(loop),
      haproxy_(config.haproxy),
      log_(log),
      rng_(reactor::entropy_u64()),
      command_(loop),
      signal_(loop,
              [this](pid_t master) {
                const Result<void> sent = reactor::signal_process(master, SIGUSR2);
                if (!sent.ok()) failed(sent.error().message);
              }),
      timer_(loop, [this] { on_timer(); }) {
  if (haproxy_.mode != config::Mode::kReload || !haproxy_.reload_command.empty()) return;
  for (const config::RuntimeSocket& socket : haproxy_.sockets) {
    if (socket.is_master) masters_.push_back(std::make_unique<MasterLine>(*this, socket));
  }
}

HaproxyReload::~HaproxyReload() = default;

void HaproxyReload::close() {
  core_ = nullptr;
  command_.stop();
  signal_.cancel();
  timer_.stop();
}

HaproxyReload::Process HaproxyReload::process(std::size_t proxy) const {
  if (!core_->proxy_up(proxy)) return {};
  const haproxy::Info& info = core_->session(proxy).info();
  return {info.pid, info.start_time_sec};
}

void HaproxyReload::want() {
  wanted_ = true;
  if (under_way_) return;
  not_before_ = std::min(not_before_, loop_.now() + kBetween);
  timer_.at(not_before_);
}

/// Each HAProxy that answered before has another process now, or the command was for one that we do not see.
bool HaproxyReload::is_replaced() const {
  bool any = false;
  for (std::size_t i = 0; i < core_->proxies(); ++i) {
    if (before_[i].pid == 0) continue;
    const Process now = process(i);
    if (now.pid == 0 || now == before_[i]) return false;
    any = true;
  }
  return any || is_command_done_;
}

void HaproxyReload::look() {
  if (!under_way_ || core_ == nullptr || !is_replaced()) return;
  under_way_ = false;
  retry_after_ = {};
  fault_told_.clear();
  log_.info("HAProxy has loaded its configuration file", {{"elapsed_ms", loop_.now() - begun_}});
  not_before_ = loop_.now() + kBetween;
  timer_.at(wanted_ ? not_before_ : kNever);
}

void HaproxyReload::on_timer() {
  if (core_ == nullptr) return;
  if (under_way_) {
    if (!command_.is_running()) failed("the same process still answers on the runtime socket");
  } else if (wanted_) {
    if (crowded_since_ == kNever) crowded_since_ = loop_.now();
    if (!has_room_for_old() && loop_.now() < crowded_since_ + kCrowdedMost)
      return timer_.at(loop_.now() + kCrowdedLook);
    crowded_since_ = kNever;
    begin();
  }
}

bool HaproxyReload::has_room_for_old() const {
  for (std::size_t i = 0; i < core_->proxies(); ++i) {
    std::size_t old = 0;
    for (std::size_t slot = 0; slot < haproxy::kOldMax; ++slot) old += core_->session(i).has_old(slot) ? 1 : 0;
    if (old == haproxy::kOldMax) return false;
  }
  return true;
}

void HaproxyReload::begin() {
  for (std::size_t i = 0; i < core_->proxies(); ++i) before_[i] = process(i);
  wanted_ = is_command_done_ = false;
  under_way_ = true;
  begun_ = loop_.now();
  timer_.at(begun_ + kConfirmMost);
  if (haproxy_.reload_command.empty()) return masters_.empty() ? signal_master() : ask_master();
  command_.start(haproxy_.reload_command, kCommandMost, [this](const ShortCommand::Answer& answer) {
    if (answer.timed_out) return failed("haproxy.reload_command has not ended within 60 s");
    if (answer.status != 0) {
      return failed("haproxy.reload_command ends with status " + std::to_string(answer.status) + ": " +
                    first_line(answer.said));
    }
    is_command_done_ = true;
    timer_.at(loop_.now() + kConfirmMost);
    look();
  });
}

void HaproxyReload::ask_master() {
  for (const auto& master : masters_) {
    const Result<void> asked = master->reload();
    if (!asked.ok()) return failed(asked.error().message);
  }
}

/// The worker that answers is its child.
void HaproxyReload::signal_master() {
  const auto worker = static_cast<pid_t>(before_[0].pid);
  if (worker == 0) return failed("no HAProxy answers on its runtime socket");
  const pid_t master = reactor::parent_of(worker);
  if (master <= 1 || !reactor::same_program(master, worker)) {
    return failed("HAProxy has no master process; write -W in haproxy.command");
  }
  signal_.request(master, kConfirmMost);
}

void HaproxyReload::failed(std::string_view why) {
  if (!std::exchange(under_way_, false)) return;
  retry_after_ = std::clamp(retry_after_ * 2, kReloadAgainFirst, kReloadAgainMost);
  not_before_ = loop_.now() + rng_.jittered(retry_after_);
  wanted_ = true;
  timer_.at(not_before_);
  if (std::exchange(fault_told_, std::string(why)) == why) return;
  log_.error("HAProxy is not reloaded and serves as before; tried again", {{"reason", why}});
}

}  // namespace shoal::app
