// SharedNote is a short text in memory, which its owner shares with the processes that it forks, and which a child
// can read even after an exec. It needs no disk.
#pragma once

#include <string>
#include <string_view>

#include "reactor/fd.h"

namespace shoal::reactor {

class SharedNote {
 public:
  /// If there is no memory for the note, it stays empty.
  explicit SharedNote(const char* name);
  ~SharedNote();
  SharedNote(const SharedNote&) = delete;
  SharedNote& operator=(const SharedNote&) = delete;

  /// Drops what does not fit.
  void append(std::string_view text);
  void clear();
  [[nodiscard]] std::string text() const;

  /// Returns the text of the parent process's note with this name, or an empty string.
  [[nodiscard]] static std::string of_parent(std::string_view name);

 private:
  OwnedFd file_;
  char* bytes_ = nullptr;
};

}  // namespace shoal::reactor
