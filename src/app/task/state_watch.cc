#include "app/task/state_watch.h"

#include <algorithm>
#include <utility>
#include <vector>

#include "base/variables.h"
#include "base/words.h"
#include "reactor/fs/directory.h"

namespace shoal::app {
namespace {

constexpr std::size_t kStateEntriesMax = 10'000;

bool is_file_of_sqlite(const std::string& path) {
  constexpr std::string_view kMagic = "SQLite format 3";
  constexpr std::size_t kBytesRead = std::size_t{256} << 10U;
  if (path.ends_with("-wal") || path.ends_with("-shm") || path.ends_with("-journal")) return true;
  std::string start;
  static_cast<void>(reactor::read_file_pieces(path, kBytesRead, [&](Bytes bytes) {
    if (start.empty()) start = as_text(bytes).substr(0, kMagic.size());
  }));
  // A database is empty until its first table is created.
  if (start.empty()) return path.ends_with(".db") || path.ends_with(".sqlite") || path.ends_with(".sqlite3");
  return start == kMagic;
}

std::map<std::string, reactor::FileMark> top_files_of(std::string_view directories) {
  std::map<std::string, reactor::FileMark> out;
  while (!directories.empty()) {
    const std::string directory(take_until(directories, ':'));
    const Result<std::vector<std::string>> names = reactor::regular_files_in(directory, kStateEntriesMax);
    if (!names.ok()) continue;
    for (const std::string& name : names.value()) {
      const std::string path = std::string(directory).append("/").append(name);
      out[path] = reactor::mark_of(path);
    }
  }
  return out;
}

}  // namespace

void StateWatch::on_spawn(std::uint32_t generation, const config::Worker& launch) {
  constexpr std::string_view kVariable = "STATE_DIRECTORY";
  look();
  const std::string_view own = variable_in(launch.env, kVariable);
  const std::string_view directories = own.empty() ? variable_in(launch.inherited, kVariable) : own;
  if (std::exchange(directories_, directories) != directories) files_ = top_files_of(directories_);
  written_at_start_.clear();
  starting_ = generation;
}

void StateWatch::on_ready_or_gone(std::uint32_t generation) {
  look();
  if (generation == starting_) starting_ = 0;
}

std::string StateWatch::find_lasting_file() {
  look();
  return files_.contains(record_.state_file()) ? record_.state_file() : "";
}

std::string StateWatch::find_file() {
  if (std::string lasting = find_lasting_file(); !lasting.empty()) return lasting;
  return files_.contains(written_at_start_) ? written_at_start_ : "";
}

void StateWatch::look() {
  const std::map<std::string, reactor::FileMark> before = std::exchange(files_, top_files_of(directories_));
  if (files_.contains(record_.state_file())) return;
  // A temporary file may be gone at the next look, so the shortest name is taken, as `state.json` for `state.json.tmp`.
  std::string written;
  for (const auto& [path, mark] : files_) {
    const auto known = before.find(path);
    const bool has_changed = known == before.end() || known->second != mark;
    if (has_changed && (written.empty() || path.size() < written.size()) && !is_file_of_sqlite(path)) written = path;
  }
  if (written.empty()) return;
  if (starting_ == 0) return record_.set_state_file(std::move(written));
  written_at_start_ = std::move(written);
}

}  // namespace shoal::app
