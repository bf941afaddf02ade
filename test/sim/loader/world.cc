#include "sim/loader/world.h"

#include <algorithm>
#include <array>
#include <functional>
#include <iostream>
#include <map>
#include <memory>
#include <optional>
#include <utility>
#include <vector>

#include "base/check.h"
#include "proxy/loader/loader.h"

namespace shoal::test::loader {
namespace {

using proxy::Lines;
using proxy::Loader;

// Lines with these words fail `haproxy -c` always or while the host lacks something, or fail only in HAProxy.
constexpr std::string_view kTypo = "typo";
constexpr std::string_view kNeedsFile = "needs-file";
constexpr std::string_view kNeedsName = "server one name.test:80";
constexpr std::string_view kFatal = "fatal";
constexpr Duration kSettleTime = 12min;

bool has(std::string_view text, std::string_view word) { return text.find(word) != std::string_view::npos; }
std::string place_of(const std::string& backend) { return "backend." + backend; }

std::string lines_at(const Lines& lines, const std::string& place) {
  const auto found = lines.find(place);
  return found == lines.end() ? "" : found->second;
}

/// Leaves out what keep_addresses() adds.
std::string own_lines(const Lines& lines, const std::string& backend) {
  const std::string text = lines_at(lines, place_of(backend));
  return text.substr(0, text.find(" init-addr"));
}

struct File {
  proxy::Configuration configuration;
  Lines lines;

  [[nodiscard]] bool is_open(const std::string& backend) const {
    return configuration.backends.contains(backend) && !has(own_lines(lines, backend), proxy::kClosedComment);
  }
};

struct Haproxy {
  std::uint64_t pid = 0;
  File file;
  bool is_socket_dead = false;
};

class World {
 public:
  World(std::uint64_t seed, Plant plant, bool traces) : rng_(seed), plant_(plant), traces_(traces) {}

  std::string run() {
    history_.push_back(wanted_);
    boot();
    for (std::uint64_t faults = rng_.below(40); faults > 0; --faults) {
      disturb();
      advance(one_in(2) ? some_time(200ms) : some_time(30s));
    }
    lacks_file_ = lacks_name_ = is_disk_broken_ = false;
    are_steps_failing_ = false;
    trace("the faults end");
    check_rest();
    if (finding_.empty()) check_isolation();
    return finding_;
  }

 private:
  bool one_in(std::uint64_t count) { return rng_.below(count) == 0; }
  Duration some_time(Duration most) { return 1ms * (1 + rng_.below(static_cast<std::uint64_t>(most / 1ms))); }
  void after(Duration wait, std::function<void()> action) { agenda_.emplace(now_ + wait, std::move(action)); }
  /// The action is lost if shoal is killed meanwhile.
  void in_shoal_after(Duration wait, std::function<void()> action) {
    after(wait, [this, life = life_, action = std::move(action)] {
      if (life == life_) action();
    });
  }
  void trace(const std::string& text) const {
    if (traces_) std::cout << (now_ - Instant()) / 1ms << " " << text << "\n";
  }
  void require(bool holds, const std::string& finding) {
    if (!holds && finding_.empty()) finding_ = finding;
    if (!holds) trace(finding);
  }

  void advance(Duration length) {
    for (const Instant end = now_ + length; now_ < end;) {
      poll();
      now_ = std::min({end, loader_->next_deadline(), agenda_.begin()->first});
      if (agenda_.begin()->first <= now_) agenda_.extract(agenda_.begin()).mapped()();
    }
  }

  // ---- the user and the faults

  void disturb() {
    switch (rng_.below(14)) {
      case 0:
      case 1:
      case 2: return edit_lines();
      case 3: return add_service(one_in(2));
      case 4: return loader_->set_base(base_ = std::to_string(++serial_));
      case 5: return one_in(2) ? loader_->review() : loader_->request_reload();
      case 6: return flip(one_in(2) ? lacks_file_ : lacks_name_);
      case 7: return flip(one_in(2) ? is_disk_broken_ : are_steps_failing_);
      case 8: return delete_file();
      case 9: stalled_until_ = now_ + some_time(30s); return loader_->request_reload();
      case 10: return crash();
      case 11: return boot();
      default: return start_sidecar();
    }
  }

  void flip(bool& fault) {
    fault = !fault;
    trace("file " + std::to_string(lacks_file_) + ", name " + std::to_string(lacks_name_) + ", disk " +
          std::to_string(is_disk_broken_) + ", steps " + std::to_string(are_steps_failing_));
  }

