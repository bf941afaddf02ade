// Tests which servers the sidecar writes into haproxy.cfg. Also tests haproxy.mode = "reload", in which the sidecar
// uses the runtime socket only for reading.
#include <doctest/doctest.h>

#include "harness.h"
#include "written_file.h"

namespace core_file_test {

using namespace shoal;
using namespace shoal::sidecar;

namespace {

Options reading() {
  Options options = Harness::default_options();
  options.reads_only = true;
  return options;
}

}  // namespace

TEST_CASE("Who serves is in the file; who departs is out of it at once") {
  Harness h;
  WrittenFile file(h);
  h.serve("a", 1);
  h.serve("b", 2);
  CHECK(file.write() == "shoal-a-1 shoal-b-1");
  const std::uint64_t before = h.core->file_changes();
  h.depart("a", 1, 2);
  CHECK(h.core->file_changes() != before);
  CHECK(file.write() == "shoal-b-1");
}

TEST_CASE("A restarted HAProxy that has its servers from the file is told only their health") {
  Harness h;
  WrittenFile file(h);
  h.serve("a", 1);
  h.serve("b", 2);
  file.write();
  h.haproxy().commands.clear();
  file.reload();
  h.run(30s);
  CHECK(!h.haproxy().commands.empty());
  for (const std::string& command : h.haproxy().commands) CHECK(command.ends_with(" health up"));
  CHECK(h.standing("a").in_rotation);
  CHECK(h.haproxy().serving("shoal") == 2);
}

TEST_CASE("A restarted sidecar leaves in the file whom it has not had time to hear of") {
  Harness h;
  WrittenFile file(h);
  h.serve("a", 1);
  h.serve("b", 2);
  file.write();
  h.start_sidecar();
  CHECK(file.write() == "shoal-a-1 shoal-b-1");
  h.run(1s);
  CHECK(file.write() == "shoal-a-1 shoal-b-1");
  h.member("a", 1);
  h.announce("a", Harness::word(1, 1));
  h.cluster_ready();
  h.run(2min);  // Task b never announces itself again, and its port refuses connections.
  CHECK(file.write() == "shoal-a-1");
}

TEST_CASE("One that failed stays in the file for as long as the floor holds it") {
  Harness h;
  WrittenFile file(h);
  h.leaving_result = ConnectResult::kTimedOut;
  for (int i = 1; i <= 2; ++i) h.serve("web-" + std::to_string(i), i);
  for (int i = 1; i <= 2; ++i) h.member("web-" + std::to_string(i), i, MemberStatus::kFailed);
  h.run(10s);
  CHECK(file.write() == "shoal-web-2-1");
  h.leaving_result = ConnectResult::kRefused;
  h.run(10s);
  CHECK(file.write().empty());
}

TEST_CASE("With reloads HAProxy is told nothing, and a task is accepted and drained by what its processes show") {
  Harness h(reading());
  WrittenFile file(h);
  h.run(10ms);
  h.member("a", 1);
  h.announce("a", Harness::word(1, 1));
  h.run(5s);
  CHECK(!h.standing("a").in_rotation);
  CHECK(h.standing("a").reason == announce::Reason::kRetry);
  CHECK(file.write() == "shoal-a-1");
  file.reload();
  h.run(1s);
  CHECK(h.standing("a").in_rotation);
  CHECK(are_loaded(*h.core, file.servers));
  h.haproxy().find("shoal", "shoal-a-1")->sessions = 1;
  h.depart("a", 1, 2);
  h.run(1s);
  CHECK(!h.standing("a").out);
  CHECK(file.write().empty());
  CHECK(!are_loaded(*h.core, file.servers));
  file.reload();
  h.run(1s);
  CHECK(h.standing("a").out);
  CHECK(!h.standing("a").drained);  // The old HAProxy process still has a request in flight for this server.
  CHECK(h.standing("a").in_flight == 1);
  h.haproxy().find_old("shoal", "shoal-a-1")->sessions = 0;
  h.run(1s);
  CHECK(h.standing("a").drained);
  CHECK(h.haproxy().commands.empty());
}

TEST_CASE("No drain is confirmed during the sidecar's own reload, unless that is stuck") {
  Harness h;
  h.serve("a", 1);
  h.core->follow_file(h.now, {0, {}, OwnReload::kLoading});
  h.depart("a", 1, 2);
  h.run(1s);
  CHECK(h.standing("a").out);
  CHECK_FALSE(h.standing("a").drained);
  h.run(UnseenLoads::kStageCountsFor);
  h.core->follow_file(h.now, {0, {}, OwnReload::kLoading});
  CHECK(h.standing("a").drained);
}

TEST_CASE("A line that no process has shown delays its task's drain, and one that was shown does not") {
  for (const bool was_shown : {false, true}) {
    Harness h(was_shown ? Harness::default_options() : reading());
    h.member("a", 1);
    h.announce("a", Harness::word(1, 1));
    h.run(1s);
    const std::vector<haproxy::FileServer> lines = file_servers(h.now, *h.core, {});
    REQUIRE(lines.size() == 1);
    h.core->follow_file(h.now, {1, lines});
    h.depart("a", 1, 2);
    h.run(1s);
    h.core->follow_file(h.now, {2, {}});
    CHECK(h.standing("a").drained == was_shown);
    h.run(UnseenLoads::kLoadTakes);
    h.core->follow_file(h.now, {2, {}});
    CHECK(h.standing("a").drained);
  }
}

}  // namespace core_file_test
