// StateWatch finds out whether the worker keeps its state in a file at the top of STATE_DIRECTORY. Such a worker
// usually reads the file once and then overwrites it, so two of them at once would lose each other's writes. SQLite's
// files are made for several processes, and subdirectories hold uploads and caches, so neither counts.
//
// A file that a worker writes while it starts counts for that worker. One that it writes later counts for as long as it
// exists, because the next worker may save only when it stops.
#pragma once

#include <cstdint>
#include <map>
#include <string>

#include "app/task/task_record.h"
#include "reactor/fs/file.h"

namespace shoal::app {

class StateWatch {
 public:
  explicit StateWatch(TaskRecord& record) : record_(record) {}

  void on_spawn(std::uint32_t generation, const config::Worker& launch);
  /// Call this when a worker has become ready, and when its processes are gone.
  void on_ready_or_gone(std::uint32_t generation);
  /// Returns the path of a file with the serving worker's state, or an empty string.
  [[nodiscard]] std::string find_file();
  /// Works like find_file(), but ignores what a worker has written only while it started.
  [[nodiscard]] std::string find_lasting_file();

 private:
  void look();

  TaskRecord& record_;
  std::string directories_;  // A colon separates them.
  std::map<std::string, reactor::FileMark> files_;
  std::string written_at_start_;
  std::uint32_t starting_ = 0;
};

}  // namespace shoal::app
