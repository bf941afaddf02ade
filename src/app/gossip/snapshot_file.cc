#include "app/gossip/snapshot_file.h"

#include <cerrno>
#include <utility>

#include "base/saved_text.h"
#include "reactor/fs/file.h"
#include "reactor/fs/stall_guard.h"

namespace shoal::app {
namespace {

constexpr mode_t kSnapshotMode = 0644;
constexpr mode_t kDirectoryMode = 0755;
/// More than any honest file: 10,000 members make some 3 MB before it is compacted.
constexpr std::uint64_t kSnapshotMost = std::uint64_t{256} << 20;

Result<void> open_into(const reactor::ParkedFile& parked, const std::string& path, reactor::AppendFile::Start start) {
  reactor::AppendFile file;
  const Result<void> opened = file.open(path, kSnapshotMode, start);
  return opened.ok() ? parked.park(file.fd()) : opened;
}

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
  syncing_.set_path(path_);
  Result<void> opened = file_.reserve();
  const auto answered = reactor::call_at_start(
      path_,
      [&]() -> Result<std::string> {
        Result<void> made = opened.ok() ? reactor::make_directory(dir, kDirectoryMode) : opened;
        if (made.ok()) made = open_into(file_, path_, reactor::AppendFile::Start::kAtEnd);
        return made.ok() ? Result<std::string>("") : made.error();
      },
      file_.fds());
  if (!answered.ok()) opened = answered.error();
  const bool is_stalled = !opened.ok() && opened.error().code == reactor::kStalled;
  serf::SnapshotReplay replay(members_max, false);
  std::string not_text;
  const auto on_bytes = [&](Bytes piece) {
    if (replay.size_bytes() == 0) {
      if (const auto text = text_from_file(as_text(piece)); !text.ok()) not_text = text.error().message;
    }
    replay.on_bytes(piece);
  };
  Result<void> read = is_stalled ? opened : reactor::read_file_pieces(path_, kSnapshotMost, on_bytes);
  if (!not_text.empty()) read = Error{EILSEQ, path_ + " " + not_text};
  if (!opened.ok()) file_.close();
  if (!read.ok() && read.error().code != ENOENT && read.error().code != ENOTDIR) {
    log_.warn("the snapshot cannot be read; members are found again through gossip.join alone",
              {{"reason", read.error().message}});
    file_.close();
    return fresh_id;
  }
  for (const Slot slot : replay.nodes().slots()) known_.push_back(replay.nodes()[slot]);
  clocks_ = replay.clocks();
  if (replay.lines_bad() + replay.lines_long() > 0) {
    log_.warn("the snapshot has lines that make no sense; they were skipped",
              {{"file", path_}, {"lines", replay.lines_bad() + replay.lines_long()}, {"reason", "malformed lines"}});
  }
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

/// Even an append can wait, for a frozen disk or a file server. So every effect is a job.
void SnapshotFile::carry_out(const serf::SnapshotEffect& effect) {
  using Kind = serf::SnapshotEffect::Kind;
  const bool is_compacting = effect.kind != Kind::kAppend && effect.kind != Kind::kSync;
  const reactor::ParkedFile& parked = is_compacting ? compacted_ : file_;
  if (effect.kind == Kind::kBeginCompaction) {
    if (const Result<void> reserved = compacted_.reserve(); !reserved.ok()) return on_done(reserved);
  }
  is_renaming_ = effect.kind == Kind::kFinishCompaction;
  const auto work = [&]() -> Result<void> {
    const std::string path = is_compacting ? path_ + ".compact" : path_;
    if (effect.kind == Kind::kBeginCompaction) return open_into(parked, path, reactor::AppendFile::Start::kEmpty);
    reactor::AppendFile file;
    if (Result<void> adopted = file.adopt(parked.borrow(), path); !adopted.ok()) return adopted;
    if (effect.kind == Kind::kSync) return file.sync();
    return effect.kind == Kind::kFinishCompaction ? file.rename_to(path_) : file.append(effect.bytes);
  };
  syncing_.start(work, parked.fds());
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
  compacted_.close();
  if (std::exchange(failing_, false)) log_.info("the snapshot can be written again", {{"file", path_}});
}

}  // namespace shoal::app
