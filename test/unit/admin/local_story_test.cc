// Tests what the log of a single server hides, retells and delays.
#include "admin/local_story.h"

#include <doctest/doctest.h>

#include <string>
#include <utility>

namespace shoal::admin::local_story_test {
namespace {

struct Story {
  std::string lines;
  int waits = 0;
  Log log{
      LogLevel::kInfo, LogFormat::kText,
      [](void* self, std::string_view line) { static_cast<Story*>(self)->lines += line.substr(line.find(' ') + 1); },
      this, [] { return std::int64_t{0}; }};
  LocalStory story{log, [this] { ++waits; }};

  std::string take() { return std::exchange(lines, {}); }
};

}  // namespace

TEST_CASE("Details are shown only at the level debug, and trouble always") {
  Story s;
  s.log.info("gossip address");
  s.log.warn("HAProxy is away");
  s.log.warn("cannot reach a seed yet", {{"reason", "another key"}});
  CHECK(s.take() == "warn HAProxy is away\nwarn cannot reach a seed yet reason=\"another key\"\n");
  s.log.set_level(LogLevel::kDebug);
  s.log.info("accepted", {{"sidecar", "s"}, {"pool", "web"}});
  CHECK(s.take() == "info the proxy sends requests backend=web\ninfo accepted sidecar=s pool=web\n");
}

TEST_CASE("A reload does not repeat the tasks, and a task's crash is a warning") {
  Story s;
  for (int i = 0; i < 2; ++i) s.log.info("server in rotation", {{"server", "a"}});
  CHECK(s.take() == "info task gets requests server=a\n");
  s.log.info("server out of rotation", {{"server", "a"}, {"reason", "its task exited unexpectedly"}});
  CHECK(s.take().starts_with("warn task gets no more requests"));
  s.log.info("server in rotation", {{"server", "a"}});
  CHECK_FALSE(s.take().empty());
}

TEST_CASE("A missing proxy is a warning only if it stays away") {
  for (const bool has_proxy : {true, false}) {
    Story s;
    s.log.warn("cannot reach a seed yet", {{"reason", "connection refused"}});
    s.log.warn("no sidecar is known");
    CHECK(s.take() == "info waiting for the proxy\n");
    CHECK(s.waits == 2);
    s.story.end_wait(has_proxy);
    CHECK(s.take() ==
          (has_proxy ? "" : "warn cannot reach a seed yet reason=\"connection refused\"\nwarn no sidecar is known\n"));
  }
}

}  // namespace shoal::admin::local_story_test
