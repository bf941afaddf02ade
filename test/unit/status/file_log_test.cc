#include "status/haproxy_file/file_log.h"

#include <doctest/doctest.h>

#include <string>
#include <vector>

#include "support/captured_log.h"
#include "support/texts.h"

namespace shoal::status::file_log_test {
namespace {

using test::contains;
using Kind = sidecar::ConfigSync::Event::Kind;

std::string warnings_for(const std::string& text, bool has_reload_command) {
  test::CapturedLog captured;
  const std::vector<haproxy::ConfigFile> files = {{"haproxy.cfg", text}};
  warn_of_lossy_reloads(captured.log, haproxy::Configuration::read(files, {}), has_reload_command);
  return captured.take();
}

TEST_CASE("Each line that a safe reload needs is asked for only where it matters and is missing") {
  const std::string global = "global\n  hard-stop-after 60s\n";
  CHECK(contains(warnings_for("global\n", false), "hard-stop-after"));
  CHECK(warnings_for(global + "frontend f\n  mode tcp\n", false).empty());
  CHECK(contains(warnings_for(global + "frontend f\n  mode http\n", false), "idle-close-on-response"));
  CHECK(warnings_for(global + "defaults\n  option idle-close-on-response\nfrontend f\n  mode http\n", false).empty());
  CHECK(contains(warnings_for(global, true), "expose-fd listeners"));
  CHECK(warnings_for(global + "  stats socket /s expose-fd listeners\n", true).empty());
}

TEST_CASE("A write is logged with its servers, and a missing marker only if the template is the operator's") {
  test::CapturedLog captured;
  config::Config settings;
  settings.haproxy.config_file = "/a.cfg";
  log_file_event(captured.log, settings, {Kind::kWritten}, 3);
  CHECK(contains(captured.take(), R"("file":"/a.cfg","servers":3)"));
  log_file_event(captured.log, settings, {Kind::kNoMarker, "web"}, 3);
  CHECK(contains(captured.take(), R"("backend":"web")"));
  settings.proxy.is_on = true;
  log_file_event(captured.log, settings, {Kind::kNoMarker, "web"}, 3);
  CHECK(captured.take().empty());
}

}  // namespace
}  // namespace shoal::status::file_log_test
