#include "app/proxy/haproxy/publisher.h"

#include <algorithm>
#include <utility>

#include "base/safe_text.h"
#include "haproxy/runtime/reply_texts.h"
#include "reactor/system.h"

namespace shoal::app {
namespace {

// Socket failures are reported only after this many in a row, because an HAProxy reload sometimes breaks the
// connection.
constexpr std::uint32_t kFailuresUntilFault = 3;
// An update takes two batches of commands if it must see its additions succeed before it deletes anything.
constexpr int kRoundsMax = 2;

}  // namespace

Publisher::Publisher(reactor::Loop& loop, const config::Haproxy& settings, std::string file, Handlers handlers)
    : loop_(loop),
      settings_(settings),
      file_(std::move(file)),
      handlers_(std::move(handlers)),
      rng_(reactor::entropy_u64()),
      saving_job_(loop, [this](const Result<void>& saved) { on_saved(saved); }),
      session_(loop),
      timer_(loop, [] {}),
      synced_(settings.sockets.size()) {
  saving_job_.set_path(file_);
}

void Publisher::poll(const sidecar::Core& core, bool may_send) {
  const bool may_retry = loop_.now() >= retry_at_;
  if (is_stale_ && !saving_job_.is_running() && (may_retry || !is_disk_fault_)) save();
  if (saved_ == nullptr || session_.is_busy() || !may_send) return;
  if (sending_ == nullptr || failures_ > 0) {
    sending_ = saved_;
    sending_number_ = saved_number_;
  }
  bool is_any_up = false;
  for (std::size_t i = 0; i < core.proxies(); ++i) {
    if (!core.proxy_up(i)) continue;
    is_any_up = true;
    asked_ = {core.session(i).info().pid, core.session(i).replacements(), sending_number_};
    if (synced_[i] == asked_) continue;
    // A new HAProxy process may have loaded a file that is newer than `sending_`, and sending `sending_` would undo
    // those changes. Start over with the latest version.
    if (sending_number_ != saved_number_ && synced_[i].pid != asked_.pid) break;
    const bool is_other_attempt = refused_ != Process{} && refused_ != asked_;
    if (may_retry || is_disk_fault_ || is_other_attempt) ask(i, {});
    return;
  }
  const auto has_it = [&](const Process& process) { return process.publication == sending_number_; };
  const std::shared_ptr<const Publication> sent = std::exchange(sending_, nullptr);
  if (sending_number_ != saved_number_) timer_.at(loop_.now());
  if (!is_any_up || published_ == sent || std::none_of(synced_.begin(), synced_.end(), has_it)) return;
  published_ = sent;
  handlers_.on_change();
}

void Publisher::close() {
  session_.close();
  saving_job_.finish();
  if (is_stale_) save();
  saving_job_.finish();
}

void Publisher::save() {
  is_stale_ = false;
  saving_ = handlers_.make();
  saving_job_.start([this] { return saving_->save(); });
}

void Publisher::on_saved(const Result<void>& saved) {
  if (!saved.ok()) {
    is_stale_ = true;
    return fail(saved.error().message, true);
  }
  saved_ = std::move(saving_);
  ++saved_number_;
  if (!std::exchange(is_disk_fault_, false)) return;
  failures_ = 0;
  retry_at_ = {};
  set_fault({});
}

void Publisher::ask(std::size_t socket, std::vector<std::string> commands) {
  const std::size_t changes = commands.size();
  rounds_ = changes == 0 ? 0 : rounds_ + 1;
  refused_ = {};
  for (std::string& query : sending_->queries()) commands.push_back(std::move(query));
  session_.run(settings_.sockets[socket], std::move(commands),
               [this, socket, changes](const CliSession::Replies& replies) { on_replies(socket, changes, replies); });
}

void Publisher::on_replies(std::size_t socket, std::size_t changes, const CliSession::Replies& replies) {
  if (!replies.ok()) {
    // HAProxy rejects some commands by closing the connection, for example one that exceeds a lowered tune.bufsize.
    const bool is_refusal = changes > 0 && failures_ + 1 >= kFailuresUntilFault;
    return is_refusal ? on_refused(replies.error().message) : fail(replies.error().message, false);
  }
  const std::span<const std::string> all = replies.value();
  Result<std::vector<std::string>> commands = sending_->commands(all.subspan(changes));
  if (commands.ok() && !commands->empty() && rounds_ < kRoundsMax) return ask(socket, std::move(commands.value()));
  session_.close();
  if (commands.ok() && commands->empty()) {
    synced_[socket] = asked_;
    if (is_disk_fault_) return;
    failures_ = 0;
    retry_at_ = {};
    return set_fault({});
  }
  if (!commands.ok()) return on_refused(plain_text(commands.error().message));
  std::vector<std::string> answers(all.begin(), all.begin() + static_cast<std::ptrdiff_t>(changes));
  // Each upload of a certificate ends with a precautionary `abort`, which normally has nothing to do.
  std::erase_if(answers, [](const std::string& answer) { return answer.starts_with("No ongoing transaction"); });
  on_refused(haproxy::refused_change_in(answers));
}

void Publisher::on_refused(const std::string& why) {
  refused_ = asked_;
  if (std::exchange(refused_number_, sending_number_) != sending_number_) handlers_.on_refused();
  fail(why, false);
}

void Publisher::fail(const std::string& why, bool is_of_disk) {
  // Retry quickly at first, because a reload breaks the connection only briefly. Back off if the fault persists.
  retry_at_ = loop_.now() + rng_.jittered(wait_after(failures_++, 100ms, 10s));
  timer_.at(retry_at_);
  if (is_disk_fault_ && !is_of_disk) return;
  is_disk_fault_ = is_of_disk;
  const bool is_expected = refused_ != Process{} && handlers_.expects_reload && handlers_.expects_reload();
  if (is_of_disk || (failures_ >= kFailuresUntilFault && !is_expected)) set_fault(why);
}

void Publisher::set_fault(const std::string& fault) {
  if (std::exchange(fault_, fault) != fault) handlers_.on_change();
}

void Publisher::add_blocker(admin::Blockers& out, std::string_view matters) const {
  if (fault_.empty()) return;
  const std::string_view fix = is_disk_fault_ ? "the sidecar must be able to create and rename files in its directory"
                                              : "check that haproxy.cfg names this file, with the same path";
  admin::add_blocker(out, is_disk_fault_ ? admin::kCauseConfigFile : admin::kCauseNotLoaded, file_, fault_, matters,
                     fix, published_ == nullptr)
      .logged = admin::Blocker::Logged::kNothing;
}

}  // namespace shoal::app
