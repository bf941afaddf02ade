#include "status/haproxy_file/file_blockers.h"

#include <doctest/doctest.h>

#include <algorithm>
#include <string>

#include "unit/sidecar/written_file.h"

namespace shoal::status::file_blockers_test {
namespace {

using sidecar::ConfigSync;

sidecar::Options reading_only() {
  sidecar::Options options = sidecar::Harness::default_options();
  options.reads_only = true;
  return options;
}

/// Bench simulates a sidecar that gives HAProxy its servers only by writing haproxy.cfg. The cluster starts with one
/// task.
struct Bench {
  Bench() {
    settings.mode = config::Mode::kReload;
    settings.sockets.resize(1);
    h.cluster_ready();
    add_task("a", 1);
  }
  void add_task(std::string_view name, int host) {
    h.member(name, host);
    h.announce(name, sidecar::Harness::word(1, 1));
    h.run(3s);
    file.write();
    sync.on_servers_changed(h.now);
  }
  void begin_write() { REQUIRE(sync.begin(std::max(h.now, sync.next_deadline()), file.servers)); }
  void write(const std::string& backend = "shoal") {
    sync.on_template_read(h.now, "backend " + backend + "\n  # shoal: servers\n");
    begin_write();
    REQUIRE(sync.on_checked(h.now, ConfigSync::Check::kPassed, ""));
    sync.on_written(h.now);
  }
  /// Returns the causes of all blockers, the problems that keep the sidecar from updating HAProxy. A cause is followed
  /// by " (not ready)" if it fails the sidecar's readiness check.
  std::string causes() {
    blockers.compare(h.now, [this] { return file.servers; });
    admin::Blockers found;
    blockers.add_to(found);
    std::string text;
    for (const admin::Blocker& blocker : found)
      text.append(blocker.cause).append(blocker.fails_ready ? " (not ready)" : "");
    return text;
  }

  config::Haproxy settings;
  sidecar::Harness h{reading_only()};
  sidecar::WrittenFile file{h};
  ConfigSync sync{{"shoal-", [](std::string_view) { return std::string_view("check"); }}, Rng(1)};
  FileBlockers blockers{settings, *h.core, sync, nullptr};
};

TEST_CASE("A bad template fails readiness only while there is no good one to fall back on") {
  Bench b;
  b.sync.on_template_read(b.h.now, Error{0, "unreadable"});
  CHECK(b.causes() == "template (not ready)");
  b.write();
  CHECK(b.causes().empty());
  b.sync.on_template_read(b.h.now, Error{0, "unreadable"});
  CHECK(b.causes() == "template");
}

TEST_CASE("A file that cannot be written fails readiness only if HAProxy depends on it") {
  for (const config::Mode mode : {config::Mode::kReload, config::Mode::kRuntime}) {
    Bench b;
    b.settings.mode = mode;
    b.write();
    b.add_task("b", 2);
    b.begin_write();
    b.sync.on_write_failed(b.h.now, "disk full");
    CHECK(b.causes() == std::string(mode == config::Mode::kReload ? "config_file (not ready)" : "config_file"));
  }
}

TEST_CASE("A template without a marker for the only backend is a blocker, and no server is awaited") {
  Bench b;
  b.write("other");
  CHECK(b.causes() == "template (not ready)");
  CHECK(!b.blockers.awaits_first_servers());
}

TEST_CASE("A HAProxy that does not load the file becomes a blocker after a while, until it does") {
  Bench b;
  b.write();
  CHECK(b.causes().empty());
  CHECK(b.blockers.awaits_first_servers());
  b.h.run(sidecar::LoadCheck::kLoadsWithin);
  CHECK(b.causes() == "not_loaded (not ready)");
  b.file.reload();
  b.h.run(5s);
  CHECK(b.causes().empty());
  CHECK(!b.blockers.awaits_first_servers());
}

}  // namespace
}  // namespace shoal::status::file_blockers_test
