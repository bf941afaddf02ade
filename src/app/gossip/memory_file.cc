#include "app/gossip/memory_file.h"

#include <utility>

namespace shoal::app {

MemoryFile::MemoryFile(reactor::Loop& loop, Log& log, const std::string& path, reactor::BackgroundJob::Work write)
    : log_(log), write_(std::move(write)), job_(loop, [this](const Result<void>& written) { on_written(written); }) {
  job_.set_path(path);
}

void MemoryFile::on_changed() {
  has_changed_again_ = job_.is_running();
  if (!has_changed_again_) job_.start(write_);
}

void MemoryFile::close() {
  // When the first job ends, on_written() may start a second.
  for (int jobs = 0; jobs < 2 && job_.is_running(); ++jobs) job_.finish();
}

void MemoryFile::on_written(const Result<void>& written) {
  if (!std::exchange(has_failed_, !written.ok()) && has_failed_) {
    log_.info("the proxies and keys are not remembered for the next start", {{"reason", written.error().message}});
  }
  if (has_changed_again_) on_changed();
}

}  // namespace shoal::app
