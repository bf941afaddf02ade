#include "app/task/task_record.h"

#include <utility>

#include "base/hash.h"
#include "base/json.h"
#include "config/limits.h"
#include "reactor/fs/directory.h"
#include "reactor/fs/file.h"

namespace shoal::app {
namespace {

/// A node's name changes with each start, so it cannot name the file.
std::string record_name(const config::Config& config) {
  std::string identity = config.task.services.front().backends.front() + "\n" + config.worker.dir;
  if (!config.worker.dir.starts_with('/')) {
    identity += "\n" + reactor::real_path(".");
    for (const std::string& word : config.worker.command) identity.append("\n").append(word);
  }
  return "task-" + std::to_string(hash64(as_bytes(identity))) + ".json";
}

void read_moved_link(JsonReader& json, task::MovedLink& out) {
  json.object([&](std::string_view key) {
    if (key == "link") return json.text(out.good.path);
    if (key == "good_target") return json.text(out.good.target);
    if (key == "good") return json.text(out.good.resolved);
    return key == "rejected" ? json.text(out.rejected) : json.skip();
  });
}

}  // namespace

TaskRecord::TaskRecord(const config::Config& config, Log& log)
    : log_(log), directory_(config.trust.cache_dir), path_(directory_ + "/" + record_name(config)), saved_(text()) {
  if (directory_.empty() || config.task.attach) return;
  const Result<std::string> bytes = reactor::read_file(path_, config::kFileBytesMax);
  if (!bytes.ok()) return;
  JsonReader json(bytes.value());
  json.object([&](std::string_view key) {
    if (key == "rejected_links") return json.array([&] { read_moved_link(json, links_.emplace_back()); });
    return key == "state_file" ? json.text(state_file_) : json.skip();
  });
  if (!json.at_end()) {
    links_.clear();
    state_file_.clear();
  }
  saved_ = bytes.value();
}

void TaskRecord::set_rejected_links(std::vector<task::MovedLink> links) {
  links_ = std::move(links);
  std::erase_if(links_, [](const task::MovedLink& moved) { return moved.rejected.empty(); });
  save();
}

void TaskRecord::set_state_file(std::string path) {
  if (std::exchange(state_file_, std::move(path)) != state_file_) save();
}

std::string TaskRecord::text() const {
  std::string out;
  JsonWriter json(out);
  json.begin_object();
  json.key("rejected_links");
  json.begin_array();
  for (const task::MovedLink& moved : links_) {
    json.begin_object();
    json.text("link", moved.good.path);
    json.text("good_target", moved.good.target);
    json.text("good", moved.good.resolved);
    json.text("rejected", moved.rejected);
    json.end_object();
  }
  json.end_array();
  json.text("state_file", state_file_);
  json.end_object();
  return out + "\n";
}

void TaskRecord::save() {
  std::string wanted = text();
  if (wanted == saved_ && is_saved_) return;
  Result<void> done;
  if (links_.empty() && state_file_.empty()) {
    if (!directory_.empty()) reactor::remove_file(path_);
  } else {
    done = directory_.empty() ? Error{0, "HOME is not set"} : reactor::make_directories(directory_, 0700);
    if (done.ok()) done = reactor::replace_file(path_, wanted, 0600);
  }
  if (std::exchange(is_saved_, done.ok()) && !done.ok()) {
    log_.warn("the task cannot remember its releases over a restart",
              {{"reason", done.error().message}, {"fix", "set XDG_CACHE_HOME to a directory that it can write"}});
  }
  saved_ = std::move(wanted);
}

}  // namespace shoal::app
