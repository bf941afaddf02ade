#include "reactor/process/run_state.h"

#include <algorithm>

#include "reactor/fs/file.h"
#include "reactor/process/process_info.h"

namespace shoal::reactor {
namespace {

bool file_contains(const std::string& path, std::string_view text) {
  constexpr std::size_t kBytesMax = 4096;
  const Result<std::string> read = read_file(path, kBytesMax);
  return read.ok() && read.value().find(text) != std::string::npos;
}

}  // namespace

RunState run_state(pid_t pid) {
  // The format is "PID (NAME) STATE ...", where NAME may itself contain parentheses.
  const std::string stat = text_of(pid, "stat");
  const std::size_t name_end = stat.rfind(')');
  if (name_end == std::string::npos || name_end + 2 >= stat.size()) return RunState::kGone;
  const char state = stat[name_end + 2];
  if (state == 'T' || state == 't') return RunState::kStopped;
  return state == 'Z' || state == 'X' ? RunState::kGone : RunState::kRuns;
}

bool is_frozen(std::string_view cgroups, const std::string& root) {
  constexpr std::string_view kVersion2 = "0::";
  constexpr std::string_view kFreezer = ":freezer:";
  while (!cgroups.empty()) {
    const std::string_view line = cgroups.substr(0, cgroups.find('\n'));
    cgroups.remove_prefix(std::min(line.size() + 1, cgroups.size()));
    if (line.starts_with(kVersion2)) {
      const std::string events = std::string(line.substr(kVersion2.size())).append("/cgroup.events");
      for (const char* mount : {"", "/unified"}) {
        if (file_contains(std::string(root).append(mount).append(events), "frozen 1")) return true;
      }
    } else if (const std::size_t at = line.find(kFreezer); at != std::string_view::npos) {
      const std::string_view group = line.substr(at + kFreezer.size());
      if (file_contains((root + "/freezer").append(group).append("/freezer.state"), "FROZEN")) return true;
    }
  }
  return false;
}

}  // namespace shoal::reactor
