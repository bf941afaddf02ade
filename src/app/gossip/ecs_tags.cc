#include "app/gossip/ecs_tags.h"

#include <algorithm>
#include <csignal>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "admin/ecs_metadata.h"
#include "app/common/process.h"
#include "app/gossip/gossip_driver.h"
#include "reactor/client_stream.h"
#include "reactor/loop.h"
#include "reactor/signals.h"
#include "reactor/system.h"

namespace shoal::app {
namespace {

constexpr Duration kEcsDeadline = 5s;

/// One request, on a loop of its own.
class EcsExchange final : reactor::ClientStreamHandler {
 public:
  explicit EcsExchange(admin::EcsRequest request) : request_(std::move(request)) {}

  Result<admin::EcsTask> run() {
    if (const Result<void> begun = stream_.connect(request_.server); !begun.ok()) return begun.error();
    deadline_.at(loop_.now() + kEcsDeadline);
    loop_.run();
    return result_;
  }

 private:
  void on_opened() override { SHOAL_ASSERT(stream_.write(as_bytes(request_.text))); }
  void on_bytes(Bytes bytes) override {
    answer_ += as_text(bytes);
    result_ = admin::read_ecs_task(answer_);
    if (result_.ok() || answer_.size() > admin::kEcsAnswerMax) finish();
  }
  void on_closed(const Error& why) override {
    if (answer_.empty()) result_ = why;
    finish();
  }
  void finish() {
    stream_.close();
    loop_.stop();
  }

  admin::EcsRequest request_;
  std::string answer_;
  Result<admin::EcsTask> result_ = Error{0, "no answer within 5 s"};
  reactor::Loop loop_;
  reactor::ClientStream stream_{loop_, *this};
  reactor::Timer deadline_{loop_, [this] { finish(); }};
};

Result<admin::EcsTask> ask_ecs() {
  const std::string url(reactor::environment_variable("ECS_CONTAINER_METADATA_URI_V4").value_or(""));
  if (url.empty()) return Error{0, "ECS_CONTAINER_METADATA_URI_V4 is not set, so this is not an ECS task"};
  const Result<admin::EcsRequest> request = admin::ecs_task_request(url);
  // Process 1 would lose a SIGTERM that comes during the wait, and any other process would die of a SIGHUP.
  reactor::block_signals({SIGTERM, SIGINT, SIGQUIT, SIGHUP, SIGUSR1, SIGUSR2, SIGWINCH});
  Result<admin::EcsTask> task = request.ok() ? EcsExchange(request.value()).run() : request.error();
  if (task.ok()) return task;
  return Error{0, "ECS_CONTAINER_METADATA_URI_V4 is \"" + url + "\": " + task.error().message};
}

}  // namespace

void add_ecs_tags(config::Config& config) {
  std::vector<config::Tag>& tags = config.node.tags;
  const auto lacks = [&tags](std::string_view name) {
    return std::none_of(tags.begin(), tags.end(), [name](const config::Tag& tag) { return tag.name == name; });
  };
  if (!config.node.ecs_tags || !(lacks("zone") || lacks("version"))) return;
  const Result<admin::EcsTask> task = ask_ecs();
  ProcessLog process_log(config.log);
  const auto warn = [&process_log](const std::string& reason) {
    process_log.log().warn(
        "starting without tags from ECS",
        {{"reason", reason}, {"fix", "set zone and version in node.tags, or node.ecs_tags = false"}});
  };
  if (!task.ok()) return warn(task.error().message);
  const auto add = [&](const char* name, const std::string& value, const std::string& field) {
    if (!lacks(name)) return;
    if (value.empty()) return warn("the task's metadata has no " + field);
    tags.push_back({name, value});
    if (const Result<void> fits = check_tags(tags); !fits.ok()) {
      tags.pop_back();
      return warn(std::string("no room for ") + name + ": " + fits.error().message);
    }
    process_log.log().info("tag from ECS", {{"tag", name}, {"value", value}});
  };
  add("zone", task.value().zone, "AvailabilityZone");
  add("version", task.value().revision, "Revision");
}

}  // namespace shoal::app
