#include "change/task_reload.h"

#include <doctest/doctest.h>

#include <optional>
#include <string>

#include "support/reload_stage.h"

namespace shoal::change::task_reload_test {
namespace {

constexpr const char* kSite = "task.backend = 'web'\ntask.route = ['a.test']\n";

struct Running {
  void reload(const std::string& text, bool is_strict = true) {
    stage.text = text;
    result.reset();
    stage.core.request({.is_strict = is_strict, .renews = true, .done = [this](const auto& got) { result = got; }});
  }
  [[nodiscard]] std::string refusal() const { return result ? result->refusal : "no answer yet"; }
  [[nodiscard]] bool is_protected() const { return stage.announced()[0].routes.is_protected(); }

  task::Supervisor supervisor{{}, Rng(1), Instant{}};
  test::ReloadStage stage{supervisor, kSite};
  std::optional<TaskReload::Result> result;
};

}  // namespace

TEST_CASE_FIXTURE(Running,
                  "a reload with a setting that needs a restart changes nothing, but SIGHUP applies the rest") {
  const std::string text = std::string(kSite) + "node.name = 'other'\nworker.ready_timeout = '7s'\n";
  reload(text);
  CHECK(refusal().find("node.name") != std::string::npos);
  CHECK(stage.config().worker.ready_timeout != 7s);
  reload(text, false);
  CHECK(refusal().empty());
  CHECK(stage.config().worker.ready_timeout == 7s);
}

TEST_CASE_FIXTURE(Running, "a reload ends only when the proxies have a new protection in force") {
  reload(std::string(kSite) + "task.route_option = ['allow=10.0.0.0/8']\n");
  CHECK((!result && !is_protected()));
  stage.answer();
  CHECK((!result && is_protected()));
  stage.answer();
  CHECK((refusal().empty() && is_protected()));
}

TEST_CASE_FIXTURE(Running, "not even SIGHUP starts a release whose protection a proxy refuses") {
  reload(std::string(kSite) + "task.route_option = ['allow=10.0.0.0/8']\nworker.ready_timeout = '7s'\n", false);
  stage.answer("no room");
  CHECK(refusal() == "its routes cannot be changed: no room");
  CHECK(stage.config().worker.ready_timeout != 7s);
}

TEST_CASE_FIXTURE(Running, "a change of routes waits for the renewal in progress") {
  stage.has_renewal = true;
  reload("task.backend = 'web'\ntask.route = ['b.test']\n");
  CHECK((!result && !stage.is_busy()));
  stage.has_renewal = false;
  stage.core.advance();
  CHECK(stage.is_busy());
  stage.answer();
  CHECK(refusal().empty());
}

}  // namespace shoal::change::task_reload_test