  std::string valid_lines() { return "rule " + std::to_string(++serial_); }

  std::string any_lines() {
    constexpr std::array kWords = {kTypo, kNeedsFile, kNeedsName, kFatal};
    return one_in(2) ? valid_lines() : valid_lines().append("\n").append(kWords.at(rng_.below(kWords.size())));
  }

  std::string any_service() { return *std::next(routed_.begin(), static_cast<int>(rng_.below(routed_.size()))); }

  void edit_lines() {
    for (std::uint64_t edits = 1 + rng_.below(2); edits > 0; --edits) {
      wanted_[one_in(4) ? "frontend" : place_of(any_service())] = any_lines();
    }
    hang_up();
  }

  void add_service(bool is_guarded) {
    const std::string name = "service" + std::to_string(++serial_);
    if (is_guarded) {
      guarded_.insert(name);
      wanted_[place_of(name)] = any_lines();
      hang_up();
    }
    routed_.insert(name);
    loader_->set_routed(routed_);
  }

  void hang_up() {
    history_.push_back(wanted_);
    trace("SIGHUP with " + proxy::to_json(wanted_));
    loader_->on_hangup(wanted_);
  }

  void delete_file() {
    trace("a file is deleted");
    switch (rng_.below(4)) {
      case 0: return file_.reset();
      case 1: lacks_script_ = true; return;
      case 2: saved_.served.clear(); return;
      default:
        if (haproxy_) haproxy_->is_socket_dead = true;
    }
  }

  // ---- HAProxy and the parent process

  [[nodiscard]] proxy::Verdict check(const Lines& lines) const {
    for (const auto& [place, text] : lines) {
      const bool lacks_address = lacks_name_ && has(text, kNeedsName) && !has(text, "init-addr");
      if (!has(text, kTypo) && !lacks_address && !(lacks_file_ && has(text, kNeedsFile))) continue;
      const bool is_blamed = place.starts_with(proxy::kOneBackend) && plant_ != Plant::kNoBackendIsBlamed;
      return {place + " is refused", is_blamed ? place.substr(proxy::kOneBackend.size()) : ""};
    }
    return {};
  }

  [[nodiscard]] bool can_load() const {
    return file_ && !lacks_script_ && check(file_->lines).fault.empty() && !has(proxy::to_json(file_->lines), kFatal);
  }

  void load(bool is_socket_dead) {
    haproxy_ = {++serial_, file_.value(), is_socket_dead};
    const File& file = haproxy_->file;
    trace("HAProxy " + std::to_string(serial_) + " has " + proxy::to_json(file.lines));
    for (const std::string& backend : file.configuration.backends) {
      if (!file.is_open(backend)) continue;
      const std::string own = own_lines(file.lines, backend);
      const auto is_its_set = [&](const Lines& set) {
        return own_lines(set, backend) == own && lines_at(set, "frontend") == lines_at(file.lines, "frontend");
      };
      require(!guarded_.contains(backend) || !own.empty(), "law 2: " + backend + " is open without its lines");
      require(std::any_of(history_.begin(), history_.end(), is_its_set), "law 2: " + backend + " has mixed lines");
    }
  }

  void crash() {
    trace("HAProxy exits");
    if (std::exchange(haproxy_, std::nullopt)) restart_after(50ms);
  }

  void restart_after(Duration wait) {
    after(wait, [this, wait, boots = boots_] {
      if (boots != boots_) return;
      can_load() ? load(false) : restart_after(std::clamp<Duration>(2 * wait, 1s, 30s));
    });
  }

  /// Models FirstStart, except that a parent whose HAProxy cannot start stays, where systemd would start it again.
  void boot() {
    trace("boot");
    ++boots_;
    haproxy_.reset();
    proxy::LinesRecord record = saved_;
    record.failed.reset();
    for (int attempt = 0; attempt < 2 && !haproxy_; ++attempt) {
      const auto judge = [this](const Lines& lines) { return check(lines); };
      const proxy::LinesChoice choice = proxy::choose_lines({wanted_, record, routed_}, judge).value();
      if (choice.lines && !is_disk_broken_)
        write({proxy::Configuration::of(choice, routed_, base_), choice.for_template});
      if (can_load()) load(false);
      if (haproxy_ && choice.lines) haproxy_->file.configuration.record_if_it_has(*choice.lines, record);
      if (!haproxy_ && choice.lines && choice.lines != record.good)
        record.failed = {proxy::lines_mark(*choice.lines), "it exits"};
    }
    if (!is_disk_broken_) saved_ = record;
    if (!haproxy_) restart_after(1s);
    start_sidecar();
  }

