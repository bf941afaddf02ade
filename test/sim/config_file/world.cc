#include "sim/config_file/world.h"

#include <algorithm>
#include <cstdio>
#include <functional>
#include <map>
#include <optional>
#include <set>
#include <vector>

#include "haproxy/runtime/reloader.h"
#include "sidecar/file/config_sync.h"

namespace shoal::test::config_file {
namespace {

using haproxy::FileServer;
using haproxy::Reloader;
using sidecar::ConfigSync;

constexpr Instant kStart = Instant{} + 1000s;
constexpr Instant kRepairAt = kStart + 300s;
// Reloads must have stopped by this time. The 600 s allow for five reload commands that have no effect, each with its
// timeout and backoff.
constexpr Instant kRestAt = kRepairAt + 600s;
constexpr Duration kRestFor = 120s;
// This covers a `haproxy -c` that hangs for 30 s, followed by the longest backoff.
constexpr Duration kLongestRetry = 110s;
constexpr const char* kPrefix = "shoal-";

bool has(const std::string& text, std::string_view word) { return text.find(word) != std::string::npos; }
std::string version_of(const std::string& text) { return text.substr(0, text.find('\n')); }
std::string_view no_options(std::string_view) { return {}; }
std::uint64_t seconds_of(Instant at) { return static_cast<std::uint64_t>(at.time_since_epoch() / 1s); }

/// Failures tracks the consecutive failures of one operation, to check that its retries back off exponentially.
class Failures {
 public:
  void add(Instant now) {
    count_ = now > earliest_ + 60s ? 1 : count_ + 1;
    earliest_ = now + std::min<Duration>(5s * (1 << std::min(count_ - 1, 4)), 60s) * 3 / 4;
  }
  [[nodiscard]] bool allow(Instant now) const { return now >= earliest_; }

 private:
  int count_ = 0;
  Instant earliest_{};
};

struct Haproxy {
  bool is_master = false;
  bool is_reachable = false;  // True if the sidecar is configured with a way to reload this HAProxy.
  Duration load_time{};
  Reloader::Process process;
  std::string loaded;  // Holds the configuration text that the running process has loaded.
  bool is_running = true;
  bool is_silent = false;
  bool is_loading = false;
  bool is_port_taken = false;  // If true, reloads fail because a port is in use, which `haproxy -c` cannot detect.
  bool is_crowded = false;
  bool is_reported = false;  // True if the sidecar has logged that it cannot reload this HAProxy.
  std::uint64_t pid_at_request = 0;
  Failures failures;

  [[nodiscard]] bool answers() const { return is_running && !is_silent; }
};

class World {
 public:
  World(std::uint64_t seed, Plant plant, bool is_traced) : rng_(seed), plant_(plant), is_traced_(is_traced) {
    settings_.has_command = rng_.one_in(3);
    settings_.is_supervised = rng_.one_in(2);
    check_time_ = rng_.one_in(5) ? 4s : 100ms;
    edit_template("");
    write_file(template_.value());
    haproxies_.resize(1 + rng_.below(3));
    for (Haproxy& h : haproxies_) {
      const bool is_first = &h == haproxies_.data();
      h.is_master = rng_.one_in(2) || (is_first && !settings_.is_supervised);
      h.is_reachable = is_first || (settings_.has_command ? !rng_.one_in(3) : h.is_master);
      h.load_time = rng_.one_in(10) ? 22s : 50ms + rng_.below(2s);
      h.process = {++last_pid_, seconds_of(now_)};
      h.loaded = file_;
      settings_.is_master.push_back(h.is_master);
    }
    // Each run uses a random subset of the fault types, so that each type is also tested in isolation.
    std::vector<void (World::*)()> kinds = {&World::change_servers};
    for (const auto kind : {&World::change_weight, &World::change_template, &World::toggle_acl, &World::disturb_writes,
                            &World::disturb_haproxy, &World::disturb_sidecar}) {
      if (rng_.one_in(2)) kinds.push_back(kind);
    }
    for (std::uint64_t count = 3 + rng_.below(40); count > 0; --count) {
      const auto kind = kinds[rng_.below(kinds.size())];
      after(1s + rng_.below(kRepairAt - kStart - 1s), [this, kind] { (this->*kind)(); });
    }
    after(kRepairAt - kStart, [this] { repair(); });
    start_sidecar();
  }

