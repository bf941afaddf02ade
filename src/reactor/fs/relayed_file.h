// RelayedFile is the log file that a relay process appends to. It follows a rotation of the file, and counts the lines
// that cannot be written. All its calls block.
#pragma once

#include <sys/types.h>

#include <chrono>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "base/result.h"
#include "reactor/fs/relay_news.h"

namespace shoal::reactor {

class RelayedFile {
 public:
  /// `fd` is stdout or stderr, and must be a regular file. `report` must outlive this object.
  RelayedFile(int fd, const RelayReport& report);

  /// Opens the file's path again if it no longer leads to the open file. Returns true if it has done so.
  bool follow_rotation();
  void write(std::string_view text);
  /// Returns the errno of the last write, or 0 if that has worked.
  [[nodiscard]] int write_error() const { return write_error_; }

 private:
  [[nodiscard]] Result<void> reopen(mode_t mode) const;

  const int fd_;
  const RelayReport& report_;
  const std::string path_;
  bool can_follow_ = false;  // False if the path never led to the file, as with one from another mount namespace.
  std::optional<std::chrono::steady_clock::time_point> missing_since_;
  bool has_reopen_failed_ = false;
  int write_error_ = 0;
  bool ends_inside_line_ = false;  // True if the last byte that was written is not a newline.
  std::uint64_t lost_lines_ = 0;
};

}  // namespace shoal::reactor