  void reload(bool was_steerable) {
    if (!haproxy_) return;
    if (now_ >= stalled_until_ && can_load()) {
      const Haproxy old = *haproxy_;
      load(old.is_socket_dead &&
           old.file.configuration.mark.has_double_slash == file_.value().configuration.mark.has_double_slash);
      for (const std::string& backend : routed_) {
        const bool is_lost = old.file.is_open(backend) && !haproxy_->file.is_open(backend);
        require(!is_lost || !was_steerable, "law 2: a reload has closed " + backend);
      }
      return;
    }
    trace("the reload fails");
    if (now_ < stalled_until_) {
      haproxy_->is_socket_dead = true;
    } else if (one_in(3)) {
      return crash();
    }
    // The master may not report the failure.
    if (loader_->step() == Loader::Step::kReload && !one_in(3))
      loader_->on_failed(now_, {Loader::Stage::kReload, "no"});
  }

  // ---- the sidecar's driver

  void write(File file) {
    file_ = std::move(file);
    lacks_script_ = false;
  }

  void start_sidecar() {
    trace("the sidecar starts");
    ++life_;
    asked_pid_ = 0;
    loader_ = std::make_unique<Loader>(wanted_, saved_, file_ ? file_->configuration : proxy::Configuration(),
                                       Rng(rng_.below(1000)));
    loader_->set_routed(routed_);
    loader_->set_base(base_);
    look();
  }

  void look() {
    const bool is_dead = haproxy_ && haproxy_->is_socket_dead && plant_ != Plant::kDeadSocketUnnoticed;
    if (is_dead && loader_->step() != Loader::Step::kReload) loader_->on_sockets_lost();
    in_shoal_after(5s, [this] { look(); });
  }

  void poll() {
    const std::uint64_t pid = haproxy_ && !haproxy_->is_socket_dead && now_ >= stalled_until_ ? haproxy_->pid : 0;
    loader_->observe(now_, {pid, !haproxy_});
    if (pid != 0 && std::exchange(asked_pid_, pid) != pid) {
      in_shoal_after(2ms, [this, pid] { report_process(pid); });
    }
    for (int steps = 0; now_ >= loader_->next_deadline(); ++steps) {
      SHOAL_ASSERT(steps < 20);
      carry_out(loader_->next_step(now_));
    }
    static_cast<void>(loader_->take_events());
  }

  void report_process(std::uint64_t pid) {
    if (!haproxy_ || haproxy_->pid != pid) return;
    proxy::Configuration loaded = haproxy_->file.configuration;
    if (plant_ == Plant::kMarkUnreported) loaded.mark.base.clear();
    if (plant_ == Plant::kEveryBackendHasServed) loaded.backends.insert("service" + std::to_string(serial_ + 1));
    loader_->on_process(now_, {pid, loaded});
  }

  void carry_out(Loader::Step step) {
    if (step == Loader::Step::kNone) return;
    trace("step " + std::to_string(static_cast<int>(step)));
    const bool fails = are_steps_failing_ && one_in(2);
    const Duration time = one_in(20) ? some_time(8s) : some_time(100ms);
    if (step == Loader::Step::kCheck) {
      const proxy::Verdict verdict = check(loader_->lines_to_check());
      in_shoal_after(time, [=, this] { loader_->on_checked(fails ? proxy::Verdict{"timed out", "", true} : verdict); });
    } else if (step == Loader::Step::kSave) {
      if (!fails && !is_disk_broken_) saved_ = loader_->record();
      in_shoal_after(time, [this, has_failed = fails || is_disk_broken_] {
        loader_->on_saved(now_, has_failed ? "the disk is full" : "");
      });
    } else if (step == Loader::Step::kWrite) {
      begin_write(time, fails);
    } else {
      begin_reload(time, fails);
    }
  }

  void begin_write(Duration time, bool fails) {
    was_steerable_ = haproxy_ && !haproxy_->is_socket_dead;
    in_shoal_after(time, [this, fails, file = File{loader_->writing(), loader_->lines_to_write()}] {
      if (fails || is_disk_broken_) return loader_->on_failed(now_, {Loader::Stage::kDisk, "the disk is full"});
      if (!check(file.lines).fault.empty()) return loader_->on_failed(now_, {Loader::Stage::kRefusedFile, "refused"});
      write(file);
      in_shoal_after(some_time(20ms), [this] { loader_->on_written(now_); });
    });
  }

