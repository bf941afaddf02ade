#include "app/sidecar/known_keys_file.h"

#include <utility>

#include "reactor/fs/file.h"
#include "reactor/fs/stall_guard.h"

namespace shoal::app {
namespace {

constexpr mode_t kKnownKeysMode = 0600;
constexpr std::size_t kKnownKeysBytesMax = std::size_t{16} << 20;
constexpr Duration kKnownKeysWriteGap = 2s;
constexpr Duration kKnownKeysRetryAfter = 10s;

}  // namespace

KnownKeysFile::KnownKeysFile(reactor::Loop& loop, const std::string& state_file)
    : loop_(loop),
      path_(state_file.empty() ? "" : state_file + ".etcd"),
      timer_(loop, [] {}),
      job_(loop, [this](const Result<void>& written) { on_written(written); }) {
  if (!path_.empty()) job_.set_path(path_);
}

std::string KnownKeysFile::read() const {
  if (path_.empty()) return {};
  auto text = reactor::call_at_start(path_, [this] { return reactor::read_file(path_, kKnownKeysBytesMax); });
  return text.ok() ? std::move(text.value()) : std::string();
}

void KnownKeysFile::follow(const etcd::RestoredKeys& keys) {
  if (path_.empty() || keys.changes() == saved_changes_ || job_.is_running()) return;
  loop_.now() < write_at_ ? timer_.at(write_at_) : write(keys);
}

void KnownKeysFile::close(const etcd::RestoredKeys& keys) {
  timer_.stop();
  job_.finish();
  if (path_.empty() || keys.changes() == saved_changes_) return;
  write(keys);
  job_.finish();
}

void KnownKeysFile::write(const etcd::RestoredKeys& keys) {
  saved_changes_ = keys.changes();
  job_.start([this, &keys] { return reactor::replace_file(path_, keys.text(), kKnownKeysMode); });
}

/// A failure is not logged, because PoolFile writes to the same directory and reports such problems.
void KnownKeysFile::on_written(const Result<void>& written) {
  write_at_ = loop_.now() + (written.ok() ? kKnownKeysWriteGap : kKnownKeysRetryAfter);
  if (!written.ok()) saved_changes_ = 0;
}

}  // namespace shoal::app