  std::string run() {
    while (finding_.empty() && now_ < rest_at_ + kRestFor) {
      const Instant of_world = agenda_.empty() ? kNever : agenda_.begin()->first;
      const Instant of_sync = std::min(poll_at_, sync_->next_deadline());
      const Instant next = std::max(now_, std::min({of_world, of_sync, reloader_->next_deadline()}));
      turns_at_once_ = next == now_ ? turns_at_once_ + 1 : 0;
      now_ = next;
      require(turns_at_once_ < 100, "a deadline stays in the past");
      if (now_ >= of_world) {
        agenda_.extract(agenda_.begin()).mapped()();
      } else if (now_ >= of_sync) {
        on_timer();
      }
      end_turn();
      if (is_traced_) trace();
    }
    judge_the_end();
    return finding_;
  }

 private:
  void after(Duration delay, std::function<void()> action) { agenda_.emplace(now_ + delay, std::move(action)); }
  /// Runs `action` after `delay`, unless the sidecar restarts in the meantime.
  void tell_sidecar_after(Duration delay, const std::function<void()>& action) {
    after(delay, [this, action, life = life_] {
      if (life == life_) action();
    });
  }
  void require(bool holds, const char* otherwise) {
    if (!holds && finding_.empty()) finding_ = otherwise + (" at " + std::to_string(to_ms(now_ - kStart)) + " ms");
  }

  /// Prints the simulation's state on one line, if it has changed since the last call.
  void trace() {
    const auto flag = [](bool is_set, const char* name) { return std::string(is_set ? name : ""); };
    const auto brief = [](const std::string& text) {
      return version_of(text) + "/" + std::to_string(servers_in(text).size());
    };
    std::string line = "life " + std::to_string(life_) + " template " +
                       (template_.ok() ? version_of(template_.value()) : "none") +
                       flag(!is_template_valid(), " invalid") + " wanted " + std::to_string(wanted_.size()) + " file " +
                       brief(file_) + flag(sync_->is_writing(), " checking") +
                       flag(is_disk_full_ || is_rename_failing_ || do_checks_hang_, " disturbed") +
                       flag(is_command_running_, " command") + flag(is_command_failing_, " command-fails");
    for (const Haproxy& h : haproxies_) {
      line += " | pid " + std::to_string(h.process.pid) + " " + brief(h.loaded) +
              flag(!h.is_reachable, " unreachable") + flag(!h.answers(), " away") + flag(h.is_loading, " loading") +
              flag(h.is_port_taken, " port-taken") + flag(h.is_reported, " given-up");
    }
    if (std::exchange(traced_, line) != line)
      std::printf("%7d %s\n", static_cast<int>(to_ms(now_ - kStart)), line.c_str());
  }

  // ---- Random events and faults

  void change_servers() {
    const std::string number = std::to_string(rng_.below(6));
    const FileServer server{*haproxy::BackendName::parse("web"), *haproxy::ServerName::parse(kPrefix + number),
                            *Endpoint::parse("10.0.0.1:800" + number),
                            weights_.try_emplace(kPrefix + number, 100).first->second};
    if (std::erase_if(wanted_, [&](const FileServer& s) { return s.name == server.name; }) == 0)
      wanted_.push_back(server);
    servers_changed();
  }

  void change_weight() {
    if (wanted_.empty()) return;
    FileServer& server = wanted_[rng_.below(wanted_.size())];
    weights_[std::string(server.name.view())] = server.weight = static_cast<std::uint16_t>(1 + rng_.below(256));
    if (++weight_changes_ > 5) expect_delay(65s);
    servers_changed();
  }

  void servers_changed() {
    sync_->on_servers_changed(now_);
    after(2100ms + 3 * check_time_, [this, change = ++changes_, at = now_] {
      if (change == changes_ && at >= may_be_late_until_) require(file_has_wanted(), "a change is late in the file");
    });
  }