  void begin_reload(Duration time, bool fails) {
    ++reloads_;
    if (fails && one_in(2)) return loader_->on_failed(now_, {Loader::Stage::kBeforeReload, "a port is taken"});
    if (fails) return;  // The master misses the signal.
    after(time, [this, was_steerable = was_steerable_, pid = haproxy_ ? haproxy_->pid : 0] {
      if (haproxy_ && haproxy_->pid == pid) reload(was_steerable);
    });
  }

  // ---- the laws

  /// Returns what HAProxy has once the proxy has had time to settle, or nullopt after a finding.
  std::optional<File> settle(const std::string& law) {
    advance(kSettleTime);
    const int reloads = reloads_;
    advance(kSettleTime / 2);
    require(haproxy_ && !haproxy_->is_socket_dead, law + ": HAProxy does not answer");
    require(reloads == reloads_, law + ": the reloads do not stop");
    if (!haproxy_ || !finding_.empty()) return std::nullopt;
    // Only the user can help if HAProxy serves with lines that could not be saved, and the next ones are refused.
    if (!loader_->choice().lines &&
        proxy::lines_mark(saved_.good.value_or(Lines())) != haproxy_->file.configuration.mark.lines)
      return std::nullopt;
    const proxy::Configuration& loaded = haproxy_->file.configuration;
    require(loaded.covers({loaded.mark, routed_}) && loaded.mark.base == base_, law + ": HAProxy is outdated");
    return haproxy_->file;
  }

  void check_rest() {
    const std::optional<File> loaded = settle("law 1");
    if (!loaded) return;
    // Lines that have been refused for a missing file or name, or have failed in HAProxy, wait for a SIGHUP.
    const bool is_refused = !loader_->choice().fault.empty();
    require(is_refused || loaded->lines == wanted_, "law 1: the wanted lines are neither loaded nor refused");
    for (const auto& [place, text] : saved_.good.value_or(Lines())) {
      require(lines_at(loaded->lines, place) == text, "law 1: the loaded lines are not saved as good");
    }
    require(!file_ || file_->lines == loaded->lines, "law 1: haproxy.cfg has other lines than HAProxy");
  }

  void check_isolation() {
    for (auto& [place, text] : wanted_) text = valid_lines();
    wanted_[place_of("one")] = kNeedsName;
    hang_up();
    const std::optional<File> before = settle("law 1");
    require(before && before->lines == wanted_, "law 1: corrected lines are not loaded");
    if (!before) return;
    lacks_name_ = true;
    wanted_[place_of("two")] = kTypo;
    wanted_[place_of("three")] = valid_lines();
    wanted_[place_of("new")] = valid_lines();
    hang_up();
    routed_.insert("new");
    loader_->set_routed(routed_);
    const std::optional<File> loaded = settle("law 3");
    if (!loaded) return;
    for (const std::string backend : {"one", "two"}) {
      require(own_lines(loaded->lines, backend) == own_lines(before->lines, backend), "law 2: " + backend + " changes");
    }
    for (const std::string backend : {"three", "new"}) {
      require(own_lines(loaded->lines, backend) == own_lines(wanted_, backend), "law 3: " + backend + " is held back");
    }
  }

  Rng rng_;
  const Plant plant_;
  const bool traces_;
  Instant now_ = Instant() + 1h;
  std::multimap<Instant, std::function<void()>> agenda_;
  std::string finding_;
  std::uint64_t serial_ = 0;

  Lines wanted_;
  std::vector<Lines> history_;
  proxy::Backends routed_ = {"one", "two", "three"};
  proxy::Backends guarded_;  // These services have had lines from their first moment.
  std::string base_ = "0";

  bool lacks_file_ = false;
  bool lacks_name_ = false;
  bool lacks_script_ = false;
  bool is_disk_broken_ = false;
  bool are_steps_failing_ = false;
  Instant stalled_until_{};

  std::optional<File> file_;
  proxy::LinesRecord saved_{Lines(), routed_};
  std::optional<Haproxy> haproxy_;
  int boots_ = 0;
  int reloads_ = 0;

  std::unique_ptr<Loader> loader_;
  int life_ = 0;
  std::uint64_t asked_pid_ = 0;
  bool was_steerable_ = false;  // HAProxy ran and had its socket when the latest write began.
};

}  // namespace

std::string run(std::uint64_t seed, Plant plant, bool traces) { return World(seed, plant, traces).run(); }

}  // namespace shoal::test::loader
