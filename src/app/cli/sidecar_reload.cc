#include "app/cli/sidecar_reload.h"

#include <algorithm>
#include <csignal>
#include <utility>

#include "admin/reload_report.h"
#include "app/common/supervised_mark.h"
#include "base/json.h"
#include "base/safe_text.h"
#include "base/words.h"
#include "cli/renew/changed_variables.h"
#include "config/settings_file.h"
#include "reactor/fs/file.h"
#include "reactor/process/posted_text.h"
#include "reactor/process/process.h"
#include "reactor/process/process_info.h"
#include "reactor/process/subprocess.h"

namespace shoal::app {
namespace {

// systemd ends a reload command after 90 s by default, and the command must explain itself before that. A reload that
// HAProxy fails takes 20 s to show, and may have to wait for an earlier one.
constexpr Duration kSidecarReloadDefault = 80s;
// A proxy is ready for systemd as soon as HAProxy is up, which is a moment before its sidecar has started.
constexpr Duration kSidecarStartMost = 10s;
constexpr std::size_t kReloadReportBytesMax = std::size_t{4} << 20;

/// Returns the sidecar that `pid` has started, or 0.
pid_t supervised_sidecar_of(pid_t pid) {
  for (const pid_t child : reactor::children_of(pid)) {
    const std::string line = reactor::text_of(child, "cmdline");
    std::string_view rest = line;
    take_until(rest, '\0');  // This is the program's name.
    if (take_until(rest, '\0') == kSupervisedMark) return child;
  }
  return 0;
}

bool have_same_values(const config::Loaded& one, const config::Loaded& other) {
  const auto is_same = [](const config::Given& a, const config::Given& b) {
    return a.setting == b.setting && a.pool == b.pool && a.words == b.words;
  };
  return std::equal(one.values.begin(), one.values.end(), other.values.begin(), other.values.end(), is_same);
}

/// Returns the setting that the variable stands for, or null.
const config::Setting* setting_of_variable(std::string_view name) {
  for (const config::Setting& setting : config::settings()) {
    if (name == config::variable_of(setting) || name == config::short_variable_of(setting)) return &setting;
  }
  return nullptr;
}

class SidecarReload {
 public:
  SidecarReload(Client& client, const StartedShoal& shoal, Variables own)
      : client_(client),
        shoal_(shoal),
        name_("process " + std::to_string(shoal.pid)),
        own_(own),
        running_(environment_of(shoal.pid)),
        loaded_(shoal.load(running_.empty() ? own : running_)) {}

  [[nodiscard]] bool is_sidecar() {
    return shoal_.role || find_report() || supervised_sidecar_of(shoal_.pid) != 0 ||
           loaded_.config.role == config::Role::kSidecar;
  }

  [[nodiscard]] cli::Outcome run(Duration timeout) {
    const Instant deadline = client_.host.now() + timeout;
    // /proc hides a process's descriptors whenever it hides its environment.
    const bool is_hidden =
        running_.empty() && !reactor::read_file("/proc/" + std::to_string(shoal_.pid) + "/environ", 1).ok();
    if (!is_hidden)
      wait(std::min(timeout, kSidecarStartMost), [this] { return find_report() && !report_->is_starting; });

    if (const Result<void> sent = reactor::signal_process(shoal_.pid, SIGHUP); !sent.ok()) {
      faults_.push_back(name_ + " cannot be told to reload: " + sent.error().message + "; run this as its user");
      return outcome();
    }
    client_.host.say_if_interrupted(name_ + " has got SIGHUP, and its log shows the result");
    if (report_) {
      follow(deadline);
    } else {
      for (const config::Problem& error : loaded_.errors) add_refusal(error.text);
      const std::string unknown = name_ + " got SIGHUP, but only its log shows whether all changes are in force: ";
      if (is_hidden) {
        warnings_.push_back(unknown + "/proc hides it from this user; run this as its user");
      } else {
        faults_.push_back(unknown + "its sidecar has not started; correct the error in that log");
      }
    }
    // The variables of a shell or of another unit say nothing about the process's unit.
    const bool is_unit_reload =
        variable_in(own_, "MAINPID") == std::to_string(shoal_.pid) && are_of_same_unit(own_, running_);
    if (is_unit_reload && !running_.empty()) compare_variables();
    return outcome();
  }

 private:
  bool wait(Duration limit, const std::function<bool()>& is_done) {
    const Result<bool> done = client_.poll({limit, 10ms, 100ms}, is_done);
    return done.ok() && done.value();
  }

  bool find_report() {
    if (read_report()) return true;
    report_.reset();
    path_ = reactor::posted_text_path(shoal_.pid, admin::kReloadReportName);
    if (const pid_t child = path_.empty() ? supervised_sidecar_of(shoal_.pid) : 0; child != 0)
      path_ = reactor::posted_text_path(child, admin::kReloadReportName);
    return read_report();
  }

  bool read_report() {
    if (path_.empty()) return false;
    const Result<std::string> text = reactor::read_file(path_, kReloadReportBytesMax);
    admin::ReloadReport report;
    if (!text.ok() || !from_json(text.value(), report)) return false;
    report_ = std::move(report);
    return true;
  }

