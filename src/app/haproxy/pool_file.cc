#include "app/haproxy/pool_file.h"

#include <cerrno>
#include <utility>

#include "base/saved_text.h"
#include "reactor/fs/file.h"
#include "reactor/fs/stall_guard.h"
#include "reactor/system.h"

namespace shoal::app {
namespace {

constexpr mode_t kFileMode = 0644;
constexpr std::size_t kPoolFileMost = std::size_t{16} << 20;  // 10,000 servers with the longest names are 4 MB.

std::uint64_t changes_of(const sidecar::Core& core) { return core.registry().changes() + core.shares().changes(); }

}  // namespace

PoolFile::PoolFile(reactor::Loop& loop, Log& log)
    : loop_(loop),
      log_(log),
      timer_(loop, [this] { pump(); }),
      writing_(loop, [this](const Result<void>& written) { on_written(written); }) {}

sidecar::LastPool PoolFile::open(const std::string& path, std::size_t servers_max) {
  path_ = path;
  if (path_.empty()) return {};
  writing_.set_path(path_);
  const auto read = reactor::call_at_start(path_, [this] { return reactor::read_file(path_, kPoolFileMost); });
  if (!read.ok()) {
    if (read.error().code != ENOENT) {
      log_.warn("the last pool cannot be read; the sidecar serves once gossip has found the tasks",
                {{"reason", "state file: " + read.error().message}});
    }
    return {};
  }
  if (const Result<std::string_view> text = text_from_file(read.value()); !text.ok()) {
    // The file may hold the only copy of the share rules, so it is kept.
    const std::string copy = path_ + ".damaged";
    const bool is_kept = reactor::replace_file(copy, read.value(), kFileMode).ok();
    log_.warn("the last pool cannot be read; the sidecar serves once gossip has found the tasks",
              {{"reason", path_ + " " + text.error().message}, {"copy", is_kept ? copy : "none"}});
    return {};
  }
  auto pool = sidecar::last_pool_from_json(read.value(), servers_max);
  if (!pool) {
    log_.warn("the last pool's file makes no sense and is not used; it will be written anew",
              {{"file", path_}, {"reason", "malformed state file"}});
    return {};
  }
  const std::int64_t age_ms = reactor::wall_clock_ms() - pool->written_ms;
  if (age_ms < 0 || age_ms > std::chrono::duration_cast<std::chrono::milliseconds>(kAgeMost).count()) {
    log_.info("the last pool is too old, or of the future, and is not used",
              {{"file", path_},
               {"age_ms", age_ms},
               {"reason", "stale state file ignored"},
               {"rules_kept", pool->rules.size()}});
    // Addresses change hands, but a rule is the operator's intent and does not expire.
    return {.servers = {}, .rules = std::move(pool->rules), .tags = {}};
  }
  log_.info("the last pool is wanted until gossip has found its tasks",
            {{"file", path_},
             {"servers", pool->servers.size()},
             {"age_ms", age_ms},
             {"reason", "servers restored from the state file"}});
  return std::move(*pool);
}

void PoolFile::follow(const sidecar::Core& core) {
  if (path_.empty()) return;
  core_ = &core;
  refresh_at_ = loop_.now() + kRefreshEvery;
  timer_.at(loop_.now() + kWriteEvery);
}

void PoolFile::listen(std::function<void()> on_begun, reactor::BackgroundJob::Done on_ended) {
  on_begun_ = std::move(on_begun);
  on_ended_ = std::move(on_ended);
}

void PoolFile::write_soon(Duration delay) {
  if (core_ == nullptr || (std::exchange(is_urgent_, true) && urgent_delay_ <= delay)) return;
  urgent_delay_ = delay;
  timer_.at(loop_.now() + delay);
}

void PoolFile::close() {
  writing_.finish();
  if (core_ != nullptr) writing_.start([this] { return write(); });
  writing_.finish();
  timer_.stop();
  core_ = nullptr;
}

void PoolFile::find_trouble(std::vector<admin::Finding>& out) const {
  if (error_.empty()) return;
  out.push_back({"haproxy.state_file", "it cannot be written: " + error_,
                 "after a restart, the servers are missing at first, and an earlier share rule may return",
                 "make room on the disk, or make the file's directory writable for shoal's user"});
}

void PoolFile::pump() {
  if (writing_.is_running()) return;
  if (!std::exchange(is_urgent_, false) && changes_of(*core_) == written_changes_ && loop_.now() < refresh_at_) {
    return timer_.at(loop_.now() + kWriteEvery);
  }
  written_changes_ = changes_of(*core_);
  refresh_at_ = loop_.now() + kRefreshEvery;
  if (on_begun_) on_begun_();
  writing_.start([this] { return write(); });
}

Result<void> PoolFile::write() const {
  sidecar::LastPool pool;
  pool.written_ms = reactor::wall_clock_ms();
  core_->each_wanted([&pool](const sidecar::LastServer& server) { pool.servers.push_back(server); });
  pool.tenures = core_->registry().endpoints().tenures().saved(loop_.now());
  if (completer_) completer_(pool);
  return reactor::replace_file(path_, sidecar::to_json(pool), kFileMode);
}

void PoolFile::on_written(const Result<void>& written) {
  timer_.at(loop_.now() + (is_urgent_ ? urgent_delay_ : kWriteEvery));
  if (on_ended_) on_ended_(written);
  if (written.ok()) return error_.clear();
  refresh_at_ = loop_.now() + kRetryAfter;
  if (!std::exchange(error_, written.error().message).empty()) return;
  log_.warn(
      "the last pool cannot be written; after a restart the sidecar serves once gossip has found the tasks",
      {{"reason", "state file: " + written.error().message}, {"fix", "set haproxy.state_file to a writable path"}});
}

}  // namespace shoal::app
