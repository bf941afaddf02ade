#include "sidecar/runtime/batch.h"

#include <doctest/doctest.h>

#include "parts.h"

namespace batch_test {

using namespace shoal;
using namespace shoal::sidecar;

struct Fixture : ConnectedParts {
  void add_steps() {
    const auto commands_for = [&](const PlannedStep& step) {
      const Server& server = table[step.row];
      return commands_of(step, server, {session.traits(), options.server_options, server.name, endpoint_number(1)});
    };
    batch.add_steps(commands_for, [](Server&, const haproxy::Command&, bool is_added) { CHECK(is_added); });
  }
};

TEST_CASE_FIXTURE(Fixture, "All servers are added before one serves, and one leaves after that") {
  batch.plan({add_serving(1), 0, Step::kTakeOut}, 2);
  batch.plan({add_row(2), 50, Step::kAdd}, 4);
  batch.plan({add_row(3), 50, Step::kAdd}, 4);
  add_steps();
  std::string order;
  for (const std::string& line : send()) {
    if (line.starts_with("add server")) order += "add ";
    if (line.starts_with("enable dynamic-cookie")) order += "cookies ";
    if (line.ends_with("weight 50")) order += "serve ";
    if (line.ends_with("state maint")) order += "leave ";
  }
  CHECK(order == "add add cookies serve serve leave ");
  CHECK(batch.last_sent() == 1);
  CHECK(batch.number() == 2);
}

TEST_CASE_FIXTURE(Fixture, "Single rows are asked for only where that is cheaper than the table") {
  const std::uint32_t row = add_serving(1);
  batch.plan({row, 0, Step::kTakeOut}, 2);
  CHECK(!batch.can_query_rows());
  for (std::uint32_t host = 2; host <= options.rows_for_a_question; ++host) add_serving(host);
  REQUIRE(batch.can_query_rows());
  batch.query_rows();
  CHECK(table[row].retry.expects_row());
  const std::vector<std::string> lines = send();
  // lines[0] waits for HAProxy's threads, so that the counters that lines[1] reads are up to date.
  REQUIRE(lines.size() == 2);
  CHECK(lines[1] == "show stat shoal 4 1");
}

TEST_CASE_FIXTURE(Fixture, "Steps leave room for the queries that follow them") {
  std::size_t commands = 0;
  for (; batch.has_room_for_step(); commands += kStepCommandsMax) batch.plan({}, kStepCommandsMax);
  CHECK(commands > options.session.batch_commands_max / 2);
  CHECK(commands + Batch::kRowQueriesMax + Batch::kDrainPollsMax < options.session.batch_commands_max);
}

}  // namespace batch_test
