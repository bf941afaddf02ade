// Tests the wording of the findings that `shoal doctor` reports about haproxy.cfg. The interop tests check that the
// command prints such findings, and that a real HAProxy behaves as they describe.
#include <doctest/doctest.h>

#include <algorithm>
#include <string>
#include <vector>

#include "haproxy/advice/config_advice.h"
#include "haproxy/config/config_reader.h"
#include "support/texts.h"

namespace shoal::haproxy::advice_messages_test {
namespace {

/// Returns the first finding whose description contains `words`. The analyzed haproxy.cfg has a backend "web", which
/// consists of `backend_lines` and has one task.
ConfigAdvice finding_with(const std::string& words, const std::string& backend_lines = "") {
  const std::string text = "global\ndefaults\nmode http\nfrontend www\nbind :80\nbackend web\n" + backend_lines;
  const ConfigFile file{"haproxy.cfg", text};
  SidecarUse sidecar;
  sidecar.version = "2.6.20";
  sidecar.backends.push_back({.name = "web", .server_options = "check", .tasks = 1});
  const std::vector<ConfigAdvice> all =
      advise_on_config(Configuration::read({&file, 1}, {sidecar.version, {}}), sidecar);
  const auto found = std::find_if(all.begin(), all.end(),
                                  [&words](const ConfigAdvice& advice) { return test::contains(advice.seen, words); });
  REQUIRE_MESSAGE(found != all.end(), words);
  return *found;
}

TEST_CASE("the finding about a missing line names the line, and so does its fix") {
  CHECK(test::contains(finding_with("no `retry-on`").fix, "retry-on"));
  CHECK(test::contains(finding_with("no `hard-stop-after`").fix, "hard-stop-after"));
}

TEST_CASE("the finding about a retry-on that spares POST alone names PATCH") {
  const std::string lines = "retry-on conn-failure empty-response\nhttp-request disable-l7-retry if METH_POST\n";
  CHECK(
      test::contains(finding_with("web has an unguarded `retry-on`: it repeats PATCH", lines).fix, "disable-l7-retry"));
}

TEST_CASE("the finding about a backend that nothing leads to is a warning with its line") {
  const ConfigAdvice finding = finding_with("web has tasks, but no `use_backend`");
  CHECK(finding.severity == Severity::kWarning);
  CHECK(finding.location == "haproxy.cfg:6");
  CHECK_FALSE(finding.fix.empty());
}

}  // namespace
}  // namespace shoal::haproxy::advice_messages_test