  void follow(Instant deadline) {
    const std::uint64_t before = report_->count;
    bool is_gone = false;
    const bool has_ended = wait(deadline - client_.host.now(), [&] {
      is_gone = !read_report();
      return is_gone || (report_->count > before && report_->awaits.empty());
    });
    // Until the count has grown, the report is about an earlier reload.
    if (report_->count == before) report_ = admin::ReloadReport{false, before, "the sidecar to handle SIGHUP"};
    if (!report_->refusal.empty()) add_refusal(report_->refusal);
    std::vector<std::string> keys = report_->for_restart;
    if (uses_key_of(loaded_)) std::erase(keys, "gossip.key");
    if (!keys.empty()) faults_.push_back(config::restart_refusal(keys) + "; " + config::restart_fix(to_text(role())));
    for (const std::string& fault : report_->faults) faults_.push_back(cli::without_variable_values(fault, running_));
    if (is_gone) {
      faults_.emplace_back("the result is not known: the sidecar has exited during the reload; see its log");
    } else if (!has_ended) {
      faults_.push_back("the result is not known: timed out while waiting for " + report_->awaits +
                        "; the reload goes on, and `shoal doctor` shows what holds it up");
    }
  }

  void add_refusal(std::string text) {
    // A message quotes a value as TOML, which need not be how the variable spells it.
    for (const config::Given& given : loaded_.values) {
      if (given.origin.kind != config::Origin::Kind::kEnvironment) continue;
      const config::Problem quoted = config::problem_with(given, "");
      if (text.starts_with(quoted.text)) text.replace(0, quoted.text.size(), quoted.place + ": " + quoted.key + ": ");
    }
    faults_.push_back("the settings stay as they are: " + cli::without_variable_values(std::move(text), running_));
  }

  /// `shoal keys` changes the key of a running process, and the operator then writes it down for the next start.
  [[nodiscard]] bool uses_key_of(const config::Loaded& loaded) const {
    const auto& key = loaded.config.gossip.key;
    return !key.empty() && report_ && report_->primary_key == admin::key_fingerprint(key);
  }

  [[nodiscard]] config::Role role() const {
    return shoal_.role.value_or(loaded_.config.role_as_written().value_or(config::Role::kSidecar));
  }

  void compare_variables() {
    std::vector<std::string> names;
    for (const std::string& variable : cli::changed_variables(running_, own_)) {
      const std::string name(variable_name(variable));
      if (const config::Setting* const setting = setting_of_variable(name)) {
        std::vector<std::string> changed = running_;
        reactor::set_variables(changed, Variables(&variable, 1));
        const config::Loaded anew = shoal_.load(changed);
        // The units share a file of variables, which may hold a task's settings too.
        const bool has_no_effect = !concerns_role(*setting, role()) || have_same_values(anew, loaded_);
        if (has_no_effect && anew.errors.size() == loaded_.errors.size()) continue;
        const bool has_new_key = setting->key == "gossip.key" && !anew.config.gossip.key.empty();
        if (has_new_key && !report_) {
          warnings_.push_back("the variable " + name + " has changed, and it is not known whether " + name_ +
                              " uses that key; restart shoal unless `shoal keys` shows it as the primary key");
          continue;
        }
        if (has_new_key && uses_key_of(anew)) continue;
      }
      names.push_back(name);
    }
    if (!names.empty()) {
      faults_.push_back("these changed variables need a restart: " + config::joined_keys(names) + "; " +
                        config::restart_fix(to_text(role())));
    }
    for (const std::string& name : cli::missing_variables(running_, own_)) {
      warnings_.push_back(name_ + " has the variable " + name +
                          ", which the unit does not set; if you have removed it, restart shoal");
    }
  }

  [[nodiscard]] cli::Outcome outcome() const {
    cli::Outcome out;
    out.exit_code = faults_.empty() ? 0 : cli::kExitFailed;
    for (const std::string& warning : warnings_) out.errors.push_back("warning: " + plain_text(warning));
    for (const std::string& fault : faults_) out.errors.push_back(plain_text(fault));
    const bool is_reloaded = faults_.empty() && report_;
    if (client_.format.json) {
      JsonWriter w(out.out);
      w.begin_object();
      w.text("result", is_reloaded ? "reloaded" : faults_.empty() ? "unknown" : "failed");
      w.key("problems");
      w.begin_array();
      for (const std::string& line : out.errors) w.text(line);
      w.end_array();
      w.end_object();
      out.out += '\n';
    } else if (is_reloaded) {
      out.out = report_->has_reloaded_haproxy ? "the settings are in force, and HAProxy has reloaded\n"
                                              : "the settings are in force\n";
    }
    return out;
  }

  Client& client_;
  const StartedShoal& shoal_;
  const std::string name_;
  const Variables own_;
  const std::vector<std::string> running_;  // This is the process's environment, or empty if /proc hides it.
  const config::Loaded loaded_;             // These are the settings that the process will find in its file.
  std::string path_;
  std::optional<admin::ReloadReport> report_;
  std::vector<std::string> faults_;
  std::vector<std::string> warnings_;
};

}  // namespace

std::vector<std::string> environment_of(pid_t pid) {
  const std::string text = reactor::text_of(pid, "environ");
  std::vector<std::string> out;
  for (std::string_view rest = text; !rest.empty();) out.emplace_back(take_until(rest, '\0'));
  return out;
}

std::optional<cli::Outcome> reload_sidecar(Client& client, const StartedShoal& shoal, Variables own, Duration timeout) {
  if (shoal.role == config::Role::kTask) return std::nullopt;
  SidecarReload reload(client, shoal, own);
  if (!reload.is_sidecar()) return std::nullopt;
  return reload.run(timeout > Duration{} ? timeout : kSidecarReloadDefault);
}

}  // namespace shoal::app
