#include "config/settings_file.h"

#include <doctest/doctest.h>

#include <string>

#include "support/sidecar_settings.h"
#include "support/tapped_log.h"

namespace shoal::config::settings_file_test {
namespace {

struct Running {
  std::string text = "gossip.allow = '10.0.0.0/8'\n";
  test::TappedLog captured;
  SettingsFile file{test::sidecar_settings(text), [this] { return test::sidecar_settings(text); }};
};

TEST_CASE_FIXTURE(Running, "a reload without a change says so") {
  CHECK_FALSE(file.reread(captured.log));
  CHECK(captured.take() == "info: SIGHUP: the settings file has nothing new\n");
}

TEST_CASE_FIXTURE(Running, "a file with an error changes no setting") {
  text = "log.level = 'loud'\n";
  CHECK_FALSE(file.reread(captured.log));
  CHECK(captured.take().starts_with("error: SIGHUP: the settings stay as they are"));
  CHECK(file.config().gossip.allow.size() == 1);
  CHECK_FALSE(file.refusal().empty());
}

TEST_CASE_FIXTURE(Running, "a reload sets the log's level, and warns of a removed access rule") {
  text = "log.level = 'error'\n";
  CHECK(file.reread(captured.log));
  CHECK(captured.take().starts_with("warn: SIGHUP: an access rule was removed"));
  CHECK(file.config().gossip.allow.empty());
  CHECK_FALSE(captured.log.enabled(LogLevel::kWarn));
}

TEST_CASE_FIXTURE(Running, "a setting that needs a restart is named and not applied") {
  text += "gossip.label = 'blue'\n";
  CHECK_FALSE(file.reread(captured.log));
  CHECK(captured.take() == "warn: SIGHUP: changed settings need a restart settings=gossip.label\n");
  CHECK(file.config().gossip.label.empty());
  CHECK(file.for_restart() == std::vector<std::string>{"gossip.label"});
}

}  // namespace

}  // namespace shoal::config::settings_file_test
