#include "reactor/fs/mounts.h"

#include <fcntl.h>
#include <poll.h>
#include <unistd.h>

#include <algorithm>
#include <array>
#include <charconv>
#include <climits>

#include "base/words.h"

namespace shoal::reactor {
namespace {

constexpr int kLinksMax = 40;  // This matches the kernel's limit on symbolic links in one path.
/// These file system types are local, so a lookup never waits for a server. All other types count as remote. Mistaking
/// a local type for a remote one is harmless, and only makes shoal access it more slowly, from a forked child.
constexpr std::string_view kLocalTypes =
    " bcachefs btrfs cgroup cgroup2 devpts devtmpfs erofs ext2 ext3 ext4 f2fs overlay proc ramfs squashfs sysfs tmpfs "
    "xfs zfs ";

/// Decodes a path from /proc/self/mounts, which writes special characters in octal: a space is \040.
std::string without_octal_escapes(std::string_view text) {
  std::string out;
  for (std::size_t i = 0; i < text.size(); ++i) {
    unsigned code = static_cast<unsigned char>(text[i]);
    if (code == '\\' && i + 3 < text.size()) {
      std::from_chars(text.data() + i + 1, text.data() + i + 4, code, 8);
      i += 3;
    }
    out += static_cast<char>(code);
  }
  return out;
}

}  // namespace

RemoteMounts::RemoteMounts(const char* table) : table_(::open(table, O_RDONLY | O_CLOEXEC)) { read_table(); }

void RemoteMounts::read_table() {
  std::string text;
  std::array<char, 4096> piece{};
  for (ssize_t size = 0;
       (size = ::pread(table_.get(), piece.data(), piece.size(), static_cast<off_t>(text.size()))) > 0;) {
    text.append(piece.data(), static_cast<std::size_t>(size));
  }
  points_.clear();
  for (std::string_view rest = text; !rest.empty();) {
    std::string_view line = take_until(rest, '\n');
    take_until(line, ' ');
    std::string point = without_octal_escapes(take_until(line, ' '));
    const std::string type = " " + std::string(take_until(line, ' ')) + " ";
    std::erase(points_, point);  // A later mount hides an earlier one.
    if (kLocalTypes.find(type) == std::string_view::npos) points_.push_back(std::move(point));
  }
}

std::string_view RemoteMounts::remote_mount_of(std::string_view path) {
  if (pollfd change{table_.get(), POLLPRI, 0}; ::poll(&change, 1, 0) > 0) read_table();
  if (points_.empty() || path.empty()) return {};
  std::array<char, PATH_MAX> buffer{};
  reached_.clear();
  rest_ = path;
  if (!path.starts_with('/') && ::getcwd(buffer.data(), buffer.size()) != nullptr) {
    rest_.insert(0, "/").insert(0, buffer.data());
  }
  for (int links = 0; !rest_.empty() && links < kLinksMax;) {
    const std::string_view name = std::string_view(rest_).substr(0, rest_.find('/'));
    const std::size_t parent_size = reached_.size();
    if (name == "..") {
      reached_.resize(reached_.empty() ? 0 : reached_.rfind('/'));
    } else if (!name.empty() && name != ".") {
      reached_.append("/").append(name);
    }
    rest_.erase(0, name.size() + 1);
    if (reached_.size() <= parent_size) continue;
    if (std::find(points_.begin(), points_.end(), reached_) != points_.end()) return reached_;
    const ssize_t size = ::readlink(reached_.c_str(), buffer.data(), buffer.size());
    if (size <= 0) continue;
    ++links;
    reached_.resize(buffer[0] == '/' ? 0 : parent_size);
    rest_.insert(0, "/").insert(0, buffer.data(), static_cast<std::size_t>(size));
  }
  return {};
}

}  // namespace shoal::reactor
