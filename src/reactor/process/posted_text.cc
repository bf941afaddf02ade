#include "reactor/process/posted_text.h"

#include <fcntl.h>
#include <sys/mman.h>
#include <sys/resource.h>
#include <unistd.h>

#include <utility>

#include "reactor/process/process_info.h"

namespace shoal::reactor {

bool PostedText::post(std::string_view text) {
  // A write beyond `ulimit -f` would end the process with SIGXFSZ.
  rlimit size_limit{};
  if (::getrlimit(RLIMIT_FSIZE, &size_limit) != 0 || size_limit.rlim_cur < text.size()) return false;
  OwnedFd next(::memfd_create(name_, MFD_CLOEXEC));
  if (!next.open() || ::write(next.get(), text.data(), text.size()) != static_cast<ssize_t>(text.size())) return false;
  if (file_.open()) return ::dup3(next.get(), file_.get(), O_CLOEXEC) >= 0;
  file_ = std::move(next);
  return true;
}

std::string posted_text_path(pid_t pid, std::string_view name) {
  const std::string descriptors = "/proc/" + std::to_string(pid) + "/fd/";
  const std::string wanted = "/memfd:" + std::string(name) + " (deleted)";
  std::string link(wanted.size() + 1, '\0');
  const auto is_wanted = [&](const std::string& path) {
    const ssize_t size = ::readlink(path.c_str(), link.data(), link.size());
    return size == static_cast<ssize_t>(wanted.size()) && link.starts_with(wanted);
  };
  // While the text is being replaced, the next one briefly has a descriptor of its own. Two matches are therefore no
  // answer, and the caller looks again.
  std::string found;
  int matches = 0;
  each_number_in(descriptors, [&](int fd) {
    if (!is_wanted(descriptors + std::to_string(fd))) return;
    found = descriptors + std::to_string(fd);
    ++matches;
  });
  return matches == 1 ? found : std::string();
}

}  // namespace shoal::reactor
