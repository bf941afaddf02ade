#include "reactor/process/left_behind.h"

#include <unistd.h>

#include <utility>

#include "reactor/fs/file.h"
#include "reactor/process/process_info.h"

namespace shoal::reactor {
namespace {

// left_behind_by() scans our children again if it finds that one has exited. An unreaped zombie would cause rescans
// forever, so their number is limited. Three scans are enough to follow a daemon that forks twice.
constexpr int kScansMax = 3;

/// Returns the process's name, or an empty string if it is gone or a zombie.
std::string name_of_running(pid_t pid) {
  constexpr std::size_t kStatBytesMax = 4096;
  const Result<std::string> read = read_file("/proc/" + std::to_string(pid) + "/stat", kStatBytesMax);
  if (!read.ok()) return {};
  const std::string& stat = read.value();
  // The format is "PID (NAME) STATE ...", where NAME may itself contain parentheses.
  const std::size_t begin = stat.find('(');
  const std::size_t end = stat.rfind(')');
  if (begin == std::string::npos || end == std::string::npos || end + 2 >= stat.size()) return {};
  const char state = stat[end + 2];
  return state == 'Z' || state == 'X' ? std::string() : stat.substr(begin + 1, end - begin - 1);
}

}  // namespace

std::vector<LeftBehind> left_behind_by(pid_t leader, bool any) {
  const std::string mark = "LISTEN_PID=" + std::to_string(leader);
  std::vector<LeftBehind> out;
  // If a child exits during the scan, we adopt its children too late for them to be in our list. One of them could be
  // the daemon that we are looking for, so scan again.
  bool some_ended = true;
  for (int scans = 0; scans < kScansMax && some_ended && out.empty(); ++scans) {
    some_ended = false;
    for (const pid_t child : children_of(::getpid())) {
      if (is_separate_group(::getpgid(child))) continue;
      if (!any && ::getpgid(child) != leader && !was_given_variable(child, mark)) continue;
      std::string name = name_of_running(child);
      some_ended = some_ended || name.empty();
      if (!name.empty()) out.push_back({child, std::move(name)});
    }
  }
  return out;
}

}  // namespace shoal::reactor
