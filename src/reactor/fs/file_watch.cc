#include "reactor/fs/file_watch.h"

#include <sys/inotify.h>
#include <unistd.h>

#include <array>
#include <utility>

#include "reactor/fs/stall_guard.h"

namespace shoal::reactor {

FileWatch::FileWatch(Loop& loop, std::function<void()> touched)
    : touched_(std::move(touched)),
      watch_(
          loop, [](void* self, Watch::Ready) { static_cast<FileWatch*>(self)->on_events(); }, this) {}

int FileWatch::number_of(const std::string& path) {
  const auto add = [&] {
    return ::inotify_add_watch(watch_.fd(), path.c_str(), IN_OPEN | IN_ATTRIB | IN_MOVE_SELF | IN_DELETE_SELF);
  };
  return guarded_value(path, -1, add, watch_.fd());
}

bool FileWatch::follow(const std::vector<std::string>& paths) {
  files_.clear();
  watch_.close();  // Closing the inotify descriptor removes all its watches.
  OwnedFd fd(::inotify_init1(IN_NONBLOCK | IN_CLOEXEC));
  if (paths.empty() || !fd.open() || !watch_.open(std::move(fd)).ok()) return false;
  for (const std::string& path : paths) {
    const int number = number_of(path);
    if (number < 0) {
      files_.clear();
      watch_.close();
      return false;
    }
    files_.push_back({path, number});
  }
  watch_.want(true, false);
  return true;
}

void FileWatch::look_again() {
  bool has_changed = false;
  for (File& file : files_) {
    const int number = number_of(file.path);
    has_changed = has_changed || number != file.number;
    file.number = number;
  }
  if (has_changed) touched_();
}

void FileWatch::on_events() {
  alignas(inotify_event) std::array<char, 4096> events;
  while (::read(watch_.fd(), events.data(), events.size()) > 0) {
  }
  touched_();
}

}  // namespace shoal::reactor