  void edit_template(const std::string& line) {
    template_ = "# " + std::to_string(++versions_) + "\nbackend web\n" + line + "  # shoal: servers\n";
    is_template_touched_ = true;
  }

  void change_template() {
    is_template_touched_ = true;
    switch (rng_.below(7)) {
      case 0: return edit_template("");
      case 1:
      case 2: return edit_template("  acl -f list\n");
      case 3: return edit_template("  misspelt\n");
      case 4: template_ = std::string("# no marker\n"); return;
      case 5: template_ = Error{0, "no such file"}; return;
      default: return;
    }
  }

  void toggle_acl() {
    has_acl_ = !has_acl_;
    if (has(file_, "acl") || has(checked_, "acl")) expect_delay(kRestAt - now_);
  }

  void disturb_writes() {
    expect_delay(kRestAt - now_);
    switch (rng_.below(4)) {
      case 0: is_disk_full_ = !is_disk_full_; return;
      case 1: is_rename_failing_ = !is_rename_failing_; return;
      case 2: do_checks_hang_ = !do_checks_hang_; return;
      default: write_file(rng_.one_in(2) ? "# another hand\n" : file_); is_file_touched_ = true;
    }
  }

  void disturb_haproxy() {
    const std::size_t index = rng_.below(haproxies_.size());
    Haproxy& h = haproxies_[index];
    switch (rng_.below(6)) {
      case 0:
      case 1: h.is_port_taken = !h.is_port_taken; return;
      case 2: h.is_silent = !h.is_silent; return;
      case 3: h.is_crowded = !h.is_crowded; return;
      case 4: is_command_failing_ = !is_command_failing_; return;
      default: h.is_running = false; after(rng_.below(40s), [this, index] { load(index); });
    }
  }

  void disturb_sidecar() {
    if (rng_.one_in(2)) return start_sidecar();
    is_template_touched_ = true;  // The rest of this function simulates a SIGHUP to the sidecar.
    poll_at_ = now_;
    sync_->reset_backoff(now_);
    reloader_->reset_backoff(now_);
    forget_failures();
  }

  void repair() {
    has_acl_ = true;
    is_disk_full_ = is_rename_failing_ = do_checks_hang_ = is_command_failing_ = false;
    for (std::size_t i = 0; i < haproxies_.size(); ++i) {
      haproxies_[i].is_port_taken = haproxies_[i].is_silent = false;
      for (const Duration delay : {45s, 200s}) {  // Restart a stopped HAProxy, as a service manager would.
        after(delay, [this, i] {
          if (!haproxies_[i].is_running) load(i);
        });
      }
    }
    // Sometimes repair the template. Always repair it if the sidecar cannot fall back on a file that it wrote earlier.
    if (rng_.one_in(3) || (!is_template_valid() && !has(file_, "shoal:"))) edit_template("");
    after(kLongestRetry + 65s + 3 * check_time_, [this] { judge_the_file(); });
  }

  void expect_delay(Duration delay) {
    may_be_late_until_ = std::max(may_be_late_until_, now_ + delay);
    ++changes_;
  }

  void forget_failures() {
    check_failures_.clear();
    disk_failures_ = {};
    for (Haproxy& h : haproxies_) h.failures = {};
  }

  // ---- The disk and the HAProxies

  [[nodiscard]] bool is_valid(const std::string& text) const {
    return has(text, "backend") && !has(text, "misspelt") && (has_acl_ || !has(text, "acl"));
  }
  [[nodiscard]] bool is_template_valid() const { return template_.ok() && is_valid(template_.value()); }

  void write_file(const std::string& text) {
    file_ = text;
    file_time_ = now_;
  }

  [[nodiscard]] static std::vector<FileServer> servers_in(const std::string& text) {
    const auto parsed = haproxy::ConfigTemplate::parse(text, kPrefix);
    return parsed.ok() ? parsed.value().found() : std::vector<FileServer>{};
  }

  [[nodiscard]] bool file_has_wanted() const {
    const std::vector<FileServer> found = servers_in(file_);
    return std::is_permutation(found.begin(), found.end(), wanted_.begin(), wanted_.end());
  }

