#include "doctor/config_findings.h"

#include <doctest/doctest.h>

#include <algorithm>

#include "support/sidecar_settings.h"
#include "support/texts.h"

namespace shoal::doctor::config_findings_test {
namespace {

using Findings = std::vector<admin::Finding>;

config::Haproxy settings_from(const std::string& text) {
  const config::Loaded loaded = test::sidecar_settings(text);
  REQUIRE(loaded.errors.empty());
  return loaded.config.haproxy;
}

std::ptrdiff_t count_seen(const Findings& all, std::string_view part) {
  return std::count_if(all.begin(), all.end(),
                       [part](const admin::Finding& one) { return test::contains(one.seen, part); });
}

struct Review {
  [[nodiscard]] haproxy::Configuration parsed() const { return haproxy::Configuration::read({&file, 1}, {}); }

  haproxy::ConfigFile file{"a.cfg", "defaults\n  mode http\nbackend web\n"};
  config::Haproxy settings = settings_from("haproxy.default_backend = 'web'");
  admin::SidecarSetup setup = setup_of(settings, "/admin.sock");
  ConfigContext context;
};

TEST_CASE("the setup has each backend of the settings once, sorted, with its own options") {
  const config::Haproxy settings = settings_from("haproxy.backend.api.server_options = 'maxconn 9'");
  admin::SidecarSetup setup = setup_of(settings, "/admin.sock");
  REQUIRE(setup.backends.size() == 2);
  const admin::BackendSetup& api = setup.backends[0];
  CHECK(api.name == "api");
  CHECK(api.server_options == "maxconn 9");
  CHECK_FALSE(api.options_are_built_in);
  CHECK(setup.backends[1].options_are_built_in);
  CHECK(&backend_in(setup, settings, "api") == &api);
}

TEST_CASE("a backend counts its tasks and the range of their weights") {
  admin::BackendSetup backend;
  count_task(backend, 50);
  count_task(backend, 20);
  CHECK(backend.tasks == 2);
  CHECK(backend.weight_min == 20);
  CHECK(backend.weight_max == 50);
}

TEST_CASE_FIXTURE(Review, "unreadable files are an error only if servers should inherit from them") {
  CHECK(review_unread_config("", setup).empty());
  setup.inherits_default_server = false;
  const Findings found = review_unread_config("permission denied", setup);
  REQUIRE(found.size() == 1);
  CHECK(found[0].severity == admin::kInfo);
  CHECK(found[0].setup == setup);
  setup.inherits_default_server = true;
  CHECK(review_unread_config("permission denied", setup).back().severity == admin::kError);
}

TEST_CASE_FIXTURE(Review, "each doubt about the files adds a finding") {
  Findings found = review_loaded_config(parsed(), context, setup);
  const std::size_t certain = found.size();
  context.problem = "wrong path";
  context.is_guess = true;
  context.edited_file = "a.cfg";
  add_new_findings(review_loaded_config(parsed(), context, setup), found);
  CHECK(found.size() == certain + 3);
  for (const char* part : {"wrong path", "cannot be seen from here", "changed after HAProxy started"}) {
    CHECK(count_seen(found, part) == 1);
  }
}

TEST_CASE_FIXTURE(Review, "the limit on findings drops no error for a warning") {
  for (int i = 1; i < 150; ++i) {
    const std::string name = "web" + std::to_string(i);
    file.text += "backend " + name + "\n";
    backend_in(setup, settings, name);
  }
  const Findings found = review_loaded_config(parsed(), context, setup);
  CHECK(count_seen(found, "has no hold") == 150);
  CHECK(count_seen(found, "more findings are not listed") == 1);
}

TEST_CASE_FIXTURE(Review, "an error that an edit corrects is reported until the reload") {
  Findings loaded = review_loaded_config(parsed(), context, setup);
  loaded.push_back({"a.cfg:1", "old error", "", "", admin::kError});
  loaded.push_back({"a.cfg:2", "old warning", "", "", admin::kWarning});
  const Findings found = review_edited_config(parsed(), "b.cfg", context, setup, loaded);
  CHECK(count_seen(found, "has no hold") == 1);
  CHECK(count_seen(found, "old error") == 1);
  CHECK(count_seen(found, "old warning") == 0);
  CHECK(found.back().about == "b.cfg");

  // `loaded` holds the findings from an earlier reading of a.cfg. If a.cfg had already been edited since HAProxy
  // started, HAProxy may never have run the version with the old error, so that error is not reported.
  context.edited_file = "a.cfg";
  CHECK(count_seen(review_edited_config(parsed(), "b.cfg", context, setup, loaded), "old error") == 0);
}

}  // namespace

}  // namespace shoal::doctor::config_findings_test
