#include "app/gossip/snapshot_file.h"

#include <cerrno>
#include <utility>

namespace shoal::app {
namespace {

constexpr mode_t kSnapshotMode = 0644;
constexpr mode_t kDirectoryMode = 0755;
/// More than any honest file: 10,000 members make some 3 MB before it is compacted.
constexpr std::uint64_t kSnapshotMost = std::uint64_t{256} << 20;

}  // namespace

SnapshotFile::SnapshotFile(reactor::Loop& loop, Log& log)
    : loop_(loop), log_(log), timer_(loop, [this] { pump(); }), syncing_(loop, [this](const Result<void>& done) {
        on_done(done);
        pump();
      }) {}

swim::NodeId SnapshotFile::open(const std::string& dir, std::string_view role, std::size_t members_max,
                                swim::NodeId fresh_id) {
  if (dir.empty()) return fresh_id;
  path_ = dir + "/" + std::string(role) + ".snapshot";
  serf::SnapshotReplay replay(members_max, false);
  const auto read = reactor::read_file_pieces(path_, kSnapshotMost, [&replay](Bytes piece) { replay.on_bytes(piece); });
  if (!read.ok() && read.error().code != ENOENT && read.error().code != ENOTDIR) {
    log_.warn("the snapshot cannot be read; members are found again through gossip.join alone",
              {{"reason", read.error().message}});
    return fresh_id;
  }
  for (const Slot slot : replay.nodes().slots()) known_.push_back(replay.nodes()[slot]);
  clocks_ = replay.clocks();
  if (replay.lines_bad() + replay.lines_long() > 0) {
    log_.warn("the snapshot has lines that make no sense; they were skipped",
              {{"file", path_}, {"lines", replay.lines_bad() + replay.lines_long()}, {"reason", "malformed lines"}});
  }
  auto opened = reactor::make_directory(dir, kDirectoryMode);
  if (opened.ok()) opened = file_.open(path_, kSnapshotMode);
  if (!opened.ok()) {
    log_.warn("no snapshot is kept: after a restart members are found again through gossip.join alone",
              {{"reason", opened.error().message},
               {"fix", "set gossip.snapshot_dir to a writable directory, or to \"off\""}});
    return fresh_id;  // The file may be that of a shoal that runs.
  }
  serf::SnapshotOptions options;
  options.members_max = members_max;
  options.own_id = replay.own_id() != swim::kNoId ? replay.own_id() : fresh_id;
  writer_ = std::make_unique<serf::SnapshotWriter>(options, replay);
  log_.debug("snapshot", {{"file", path_}, {"known", known_.size()}, {"left", replay.left()}});
  return options.own_id;
}

void SnapshotFile::on_member_alive(std::string_view name, const swim::Destination& member) {
  if (writer_ == nullptr) return;
  writer_->on_member_alive(name, member);
  pump();
}

void SnapshotFile::on_member_gone(std::string_view name) {
  if (writer_ == nullptr) return;
  writer_->on_member_gone(name);
  pump();
}

void SnapshotFile::on_clocks(const serf::SnapshotClocks& clocks) {
  if (writer_ == nullptr) return;
  writer_->on_clocks(clocks);
  pump();
}

void SnapshotFile::leave() {
  if (writer_ == nullptr) return;
  writer_->leave();
  pump();
}

void SnapshotFile::close() {
  if (writer_ == nullptr) return;
  writer_->close();
  pump();
  while (syncing_.is_running()) syncing_.finish();
  writer_.reset();
  timer_.stop();
  file_.close();
}

void SnapshotFile::pump() {
  while (const auto effect = writer_->take_effect(loop_.now())) carry_out(*effect);
  timer_.at(writer_->next_deadline());
}

/// Writing ends in the kernel's cache. What waits for the disk is done in the background.
void SnapshotFile::carry_out(const serf::SnapshotEffect& effect) {
  switch (effect.kind) {
    case serf::SnapshotEffect::Kind::kAppend: return on_done(file_.append(effect.bytes));
    case serf::SnapshotEffect::Kind::kSync: return syncing_.start([this] { return file_.sync(); }, file_.fd());
    case serf::SnapshotEffect::Kind::kBeginCompaction:
      compacted_.close();
      return on_done(compacted_.open(path_ + ".compact", kSnapshotMode, reactor::AppendFile::Start::kEmpty));
    case serf::SnapshotEffect::Kind::kCompactionPart: return on_done(compacted_.append(effect.bytes));
    case serf::SnapshotEffect::Kind::kFinishCompaction:
      is_renaming_ = true;
      return syncing_.start([this] { return compacted_.rename_to(path_); }, compacted_.fd());
  }
}

void SnapshotFile::on_done(const Result<void>& done) {
  const bool was_renaming = std::exchange(is_renaming_, false);
  if (!done.ok()) {
    writer_->on_write_failed(loop_.now());
    compacted_.close();
    if (!std::exchange(failing_, true)) {
      log_.warn("the snapshot cannot be written; tried again for ever", {{"reason", done.error().message}});
    }
    return;
  }
  writer_->on_written(loop_.now());
  if (!was_renaming) return;
  file_ = std::move(compacted_);
  file_.on_renamed(path_);
  compacted_.close();
  if (std::exchange(failing_, false)) log_.info("the snapshot can be written again", {{"file", path_}});
}

}  // namespace shoal::app
