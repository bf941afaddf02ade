// MemoryFile keeps a small file current in the background. Its process can work without the file, so a failure is only
// logged, and the next change tries again.
#pragma once

#include <functional>
#include <string>

#include "base/log.h"
#include "reactor/loop.h"
#include "reactor/process/background_job.h"

namespace shoal::app {

class MemoryFile {
 public:
  /// `write` runs in a forked process, and sees the memory as it is at that moment.
  MemoryFile(reactor::Loop& loop, Log& log, const std::string& path, reactor::BackgroundJob::Work write);

  void on_changed();
  /// Waits until the last change is written.
  void close();

 private:
  void on_written(const Result<void>& written);

  Log& log_;
  const reactor::BackgroundJob::Work write_;
  bool has_changed_again_ = false;
  bool has_failed_ = false;
  reactor::BackgroundJob job_;
};

}  // namespace shoal::app