  /// Starts or reloads an HAProxy. The request is ignored if that HAProxy is already loading.
  void load(std::size_t index) {
    Haproxy& h = haproxies_[index];
    if (std::exchange(h.is_loading, true)) return;
    after(h.load_time, [this, &h, index, text = file_, started = seconds_of(now_), life = life_] {
      h.is_loading = false;
      if (is_valid(text) && !h.is_port_taken) {
        h.process = {++last_pid_, started};
        h.loaded = text;
        h.is_running = true;
        h.failures = {};
      } else if (h.is_master && !settings_.has_command && life == life_ && rng_.one_in(2)) {
        fail_request(index);  // HAProxy 3 reports a failed reload, but 2.6 does not.
      }
    });
  }

  // ---- The code that drives ConfigSync and Reloader, modelled on app/haproxy

  void start_sidecar() {
    ++life_;
    sync_.emplace(ConfigSync::Options{kPrefix, no_options}, rng_.fork());
    reloader_.emplace(settings_, rng_.fork());
    is_template_touched_ = is_file_touched_ = true;
    is_command_running_ = false;
    poll_at_ = now_;
    compare_at_ = now_ + 5s;
    read_template_.clear();
    refused_.clear();
    for (Haproxy& h : haproxies_) h.is_reported = false;
    forget_failures();
    expect_delay(3 * check_time_);
  }

  void on_timer() {
    poll_at_ = now_ + 1s;
    if (!sync_->is_writing()) read_files();
    if (plant_ == Plant::kRefreshResetsBackoff && now_ >= reset_at_) {
      reset_at_ = now_ + 5s;
      sync_->reset_backoff(now_);
    }
    if (now_ >= sync_->next_deadline() && sync_->begin(now_, wanted_servers())) stage();
    if (now_ >= compare_at_ && sync_->is_settled() && plant_ != Plant::kLostReloadNotNoticed) {
      compare_at_ = now_ + 5s;
      reloader_->compare(now_, sync_->file_hash(), seconds_of(file_time_), do_servers_match());
    }
  }

  void read_files() {
    if (std::exchange(is_file_touched_, false)) sync_->on_file_read(now_, file_);
    if (!std::exchange(is_template_touched_, !template_.ok())) return;
    const std::string version = template_.ok() ? version_of(template_.value()) : "none";
    if (std::exchange(read_template_, version) != version) {
      check_failures_.erase(version);
      disk_failures_ = {};
    }
    sync_->on_template_read(now_, template_);
  }

  [[nodiscard]] std::vector<FileServer> wanted_servers() const {
    std::vector<FileServer> servers = wanted_;
    if (plant_ != Plant::kWeightsHeldAfterWrite || now_ >= file_time_ + 60s) return servers;
    for (FileServer& server : servers) {
      for (const FileServer& old : sync_->file_servers())
        server.weight = old.name == server.name ? old.weight : server.weight;
    }
    return servers;
  }

  /// Returns true if every responding HAProxy has the servers that are in the file. This imitates sidecar::Core::shows.
  bool do_servers_match() {
    const auto same = [](const FileServer& a, const FileServer& b) { return a.name == b.name; };
    const std::vector<FileServer>& in_file = sync_->file_servers();
    return std::all_of(haproxies_.begin(), haproxies_.end(), [&](const Haproxy& h) {
      if (!h.answers() || h.loaded == file_) return true;
      const std::vector<FileServer> loaded = servers_in(h.loaded);
      return std::equal(loaded.begin(), loaded.end(), in_file.begin(), in_file.end(), same);
    });
  }

  void stage() {
    require(disk_failures_.allow(now_), "a write is retried before its back-off is over");
    if (is_disk_full_) return fail_write();
    checked_ = sync_->rendered().text;
    const std::string version = version_of(checked_);
    require(check_failures_[version].allow(now_), "a check is retried before its back-off is over");
    if (plant_ == Plant::kRefusalIsFinal && refused_.contains(version)) return finish_check(false);
    const bool passes = !do_checks_hang_ && is_valid(checked_);
    tell_sidecar_after(do_checks_hang_ ? 30s : check_time_, [this, passes] { finish_check(passes); });
  }

