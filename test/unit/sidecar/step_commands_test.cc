#include "sidecar/runtime/step_commands.h"

#include <doctest/doctest.h>

#include "parts.h"

namespace step_commands_test {

using namespace shoal;
using namespace shoal::sidecar;

struct Fixture : Parts {
  std::string text_of(Step step) {
    std::uint64_t hash = 0;
    out.would_send.clear();
    REQUIRE(log_dry_run(commands_of({row, 50, step}, table[row], context), 0, hash, out.would_send));
    std::string text;
    for (const WouldSend& line : out.would_send) text += std::string(line.text.view()) + "; ";
    return text;
  }

  std::uint32_t row = add_row(1);
  PoolFact backend;
  StepContext context{haproxy::traits_of("2.6.12"), options.server_options, *haproxy::ServerName::parse("s"),
                      endpoint_number(1), &backend};
};

TEST_CASE_FIXTURE(Fixture, "A new server is added with weight 0, and gets its weight last") {
  const std::string text = text_of(Step::kAdd);
  CHECK(text.starts_with("add server shoal/s 10.0.0.1:8080 "));
  CHECK(text.find(" weight 0") != std::string::npos);
  CHECK(text.ends_with("; enable server shoal/s; set server shoal/s weight 50; "));
}

TEST_CASE_FIXTURE(Fixture, "A server loses its weight before it goes into maintenance") {
  table[row].observe(now, shown_at(1));
  CHECK(text_of(Step::kTakeOut) == "set server shoal/s weight 0; set server shoal/s state maint; ");
  table[row].observe(now, shown_at(1, 0, 0));
  CHECK(text_of(Step::kDrain) == "set server shoal/s state drain; ");
}

TEST_CASE_FIXTURE(Fixture, "A slot gets its address in one step, and requests in another") {
  Slot slot;
  context.slot = &slot;
  CHECK(text_of(Step::kAdd) == "set server shoal/s addr 10.0.0.1 port 8080; ");
  CHECK(text_of(Step::kBringUp) == "set server shoal/s state ready; set server shoal/s weight 50; ");
}

TEST_CASE_FIXTURE(Fixture, "A dry run logs the same commands once, and waits for room") {
  const StepCommands commands = commands_of({row, 50, Step::kDelete}, table[row], context);
  std::uint64_t hash = 0;
  FixedVector<WouldSend> lines(2);
  CHECK(log_dry_run(commands, 0, hash, lines));
  CHECK(log_dry_run(commands, 0, hash, lines));
  CHECK(lines.size() == 1);
  CHECK(!log_dry_run(commands_of({row, 50, Step::kPurgeIdle}, table[row], context), 0, hash, lines));
}

}  // namespace step_commands_test
