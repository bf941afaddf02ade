#include "app/haproxy/config_writer.h"

#include <unistd.h>

#include <algorithm>
#include <set>
#include <utility>

#include "app/common/render_reply.h"
#include "app/haproxy/pool_file.h"
#include "app/haproxy/refusing_servers.h"
#include "base/packed.h"
#include "base/words.h"
#include "config/server_options.h"
#include "haproxy/config/config_check.h"
#include "reactor/fs/stall_guard.h"
#include "reactor/process/process.h"
#include "reactor/system.h"
#include "sidecar/file/file_servers.h"
#include "sidecar/file/first_file.h"
#include "sidecar/tasks/last_pool.h"
#include "status/haproxy_file/file_log.h"

namespace shoal::app {
namespace {

using sidecar::ConfigSync;

// The template and the generated file are checked for edits this often. A shorter interval would wake an idle sidecar
// more often, and SIGHUP already applies an edit at once.
constexpr Duration kFilePollInterval = 1s;
// The file's servers are compared with HAProxy's this often, to detect a missed reload. The comparison visits every
// server, so it does not run at every poll.
constexpr Duration kCompareInterval = 5s;
// While keeps_foreign_file() protects a file that another tool wrote, that decision is checked this often. There is no
// hurry, because the servers in that file keep serving.
constexpr Duration kKeysPollInterval = 250ms;
/// The first write waits up to kMaxWaitForConfig for the names of HAProxy's files, and up to kMaxWaitForTable for
/// HAProxy's server states. The second wait is longer because, without those states, the file could enable a server
/// that an operator has disabled.
constexpr Duration kMaxWaitForConfig = 1s;
constexpr Duration kMaxWaitForTable = 10s;
// A command that changes traffic shares waits up to this long for the file. A write begins at most 2 s after a change,
// and `haproxy -c` was measured at 0.8 s for 10,000 servers.
constexpr Duration kMaxWaitForShares = 3s;
// awaits_table() is polled this often. The interval is short because it adds to the delay of the first write.
constexpr Duration kTablePollInterval = 50ms;
constexpr std::size_t kFileSizeMax = FileCheck::kFileSizeMax;
constexpr const char* kLastGood = ".last";

}  // namespace

ConfigWriter::ConfigWriter(reactor::Loop& loop, const config::Config& config, Log& log)
    : loop_(loop),
      haproxy_(config.haproxy),
      config_(config),
      log_(log),
      check_(loop, haproxy_),
      staging_(loop, [this](const Result<void>& staged) { on_staged(staged); }),
      replacing_(loop, [this](const Result<void>& replaced) { on_replaced(replaced); }),
      timer_(loop, [this] { on_timer(); }),
      finish_timer_(loop, [this] { std::exchange(finished_, nullptr)(); }) {
  staging_.set_path(haproxy_.config_file);
  replacing_.set_path(haproxy_.config_file);
}

void ConfigWriter::follow(const sidecar::Core& core) {
  if (haproxy_.config_file.empty()) return;
  core_ = &core;
  if (haproxy_.mode == config::Mode::kReload) reload_.emplace(loop_, haproxy_, log_, core);
  reaper_ = std::make_unique<reactor::Reaper>(loop_);
  compare_at_ = loop_.now() + kCompareInterval;
  start_at_ = loop_.now() + kMaxWaitForConfig;
  table_due_at_ = loop_.now() + kMaxWaitForTable;
  prepare(nullptr);
  blockers_.emplace(haproxy_, core, *sync_, reload_ ? &reload_->reloader() : nullptr);
}

void ConfigWriter::prepare(std::function<void()> done) {
  prepared_ = std::move(done);
  // Ignore dry_run for the write before HAProxy's first start, because HAProxy needs the file.
  const bool dry_run = haproxy_.dry_run && core_ != nullptr;
  sync_.emplace(ConfigSync::Options{haproxy_.server_prefix, [this](auto pool) { return options_of(pool); }, dry_run,
                                    haproxy_.mode == config::Mode::kRuntime},
                Rng(reactor::entropy_u64()));
  timer_.at(loop_.now());
}

void ConfigWriter::poll() {
  if (core_ == nullptr) return;
  if (reload_) reload_->poll();
  if (std::exchange(seen_shares_, core_->shares().changes()) != core_->shares().changes())
    shares_due_at_ = loop_.now() + kMaxWaitForShares;
  if (std::exchange(seen_changes_, core_->file_changes()) == core_->file_changes()) return;
  sync_->on_servers_changed(loop_.now());
  flush();
}

void ConfigWriter::reread() {
  if (haproxy_.config_file.empty()) return reply_to_parent(kReplyReload);
  reread_ = Reread::kRequested;
  if (core_ != nullptr) timer_.at(loop_.now());
}

void ConfigWriter::finish_reread() {
  reread_ = Reread::kNone;
  if (config_.proxy.is_on) return;  // In `shoal proxy`, LoaderDriver reloads HAProxy and replies to the parent process.
  if (reload_) reload_->reloader().reset_backoff(loop_.now());
  const std::string& fault = sync_->faults().of_template;
  if (reload_ && reload_->reloader().will_reload_first(loop_.now())) return reply_to_parent(kReplyNoReload);
  if (!fault.empty() && !haproxy_.command.empty()) {
    log_.warn("HAProxy is not reloaded: haproxy.template is rejected",
              {{"reason", fault}, {"fix", "correct " + haproxy_.template_file + ", then send SIGHUP again"}});
  }
  reply_to_parent(fault.empty() ? kReplyReload : kReplyNoReload);
}

void ConfigWriter::reply_to_parent(int signal) const {
  const pid_t parent = haproxy_.command.empty() ? 0 : ::getppid();
  // A failure can be ignored, because the parent waits for this signal with a timeout.
  if (parent > 0) static_cast<void>(reactor::signal_process(parent, signal));
}

std::string_view ConfigWriter::template_fault() const {
  const ConfigSync::Faults& faults = sync_->faults();
  if (!faults.of_template.empty()) return faults.of_template;
  // A proxy rewrites its template even if nothing has changed, and must not reload a file that HAProxy now refuses.
  return faults.of_disk.empty() && config_.proxy.is_on ? faults.of_last_good : faults.of_disk;
}

void ConfigWriter::on_config_read(const LocatedConfig& config) {
  if (core_ == nullptr) return;
  const bool has_changed = check_.on_config_read(config);
  if (has_changed) sync_->reset_backoff(loop_.now());
  // Force the template to be processed again, because `default-server` may be set in another of HAProxy's files.
  if (haproxy_.inherit_default_server) template_mark_.reset();
  if (std::exchange(start_at_, Instant{}) > loop_.now() || has_changed) timer_.at(loop_.now());
}

void ConfigWriter::finish(Instant deadline, std::function<void()> done) {
  if (core_ == nullptr) return done();
  finished_ = std::move(done);
  finish_timer_.at(deadline);
  poll();
  flush();
}

void ConfigWriter::close() {
  staging_.finish();
  replacing_.finish();
  core_ = nullptr;
  blockers_.reset();
  reload_.reset();
  check_.stop();
  staged_.drop();
  timer_.stop();
  finish_timer_.stop();
}

bool ConfigWriter::keeps_foreign_file() {
  if (core_ == nullptr || haproxy_.mode == config::Mode::kRuntime || sync_->file_hash() == 0 || sync_->last_good())
    return false;
  return !core_->has_probed_keys(loop_.now()) && (!config_.gossip.enabled || wanted_servers().empty());
}

/// Returns true if the first write must wait until the sidecar has read HAProxy's server states. Only HAProxy knows
/// which of the file's servers are down or were disabled by an operator.
bool ConfigWriter::awaits_table() const {
  if (core_ == nullptr || sync_->file_servers().empty() || loop_.now() >= table_due_at_) return false;
  bool may_come = false;
  for (std::size_t i = 0; i < core_->proxies(); ++i) {
    if (core_->compared_at(i) != kNever) return false;
    may_come = may_come || core_->session(i).nobody_since() == kNever;
  }
  return may_come;
}

void ConfigWriter::on_timer() {
  const Instant now = loop_.now();
  if (now < start_at_) return timer_.at(start_at_);
  poll_at_ = now + kFilePollInterval;
  if (!sync_->is_writing() && !read_changed_files()) return timer_.at(start_at_ = poll_at_);
  if (keeps_foreign_file()) return timer_.at(start_at_ = now + kKeysPollInterval);
  if (awaits_table()) return timer_.at(start_at_ = now + kTablePollInterval);
  table_due_at_ = {};
  const bool is_due = now >= sync_->next_deadline();
  if (is_due && core_ != nullptr && rendered_shares_ != core_->shares().changes()) {
    rendered_shares_ = core_->shares().changes();
    sync_->on_shares_changed();
  }
  if (is_due && sync_->begin(now, wanted_servers())) stage();
  if (core_ != nullptr && reload_ && !haproxy_.dry_run && now >= compare_at_ && sync_->is_settled()) {
    compare_at_ = now + kCompareInterval;
    const auto written_sec = static_cast<std::uint64_t>(file_mark_->changed_ns / 1'000'000'000);
    reload_->reloader().compare(now, sync_->file_hash(), written_sec,
                                sidecar::are_loaded(*core_, sync_->file_servers()));
  }
  compare();
  flush();
}

void ConfigWriter::stage() {
  staging_.start_with_output([this]() -> Result<std::string> {
    reactor::StagedFile file;
    const auto written = file.write(haproxy_.config_file, sync_->rendered().text, haproxy_.template_file);
    return written.ok() ? Result<std::string>(file.hand_over()) : written.error();
  });
}

void ConfigWriter::on_staged(const Result<void>& staged) {
  if (staged.ok()) {
    staged_.take_over(staging_.take_output());
    return check_.start(staged_.name(), [this](const reactor::ProcessResult& answer) { on_checked(answer); });
  }
  sync_->on_write_failed(loop_.now(), staged.error().message);
  compare();
  flush();
}

bool ConfigWriter::read_changed_files() {
  const bool precedes_load = reread_ == Reread::kRequested || prepared_;
  if (reread_ == Reread::kRequested) {
    reread_ = Reread::kRendering;
    left_out_.clear();
    template_mark_.reset();
    sync_->reset_backoff(loop_.now());
  }
  // Detect a hanging file system, so that its files are not mistaken for missing or invalid.
  const reactor::StallCheck stalls;
  if (const auto mark = reactor::mark_of(haproxy_.config_file); file_mark_ != mark) {
    const auto text = reactor::read_file(haproxy_.config_file, kFileSizeMax);
    if (stalls.has_met_one()) return false;
    file_mark_ = mark;
    sync_->on_file_read(loop_.now(), text);
  }
  if (const auto mark = reactor::mark_of(haproxy_.template_file); template_mark_ != mark) {
    const auto text = reactor::read_file(haproxy_.template_file, kFileSizeMax);
    // If reading the template hangs, keep writing server changes using the last valid template.
    if (stalls.has_met_one()) return static_cast<bool>(sync_->last_good());
    template_mark_ = mark;
    // Retry at every poll, because a fix such as chmod changes neither the file's size nor its modification time.
    if (!text.ok()) template_mark_.reset();
    if (text.ok()) read_default_servers(text.value());
    sync_->on_template_read(loop_.now(), text);
  }
  if (precedes_load && config_.proxy.is_on && do_servers_name_files()) sync_->check_again();
  return true;
}

/// Returns true if the `server` lines depend on other files, so that even an unchanged file may have become invalid.
bool ConfigWriter::do_servers_name_files() const {
  return std::any_of(sync_->file_servers().begin(), sync_->file_servers().end(), [this](const auto& server) {
    const std::string_view options = options_of(server.pool.view());
    return options.find("-file ") != std::string_view::npos || options.find("crt ") != std::string_view::npos;
  });
}

/// Implements haproxy.inherit_default_server by dropping each of shoal's default server options that `default-server`
/// also sets. Otherwise the option on the generated `server` line would override `default-server`.
void ConfigWriter::read_default_servers(const std::string& template_text) {
  reduced_options_.clear();
  if (!haproxy_.inherit_default_server || !config::are_built_in(haproxy_.server_options)) return;
  const haproxy::Configuration config = check_.configuration_with(template_text);
  reduced_options_ = haproxy::reduced_options(config, haproxy::ServerWords(haproxy_.server_options));
}

void ConfigWriter::on_checked(const reactor::ProcessResult& answer) {
  auto result = answer.succeeded() ? ConfigSync::Check::kPassed : ConfigSync::Check::kRefused;
  // A proxy's reload must wait for the program. In HAProxy 3.2, a master that has failed to run it never reloads.
  if (answer.is_missing() && !config_.proxy.is_on) result = ConfigSync::Check::kNoProgram;
  const std::string reason = check_.reason_of(answer, staged_.name(), sync_->rendered());
  if (result == ConfigSync::Check::kRefused && leave_out_refused_servers(answer, reason)) {
    sync_->withdraw(loop_.now());
    staged_.drop();
    if (sync_->begin(loop_.now(), wanted_servers())) return stage();
  } else if (sync_->on_checked(loop_.now(), result, reason)) {
    return replacing_.start_with_output([this]() -> Result<std::string> {
      if (const Result<void> replaced = staged_.take_place(kLastGood); !replaced.ok()) return replaced.error();
      Packer mark;
      mark.put_value(reactor::mark_of(haproxy_.config_file));
      return mark.take();
    });
  }
  staged_.drop();
  compare();
  flush();
}

/// Keeps the server options of one backend, such as a `ca-file` that is missing, from blocking the file for all
/// services of a proxy. Returns true if HAProxy has refused the servers of a backend that loses nothing by their
/// absence.
bool ConfigWriter::leave_out_refused_servers(const reactor::ProcessResult& answer, const std::string& reason) {
  if (!config_.proxy.is_on) return false;
  const std::string& text = sync_->rendered().text;
  const std::string_view line = haproxy::line_named_in(answer.output, staged_.name(), text);
  const std::string backend = haproxy::backend_around(text, line);
  std::string_view words = line;
  if (backend.empty() || take_word(words) != "server" || !take_word(words).starts_with(haproxy_.server_prefix)) {
    return false;
  }
  if (core_ != nullptr && core_->session(0).nobody_since() == kNever) {
    for (const sidecar::Server& server : core_->instance(0).table().rows()) {
      const bool is_ours = server.used && !server.adoption.is_foreign() && server.backend.view() == backend;
      if (is_ours && server.observed().present) return false;
    }
  }
  if (logged_left_out_.insert(backend).second) {
    log_.error("HAProxy refuses the servers of a backend; its configuration file is written without them",
               {{"backend", backend}, {"reason", reason}, {"fix", "correct their server_options, then send SIGHUP"}});
  }
  return left_out_.insert(backend).second;
}

void ConfigWriter::on_replaced(const Result<void>& replaced) {
  staged_.drop();
  if (!replaced.ok()) {
    sync_->on_write_failed(loop_.now(), replaced.error().message);
  } else {
    file_mark_ = Unpacker(replacing_.take_output()).take_value<reactor::FileMark>();
    sync_->on_written(loop_.now());
  }
  compare();
  flush();
}

void ConfigWriter::compare() {
  if (blockers_) blockers_->compare(loop_.now(), [this] { return wanted_servers(); });
}

void ConfigWriter::flush() {
  for (const ConfigSync::Event& event : sync_->take_events()) handle(event);
  if (prepared_ && !sync_->is_writing() && sync_->next_deadline() > loop_.now()) {
    timer_.stop();
    return std::exchange(prepared_, nullptr)();
  }
  if (!sync_->is_writing()) {
    if (reread_ == Reread::kRequested) poll_at_ = loop_.now();
    if (reread_ == Reread::kRendering && !sync_->is_template_due(loop_.now())) finish_reread();
  }
  if (finished_) {
    sync_->hurry(loop_.now());
    if (!is_write_due()) finish_timer_.at(loop_.now());
  }
  timer_.at(std::min(sync_->next_deadline(), poll_at_));
}

/// Returns true if a write is under way or can begin now.
bool ConfigWriter::is_write_due() const {
  return sync_->is_writing() || loop_.now() >= std::max(start_at_, sync_->next_deadline());
}

void ConfigWriter::handle(const ConfigSync::Event& event) {
  using Kind = ConfigSync::Event::Kind;
  status::log_file_event(log_, config_, event, sync_->file_servers().size());
  // A stopping sidecar starts no reload, because it would exit before the reload has finished.
  if (!reload_ || finished_) return;
  if (event.kind == Kind::kWritten || event.kind == Kind::kWrittenFromFallback) {
    reload_->reloader().on_file_written(loop_.now());
  } else if (event.kind == Kind::kTemplateAccepted) {
    reload_->reloader().reset_backoff(loop_.now());
    if (!std::exchange(advised_, true)) advise();
  }
}

std::span<const haproxy::FileServer> ConfigWriter::servers() const {
  return sync_ ? std::span(sync_->file_servers()) : std::span<const haproxy::FileServer>();
}

bool ConfigWriter::may_have_backend(std::string_view backend) const {
  return !sync_ || !sync_->last_good() || sync_->last_good()->has_pool(backend);
}

std::string ConfigWriter::why_without_shares(std::string_view backend) const {
  if (core_ == nullptr) return {};
  const ConfigSync::Faults& faults = sync_->faults();
  const std::string& fault = faults.of_disk.empty() ? faults.of_last_good : faults.of_disk;
  // A traffic share rule that was applied through the runtime socket still counts as pending until the file reflects
  // it, because a reload would briefly restore the old weights. Stop waiting after a write error or a timeout.
  // Otherwise the command that set the rule, which may be rolling back a bad release, would fail although HAProxy
  // already uses the new weights.
  const bool uses_socket = !core_->options().reads_only;
  const bool is_overdue = seen_shares_ == core_->shares().changes() && loop_.now() >= shares_due_at_;
  if (uses_socket && (is_overdue || !fault.empty())) return {};
  if (rendered_shares_ != core_->shares().changes() || sync_->is_writing() || !fault.empty()) {
    return "the latest change is not in " + haproxy_.config_file + " yet" + (fault.empty() ? "" : ": " + fault);
  }
  if (uses_socket || sidecar::are_shares_loaded(*core_, sync_->file_servers(), backend)) return {};
  return "HAProxy has not loaded " + haproxy_.config_file + " yet";
}

std::vector<haproxy::FileServer> ConfigWriter::wanted_servers() {
  std::vector<haproxy::FileServer> servers = known_servers();
  std::erase_if(servers, [this](const haproxy::FileServer& server) { return left_out_.contains(server.pool.view()); });
  return servers;
}

std::vector<haproxy::FileServer> ConfigWriter::known_servers() {
  if (core_ != nullptr) return sidecar::file_servers(loop_.now(), *core_, sync_->file_servers());
  // Before HAProxy's first start, trust a file that shoal wrote, even if it lists no servers. Use the state file only
  // if there is no such file.
  const bool has_file = static_cast<bool>(sync_->last_good());
  std::vector<haproxy::FileServer> servers = has_file ? sync_->file_servers() : last_pool();
  // The file may still list a task whose token has been revoked. Keep only the servers that the state file lists too.
  if (has_file && config_.trust.is_enforced()) sidecar::remove_unsaved_servers(servers, last_pool());
  // The routes that protected a server may have been lost since, so the server waits for the running sidecar.
  std::erase_if(servers, [](const haproxy::FileServer& server) { return server.is_protected; });
  std::erase_if(servers, [this](const auto& server) { return is_proxys_own_listener(config_.proxy, server.address); });
  if (config_.proxy.is_on && !servers.empty()) remove_refusing_servers(servers);
  return servers;
}

std::vector<haproxy::FileServer> ConfigWriter::last_pool() const {
  if (haproxy_.state_file.empty()) return {};
  const std::string& path = haproxy_.state_file;
  const auto bytes = reactor::call_at_start(path, [&path] { return reactor::read_file(path, kFileSizeMax); });
  auto pool = bytes.ok() ? sidecar::last_pool_from_json(bytes.value(), config_.gossip.members_max) : std::nullopt;
  const std::int64_t most = std::chrono::duration_cast<std::chrono::milliseconds>(PoolFile::kAgeMost).count();
  if (!pool || reactor::wall_clock_ms() - pool->written_ms > most) return {};
  if (config_.trust.is_enforced()) {
    const std::set<std::uint64_t> revoked(config_.trust.revoked.begin(), config_.trust.revoked.end());
    std::erase_if(pool->servers, [&revoked](const auto& server) { return revoked.contains(server.token); });
  }
  const auto configured_rule = [this](std::string_view backend) -> std::string_view {
    for (const config::BackendShare& share : haproxy_.backend_shares) {
      if (share.backend == backend) return share.rule;
    }
    return {};
  };
  return sidecar::first_file_servers(*pool, {haproxy_.server_prefix, haproxy_.accept_shares, configured_rule});
}

std::string_view ConfigWriter::options_of(std::string_view pool) const {
  if (const auto* own = config::own_setting(haproxy_, pool, &config::BackendSettings::server_options)) return *own;
  const auto reduced = reduced_options_.find(pool);
  return reduced == reduced_options_.end() ? haproxy_.server_options : reduced->second;
}

/// Warns if the template and HAProxy's other files lack settings that are needed to reload without failing requests.
void ConfigWriter::advise() const {
  const haproxy::Configuration config =
      check_.configuration_with(sync_->last_good()->render({}, [](auto) { return std::string_view(); }).text);
  status::warn_of_lossy_reloads(log_, config, !haproxy_.reload_command.empty());
}

}  // namespace shoal::app
