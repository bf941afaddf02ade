// TaskRecord holds what a task must still know after a reboot, in a file in its cache directory. The file exists only
// while there is something to remember. Tasks of one user share it if they have the same backend and worker.dir.
#pragma once

#include <string>
#include <vector>

#include "base/log.h"
#include "config/config.h"
#include "task/release_links.h"

namespace shoal::app {

class TaskRecord {
 public:
  /// Reads the file. One that is missing or damaged counts as empty.
  TaskRecord(const config::Config& config, Log& log);

  [[nodiscard]] const std::vector<task::MovedLink>& rejected_links() const { return links_; }
  void set_rejected_links(std::vector<task::MovedLink> links);
  /// Returns the path of a file in which the workers keep their state, or an empty string.
  [[nodiscard]] const std::string& state_file() const { return state_file_; }
  void set_state_file(std::string path);
  /// Returns false if the last change could not be written.
  [[nodiscard]] bool is_saved() const { return is_saved_; }

 private:
  [[nodiscard]] std::string text() const;
  void save();

  Log& log_;
  const std::string directory_;
  std::string path_;
  std::vector<task::MovedLink> links_;
  std::string state_file_;
  std::string saved_;
  bool is_saved_ = true;
};

}  // namespace shoal::app