  void finish_check(bool passes) {
    const std::string version = version_of(checked_);
    if (!passes) {
      check_failures_[version].add(now_);
      refused_.insert(version);
    }
    if (!sync_->on_checked(now_, passes ? ConfigSync::Check::kPassed : ConfigSync::Check::kRefused, "refused")) return;
    require(passes, "a refused file takes the place of the last good one");
    if (is_rename_failing_) return fail_write();
    if (has(checked_, "acl") && !has_acl_) expect_delay(kRestAt - now_);
    write_file(checked_);
    is_file_touched_ = false;
    check_failures_.erase(version);
    disk_failures_ = {};
    sync_->on_written(now_);
  }

  void fail_write() {
    disk_failures_.add(now_);
    sync_->on_write_failed(now_, "no space");
  }

  void end_turn() {
    for (const ConfigSync::Event& event : sync_->take_events()) handle(event.kind);
    for (std::size_t i = 0; i < haproxies_.size(); ++i) {
      const Haproxy& h = haproxies_[i];
      reloader_->observe(now_, i, h.answers() ? h.process : Reloader::Process{}, h.is_crowded);
    }
    reloader_->on_deadline(now_);
    for (auto effects = reloader_->take_effects(); !effects.empty(); effects = reloader_->take_effects()) {
      for (const Reloader::Effect& effect : effects) carry_out(effect);
    }
  }

  void handle(ConfigSync::Event::Kind kind) {
    using Kind = ConfigSync::Event::Kind;
    if (plant_ == Plant::kFallbackLoggedAsWritten && kind == Kind::kWrittenFromFallback) kind = Kind::kWritten;
    if (kind == Kind::kWritten || kind == Kind::kWrittenFromFallback) {
      const bool is_current = version_of(file_) == read_template_;
      require(is_current == (kind == Kind::kWritten), "the log is wrong about the template in effect");
      reloader_->on_file_written(now_);
      if (plant_ == Plant::kWriteResetsReloadBackoff) reloader_->reset_backoff(now_);
    } else if (kind == Kind::kTemplateAccepted) {
      require(version_of(sync_->last_good()->render({}, no_options).text) == read_template_,
              "the log is wrong about the template in effect");
      reloader_->reset_backoff(now_);
      check_failures_.clear();
      for (Haproxy& h : haproxies_) h.failures = {};
    }
  }

  void carry_out(const Reloader::Effect& effect) {
    using Kind = Reloader::Effect::Kind;
    Haproxy& h = haproxies_[effect.socket];
    switch (effect.kind) {
      case Kind::kRunCommand: return run_command();
      case Kind::kAskMaster:
      case Kind::kSignalMaster: return ask(effect.socket, effect.kind == Kind::kSignalMaster);
      case Kind::kLoaded:
        return require(settings_.has_command || h.process.pid != h.pid_at_request,
                       "the log claims a reload that was none");
      case Kind::kOutOfReach:
        h.is_reported = true;
        return require(settings_.has_command || !h.is_reachable, "a HAProxy is given up that can be reloaded");
      case Kind::kFailed:
      case Kind::kOtherFile: return;
    }
  }

  void ask(std::size_t index, bool is_signal) {
    Haproxy& h = haproxies_[index];
    require(h.is_reachable && is_signal != h.is_master, "a HAProxy is asked in a way that it does not have");
    note_request(h);
    if (!h.is_running || (is_signal && h.is_silent)) return fail_request(index);
    load(plant_ == Plant::kSignalOneWaitForAll ? 0 : index);
  }

  void fail_request(std::size_t index) { reloader_->on_request_failed(now_, index, "failed"); }

