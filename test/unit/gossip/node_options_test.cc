#include "gossip/node_options.h"

#include <doctest/doctest.h>

namespace shoal::gossip::node_options_test {
namespace {

TEST_CASE("a timing that is set overrides only that part of the profile") {
  config::Config settings;
  settings.gossip.profile = config::Profile::kWan;
  settings.gossip.timing.probe_interval = 17s;
  const swim::Timing timing = node_options(settings, {}).swim.timing;
  CHECK(timing.probe_interval == 17s);
  CHECK(timing.probe_timeout == swim::wan_timing().probe_timeout);
}

TEST_CASE("a node without gossip ignores the cluster's settings") {
  config::Config settings;
  settings.gossip.members_max = 500;
  settings.gossip.label = "blue";
  CHECK(node_options(settings, {}).swim.members_max == 500);
  CHECK_FALSE(node_options(settings, {}).swim.label.empty());
  settings.gossip.enabled = false;
  CHECK(node_options(settings, {}).swim.members_max == 16);
  CHECK(node_options(settings, {}).swim.label.empty());
}

TEST_CASE("a sidecar describes updates, and tries its seeds twice as often as a task") {
  config::Config settings;
  settings.role = config::Role::kSidecar;
  CHECK(node_options(settings, {}).describes_updates);
  CHECK(seed_options(settings).keep_interval == 30s);
  settings.role = config::Role::kTask;
  CHECK_FALSE(node_options(settings, {}).describes_updates);
  CHECK(seed_options(settings).keep_interval == 60s);
}

}  // namespace

}  // namespace shoal::gossip::node_options_test
