#include "app/gossip/ecs_tags.h"

#include <algorithm>
#include <utility>

#include "base/backoff.h"
#include "gossip/tags.h"
#include "reactor/system.h"
#include "share/rule.h"

namespace shoal::app {
namespace {

// This limits each metadata request, and also how long startup waits for the tags. A larger value would delay startup
// further if the metadata endpoint hangs.
constexpr Duration kEcsDeadline = 5s;
constexpr const char* kEcsSilent = "no answer within 5 s";
// The retry delay doubles within this range. It starts short because startup is waiting, and grows because retries may
// continue for the life of the process.
constexpr Duration kEcsFirstRetry = 100ms;
constexpr Duration kEcsMaxRetry = 10s;
/// After this many failures the node starts without the tags, and retries continue in the background. An endpoint that
/// refuses connections thus delays startup by only about 0.7 s.
constexpr std::uint32_t kEcsTriesBeforeStart = 4;
constexpr const char* kEcsFix = "set zone and version in node.tags, or node.ecs_tags = false";

}  // namespace

EcsTags::EcsTags(reactor::Loop& loop, Log& log, std::vector<config::Tag>& tags, std::function<void()> changed)
    : loop_(loop),
      log_(log),
      tags_(tags),
      changed_(std::move(changed)),
      rng_(reactor::entropy_u64()),
      url_(reactor::environment_variable("ECS_CONTAINER_METADATA_URI_V4").value_or("")),
      stream_(loop, *this, {.write_buffer_bytes = 4096}),
      answer_timer_(loop,
                    [this] {
                      on_result(Error{0, kEcsSilent});
                    }),
      retry_timer_(loop, [this] { ask(); }),
      start_timer_(loop, [this] { end_start(); }) {}

void EcsTags::start(std::function<void()> ready) {
  ready_ = std::move(ready);
  if (missing().empty()) return end_start();
  if (url_.empty()) {
    problem_ = "ECS_CONTAINER_METADATA_URI_V4 is not set, so this is not an ECS task";
    return end_start();
  }
  mark_pending();
  const Result<admin::EcsRequest> request = admin::ecs_task_request(url_);
  set_problem(request.ok() ? Error{0, kEcsSilent} : request.error());
  if (!request.ok()) return end_start();
  request_ = request.value();
  is_retrying_ = true;
  start_timer_.at(loop_.now() + kEcsDeadline);
  ask();
}

void EcsTags::end_start() {
  start_timer_.stop();
  if (!missing().empty()) {
    log_.warn("starting without tags from ECS", {{"reason", problem_}, {"fix", kEcsFix}, {"retrying", is_retrying_}});
  }
  std::exchange(ready_, nullptr)();
}

void EcsTags::ask() {
  answer_timer_.at(loop_.now() + kEcsDeadline);
  if (const Result<void> begun = stream_.connect(request_.server); !begun.ok()) on_result(begun.error());
}

void EcsTags::on_opened() { SHOAL_ASSERT(stream_.write(as_bytes(request_.text))); }

void EcsTags::on_bytes(Bytes bytes) {
  answer_ += as_text(bytes);
  const Result<admin::EcsTask> task = admin::read_ecs_task(answer_);
  if (task.ok() || answer_.size() > admin::kEcsAnswerMax) on_result(task);
}

void EcsTags::on_closed(const Error& why) { on_result(answer_.empty() ? why : admin::read_ecs_task(answer_)); }

void EcsTags::on_result(const Result<admin::EcsTask>& task) {
  stream_.close();
  answer_timer_.stop();
  std::string().swap(answer_);
  const std::string was_missing = missing();
  std::erase_if(tags_, [](const config::Tag& tag) { return tag.name == share::kPendingTag; });
  if (task.ok()) {
    take("zone", task.value().zone, "AvailabilityZone");
    take("version", task.value().revision, "Revision");
    take_id(task.value().id);
  } else {
    set_problem(task.error());
  }
  // Every ECS task has a revision, so a response without one is incomplete and worth a retry. A missing zone alone is
  // not retried, because some tasks may never have one.
  is_retrying_ = !missing().empty() && (!task.ok() || task.value().revision.empty());
  if (is_retrying_) {
    mark_pending();
    retry_timer_.at(loop_.now() + rng_.jittered(wait_after(failures_++, kEcsFirstRetry, kEcsMaxRetry)));
  }
  if (ready_) {
    if (!is_retrying_ || failures_ >= kEcsTriesBeforeStart) end_start();
  } else if (!is_retrying_ || missing() != was_missing) {
    changed_();
  }
}

bool EcsTags::lacks(std::string_view name) const {
  return std::none_of(tags_.begin(), tags_.end(), [name](const config::Tag& tag) { return tag.name == name; });
}

std::string EcsTags::missing() const {
  if (lacks("zone")) return lacks("version") ? "zone,version" : "zone";
  return lacks("version") ? "version" : "";
}

bool EcsTags::add(const std::string& name, const std::string& value) {
  if (!lacks(name)) return false;
  tags_.push_back({name, value});
  const Result<void> fits = gossip::check_tags(tags_);
  if (fits.ok()) return true;
  tags_.pop_back();
  problem_ = "no room for " + name + ": " + fits.error().message;
  return false;
}

void EcsTags::take(const std::string& name, const std::string& value, const std::string& field) {
  if (value.empty() && lacks(name)) {
    problem_ = "the task's metadata has no " + field;
  } else if (add(name, value)) {
    log_.info("tag from ECS", {{"tag", name}, {"value", value}});
  }
}

/// Nothing depends on this tag, so it is left out without a warning if it is absent or finds no room.
void EcsTags::take_id(const std::string& id) {
  const std::string problem = problem_;
  if (!id.empty() && add("ecs_task", id)) log_.info("tag from ECS", {{"tag", "ecs_task"}, {"value", id}});
  problem_ = problem;
}

void EcsTags::set_problem(const Error& error) {
  problem_ = "ECS_CONTAINER_METADATA_URI_V4 is \"" + url_ + "\": " + error.message;
}

void EcsTags::mark_pending() { add(std::string(share::kPendingTag), missing()); }

void EcsTags::find_trouble(std::vector<admin::Finding>& out) const {
  if (missing().empty() || problem_.empty()) return;
  out.push_back({"node.ecs_tags", "tags from ECS are missing (" + missing() + "): " + problem_,
                 lacks(share::kPendingTag)
                     ? "share rules and haproxy.prefer treat this node as one without these tags"
                     : "a task is on standby under a share rule that names them, and haproxy.prefer cannot use them",
                 std::string(is_retrying_ ? "shoal keeps retrying; if this lasts, " : "") + kEcsFix});
}

}  // namespace shoal::app