  void run_command() {
    require(!std::exchange(is_command_running_, true), "two reload commands run at once");
    require(now_ < rest_at_, "reloads without end");
    // If the reload command does not reach some HAProxy, the sidecar runs it five times before it gives up. After
    // earlier failures to load the same file, these attempts can be minutes apart. So postpone `rest_at_`, the time by
    // which all reloads must have stopped, to allow for the next attempt.
    const Instant next_try = now_ + 10s + 2 * Reloader::kConfirmTimeout + Reloader::kSameFileMaxWait * 5 / 4;
    const bool misses_one = std::ranges::any_of(haproxies_, [](const Haproxy& h) { return !h.is_reachable; });
    if (misses_one && next_try > rest_at_ && ++late_misses_ < 5) rest_at_ = next_try;
    if (haproxies_.size() == 1) note_request(haproxies_[0]);
    for (std::size_t i = 0; i < haproxies_.size() && !is_command_failing_; ++i) {
      if (haproxies_[i].is_reachable && haproxies_[i].is_running) load(i);
    }
    tell_sidecar_after(rng_.one_in(4) ? rng_.below(10s) : 20ms, [this, fails = is_command_failing_] {
      is_command_running_ = false;
      reloader_->on_command_exit(now_, fails ? "status 1" : "");
    });
  }

  // ---- Checks

  /// Checks that a reload request respects the backoff. The request counts as a failure until a new HAProxy process
  /// starts. A request to an unresponsive HAProxy resets the expected backoff instead.
  void note_request(Haproxy& h) {
    require(now_ < rest_at_, "reloads without end");
    require(h.failures.allow(now_), "a reload is retried before its back-off is over");
    h.pid_at_request = h.process.pid;
    if (h.answers()) {
      h.failures.add(now_);
    } else {
      h.failures = {};
    }
  }

  void judge_the_file() {
    require(file_has_wanted(), "the file lacks a change of the servers");
    require(is_valid(file_), "the file is not valid");
    require(!is_template_valid() || version_of(file_) == version_of(template_.value()),
            "a valid template is not in effect");
  }

  void judge_the_end() {
    judge_the_file();
    for (const Haproxy& h : haproxies_) {
      if (h.loaded == file_ || !h.answers() || (h.is_reported && (settings_.has_command || !h.is_reachable))) continue;
      // Tolerate an outdated HAProxy that started in the same second as the write. HAProxy reports its start time in
      // whole seconds, so the sidecar cannot tell which came first.
      require(h.process.start_time_sec == seconds_of(file_time_),
              "a HAProxy lacks the file, and the log does not say so");
    }
  }

  Rng rng_;
  Instant rest_at_ = kRestAt;
  int late_misses_ = 0;
  Plant plant_;
  bool is_traced_;
  std::string traced_;
  Instant now_ = kStart;
  std::multimap<Instant, std::function<void()>> agenda_;
  std::string finding_;
  int turns_at_once_ = 0;

  Reloader::Options settings_;
  std::vector<Haproxy> haproxies_;
  std::vector<FileServer> wanted_;
  std::map<std::string, std::uint16_t> weights_;  // A server that is removed and added again keeps its previous weight.
  Result<std::string> template_ = std::string();
  std::string file_;
  Instant file_time_{};
  Duration check_time_{};
  std::uint64_t last_pid_ = 0;
  int versions_ = 0;
  bool has_acl_ = false;
  bool is_disk_full_ = false;
  bool is_rename_failing_ = false;
  bool do_checks_hang_ = false;
  bool is_command_failing_ = false;

  int life_ = 0;  // Counts how often the sidecar has started.
  std::optional<ConfigSync> sync_;
  std::optional<Reloader> reloader_;
  Instant poll_at_{}, compare_at_{}, reset_at_{};
  bool is_template_touched_ = false;
  bool is_file_touched_ = false;
  bool is_command_running_ = false;
  std::string checked_;

  std::string read_template_;  // Holds the version of the template that the sidecar read last.
  std::set<std::string> refused_;
  std::map<std::string, Failures> check_failures_;  // The key is the template's version.
  Failures disk_failures_;
  Instant may_be_late_until_{};
  int changes_ = 0;
  int weight_changes_ = 0;
};

}  // namespace

std::string run(std::uint64_t seed, Plant plant, bool is_traced) { return World(seed, plant, is_traced).run(); }

}  // namespace shoal::test::config_file
