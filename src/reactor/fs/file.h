// Files as the snapshot, the keyring and the settings need them: read whole, appended to, replaced as a whole. Every
// call blocks for as long as the disk takes, so they are for small files and rare moments. Only read_file and mark_of
// give up on a remote file system (stall_guard.h); a running loop leaves the others to a job. Errors name the path.
#pragma once

#include <sys/types.h>

#include <cstdint>
#include <functional>
#include <string>
#include <string_view>

#include "base/bytes.h"
#include "base/result.h"
#include "reactor/fd.h"
#include "reactor/fs/parked_file.h"

namespace shoal::reactor {

/// The whole of a regular file. `code` of the error is ENOENT when there is none, EFBIG when it has more than
/// `size_max_bytes`, EISDIR and EINVAL for what is no regular file (a FIFO is never waited for).
[[nodiscard]] Result<std::string> read_file(const std::string& path, std::size_t size_max_bytes);

/// The same piece by piece, for a file that is not to be held whole; the pieces are borrowed. An error may come after
/// some of them.
[[nodiscard]] Result<void> read_file_pieces(const std::string& path, std::uint64_t size_max_bytes,
                                            const std::function<void(Bytes)>& on_bytes);

/// Tells one version of a file from another without reading it. Equal to FileMark{} when there is none.
struct FileMark {
  std::uint64_t device = 0;
  std::uint64_t inode = 0;
  std::int64_t changed_ns = 0;
  std::int64_t size_bytes = 0;
  friend bool operator==(const FileMark&, const FileMark&) = default;
};
[[nodiscard]] FileMark mark_of(const std::string& path);

/// Makes the file hold exactly `content`, or leaves it as it was: a crash at any moment leaves the one or the other.
/// A temporary file beside it is written, synced, renamed over it, and the directory synced. The new file has `mode`
/// whatever the umask. A symbolic link at `path` is replaced in the place it points to.
[[nodiscard]] Result<void> replace_file(const std::string& path, std::string_view content, mode_t mode);

/// What a file is to hold next, beside it under a name of its own: to be looked at before it takes the file's place. As
/// with replace_file, a crash at any moment leaves the old or the new.
class StagedFile {
 public:
  StagedFile() = default;
  ~StagedFile() { drop(); }
  StagedFile(const StagedFile&) = delete;
  StagedFile& operator=(const StagedFile&) = delete;

  /// Written, but not synced. It gets the rights and the owner of the file at `path`, or where there is none, of the
  /// one at `like`; an owner that we may not give is no error as long as those who could read the file still can. What
  /// was staged before is gone, also that of an earlier process.
  [[nodiscard]] Result<void> write(const std::string& path, std::string_view content, const std::string& like);
  /// As `write`, under a name that no other process uses, and with the errors that `take_place` is sure to have. The
  /// file is only to be looked at and dropped.
  [[nodiscard]] Result<void> rehearse(const std::string& path, std::string_view content, const std::string& like);
  /// Where it stands until then: in the file's directory, with a dot in front.
  [[nodiscard]] const std::string& name() const { return name_; }
  [[nodiscard]] bool is_there() const { return !name_.empty(); }
  /// Syncs and renames. The file until now stays beside it, with `suffix` behind its name. It changes nothing in this
  /// object, so that a BackgroundJob can do it: call `drop` afterwards. REQUIRES: is_there().
  [[nodiscard]] Result<void> take_place(const std::string& suffix) const;
  void drop();
  /// These carry the file from the BackgroundJob that has written it to the job's parent.
  [[nodiscard]] std::string hand_over();
  void take_over(std::string_view handed_over);

 private:
  [[nodiscard]] Result<void> write(const std::string& path, std::string_view content, const std::string& like,
                                   const std::string& suffix);

  std::string path_;
  std::string name_;
};

/// mkdir, no parents. A directory that is there is fine and keeps its mode.
[[nodiscard]] Result<void> make_directory(const std::string& path, mode_t mode);

/// The same with its parents. New ones have `mode` whatever the umask.
[[nodiscard]] Result<void> make_directories(const std::string& path, mode_t mode);

/// A file that only grows, and has one owner: it is locked (flock) while it is open, and a second one is refused.
class AppendFile {
 public:
  enum class Start : std::uint8_t { kAtEnd, kEmpty };  // kEmpty: what was in the file is gone.
  /// Opens or creates; `mode` is for a new file. REQUIRES: not open. The error leaves it closed.
  [[nodiscard]] Result<void> open(const std::string& path, mode_t mode, Start start = Start::kAtEnd);
  /// Goes on with a descriptor that `open` has made. REQUIRES: not open.
  [[nodiscard]] Result<void> adopt(OwnedFd fd, const std::string& path);
  /// All of it or an error; after an error the file is cut back to what it was, so that no half line stays (if even
  /// that fails, the error says so). REQUIRES: open.
  [[nodiscard]] Result<void> append(Bytes bytes);
  /// Until it returns, what was appended may be lost when the machine (not the process) dies. REQUIRES: open.
  [[nodiscard]] Result<void> sync() const;
  /// Syncs, renames over `path` (in the same directory) and syncs the directory. Like `sync` it changes nothing in this
  /// object, so that a BackgroundJob can do it: call `on_renamed` afterwards. REQUIRES: open.
  [[nodiscard]] Result<void> rename_to(const std::string& path) const;
  void on_renamed(const std::string& path) { path_ = path; }
  /// For a file of which only the lock is needed from now on: on a remote file system it counts as closed, and keeps
  /// its lock until `close`.
  void keep_only_lock() { parked_.take_if_remote(fd_, path_); }
  void close() {
    fd_.reset();
    parked_.close();
  }

  [[nodiscard]] bool is_open() const { return fd_.open(); }
  [[nodiscard]] int fd() const { return fd_.get(); }
  [[nodiscard]] std::uint64_t size_bytes() const { return size_bytes_; }
  [[nodiscard]] const std::string& path() const { return path_; }

 private:
  OwnedFd fd_;
  ParkedFile parked_;
  std::uint64_t size_bytes_ = 0;
  std::string path_;
};

/// Returns the size of the regular file behind `fd`, or -1 if it is something else or on a remote file system.
[[nodiscard]] std::int64_t output_file_size(int fd);

/// Returns the last `bytes_max` bytes of what that file has gained since it had `size_before` bytes. The result is
/// empty if this process may not read the file.
[[nodiscard]] std::string read_output_since(int fd, std::int64_t size_before, std::size_t bytes_max);

/// Returns true if systemd has connected `fd` to its journal.
[[nodiscard]] bool is_journal(int fd);

}  // namespace shoal::reactor
