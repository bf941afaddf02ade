#include "app/task/worker_releases.h"

#include <algorithm>
#include <set>
#include <utility>

#include "reactor/fs/directory.h"
#include "reactor/process/process.h"
#include "reactor/system.h"

namespace shoal::app {
namespace {

// Tools that deploy by a link keep about five releases, and only those can come back.
constexpr std::size_t kMovedLinksKept = 32;

}  // namespace

WorkerReleases::WorkerReleases(const config::Config& config, Log& log, TaskRecord& record)
    : config_(config),
      log_(log),
      record_(record),
      reader_{&reactor::link_target, [](const std::string& path) { return reactor::owner_of(path).has_value(); }},
      first_directory_(reactor::real_path(".")),
      shell_directory_(reactor::environment_variable("PWD").value_or("")) {
  // A parent that is no shell may have changed the directory and left $PWD as it was.
  if (!shell_directory_.starts_with('/') || !reactor::is_same_file(shell_directory_, ".")) shell_directory_.clear();
}

WorkerReleases::Release WorkerReleases::present(const task::LinkReader& reader) const {
  Release out;
  out.settings = config_.worker;
  const std::string& dir = config_.worker.dir;
  out.inherits_directory = !dir.starts_with('/');
  std::string own = out.inherits_directory ? reactor::real_path(".") : "";
  if (own == ".") own = first_directory_;  // The directory has been removed.
  const std::string below = dir.empty() || dir == "." ? "" : "/" + dir;
  const std::string path = out.inherits_directory ? own + below : dir;
  if (out.inherits_directory && !shell_directory_.empty() && !reactor::is_same_file(shell_directory_, ".") &&
      reader_.exists(shell_directory_ + below)) {
    out.warning = admin::stale_directory_warning(shell_directory_ + below, reader_.resolve(shell_directory_ + below));
  }
  out.links.add_path(path, reader);
  out.directory = reader.resolve(path);
  // A directory that cannot be entered stays as it is written, for the error message of the start.
  if (!dir.empty() && path.starts_with('/') && reactor::resolve_directory(out.directory).ok()) {
    out.settings.dir = out.directory;
  }
  for (const std::string& word : config_.worker.command) out.links.add_word(word, out.directory, reader);
  for (const std::string& variable : config_.worker.env) out.links.add_word(variable, {}, reader);
  return out;
}

config::Worker WorkerReleases::pinned(const Release& release) const {
  config::Worker out = release.settings;
  release.links.pin(out.command, reader_);
  release.links.pin(out.env, reader_);
  return out;
}

config::Worker WorkerReleases::choose_first() {
  take_as_good(present(task::avoiding(moved_, reader_)));
  warn_of_links();
  return good();
}

config::Worker WorkerReleases::try_present() {
  tried_ = present(reader_);
  if (tried_.warning) log_.warn("the task's directory is out of date", {{"reason", *tried_.warning}});
  return tried_.settings;
}

config::Worker WorkerReleases::restart_present(std::uint32_t generation) {
  restarted_ = present(task::avoiding(moved_, reader_));
  restarted_generation_ = generation;
  return pinned(restarted_);
}

void WorkerReleases::on_worker_ready(std::uint32_t generation) {
  if (generation != restarted_generation_) return;
  const auto is_rejected = [this](const task::MovedLink& moved) {
    const task::ReleaseLink* const used = restarted_.links.find(moved.good.path);
    return used != nullptr && used->resolved == moved.rejected;
  };
  if (std::any_of(moved_.begin(), moved_.end(), is_rejected)) {
    rejected_generation_ = generation;
  } else {
    take_as_good(std::exchange(restarted_, {}));
  }
  restarted_generation_ = 0;
}

void WorkerReleases::take_as_good(Release release) {
  good_ = std::move(release);
  std::erase_if(moved_, [this](const task::MovedLink& moved) {
    const task::ReleaseLink* const used = good_.links.find(moved.good.path);
    return moved.rejected.empty() || used == nullptr || used->resolved == moved.rejected;
  });
  for (task::MovedLink& moved : moved_) moved.good = *good_.links.find(moved.good.path);
  record_.set_rejected_links(moved_);
}

void WorkerReleases::on_passed() { take_as_good(tried_); }

void WorkerReleases::on_rejected(std::uint32_t generation, bool has_other_settings) {
  rejected_generation_ = generation;
  has_rejected_settings_ = has_other_settings;
  has_rejected_link_ = false;
  for (const task::ReleaseLink& link : good_.links.all()) {
    if (good_.links.find(link.path) != &link) continue;  // This is another spelling of the same link.
    // The rejected settings may not lead through this link, but a restart with the good ones does.
    const task::ReleaseLink* const tried = tried_.links.find(link.path);
    const std::string target = tried != nullptr ? tried->target : reader_.target(link.path);
    const std::string resolved = tried != nullptr ? tried->resolved : reader_.resolve(link.path);
    const bool has_moved = !target.empty() && target != link.target && resolved != link.resolved;
    if (!has_moved || !reader_.exists(link.resolved)) continue;
    std::erase_if(moved_, [&](const auto& one) { return one.good.path == link.path && one.rejected == resolved; });
    if (moved_.size() >= kMovedLinksKept) moved_.erase(moved_.begin());
    moved_.push_back({link, resolved});
    has_rejected_link_ = true;
  }
  record_.set_rejected_links(moved_);
  warn_of_links();
}

void WorkerReleases::warn_of_links() {
  std::optional<std::string> text;
  std::optional<std::string> fix;
  describe_links(text, fix);
  if (text) log_.warn("a link still points at the rejected release", {{"reason", *text}, {"fix", *fix}});
}

void WorkerReleases::on_refused() {
  for (const task::ReleaseLink& link : good_.links.all()) {
    const auto is_noted = [&link](const task::MovedLink& moved) { return moved.good.path == link.path; };
    if (good_.links.find(link.path) != &link || std::any_of(moved_.begin(), moved_.end(), is_noted)) continue;
    const std::string target = reader_.target(link.path);
    if (!target.empty() && target != link.target && reader_.exists(link.resolved)) moved_.push_back({link, {}});
  }
}

bool WorkerReleases::avoids_a_link() const {
  return std::any_of(moved_.begin(), moved_.end(),
                     [this](const auto& moved) { return moved.must_be_avoided(reader_); });
}

void WorkerReleases::describe_links(std::optional<std::string>& text, std::optional<std::string>& fix) const {
  std::string links;
  std::string commands;
  std::set<std::string> described;
  for (const task::MovedLink& moved : moved_) {
    const std::string now = reader_.resolve(moved.good.path);
    if (now == moved.good.resolved || !described.insert(moved.good.path).second) continue;
    const bool is_rejected =
        std::any_of(moved_.begin(), moved_.end(), [&now](const auto& one) { return one.rejected == now; });
    links.append(links.empty() ? "" : " and ").append(moved.good.path);
    links.append(is_rejected ? " points at the rejected release " : " points at the untried release ");
    links.append(now);
    commands.append(commands.empty() ? "" : " && ").append(moved.good.restoring_command());
  }
  if (links.empty()) return;
  const bool is_avoided = avoids_a_link();
  // With worker.before, a crashed worker is restarted from the good release (before_gate.h).
  const bool survives_crash =
      (is_avoided || !config_.worker.before.empty()) && config_.worker.restart != config::Restart::kNever;
  text = links + (is_avoided && record_.is_saved() ? ", which the task starts only for another renewal or reload"
                  : survives_crash                 ? ", so the next restart of the task or reboot starts it"
                                                   : ", so the next crash or reboot starts it");
  fix = commands;
}

void WorkerReleases::describe(admin::RenewReport& report) const {
  report.directory = tried_.directory;
  if (tried_.inherits_directory) report.inherits_directory = true;
  report.warning = tried_.warning;
  describe_links(report.moved_link, report.link_fix);
}

void WorkerReleases::describe(const std::string& failure, admin::TaskStatus& status) const {
  if (failure.empty() && !avoids_a_link()) return;
  describe_links(status.moved_link, status.link_fix);
  const bool serves_rejected = std::any_of(status.workers.begin(), status.workers.end(), [this](const auto& worker) {
    return worker.generation == rejected_generation_ && worker.state == "serving";
  });
  if (!has_rejected_link_ || status.moved_link || has_rejected_settings_ || serves_rejected) {
    status.failed_renewal = failure.empty() ? "its release was rejected before the task restarted" : failure;
  }
}

}  // namespace shoal::app
