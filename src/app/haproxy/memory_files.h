// MemoryFiles holds in-memory files that `haproxy -c` can open through /proc, so that a check writes nothing to disk.
#pragma once

#include <unistd.h>

#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "reactor/fs/input_file.h"

namespace shoal::app {

class MemoryFiles {
 public:
  std::string add(const std::string& name, std::string_view text) {
    Result<reactor::OwnedFd> file = reactor::make_memory_file(text);
    std::string path = "/proc/" + std::to_string(getpid()) + "/fd/" + std::to_string(file.ok() ? file->get() : -1);
    if (file.ok()) files_.push_back(std::move(file.value()));
    names_.emplace_back(path, name);
    return path;
  }

  [[nodiscard]] std::string with_real_names(std::string text) const {
    // Iterate in reverse, so that ".../fd/10" is replaced before its prefix ".../fd/1".
    for (auto one = names_.rbegin(); one != names_.rend(); ++one) {
      for (std::size_t at = 0; (at = text.find(one->first, at)) != std::string::npos; at += one->second.size()) {
        text.replace(at, one->first.size(), one->second);
      }
    }
    return text;
  }

 private:
  std::vector<reactor::OwnedFd> files_;
  std::vector<std::pair<std::string, std::string>> names_;
};

}  // namespace shoal::app
