#include "gossip/refusal_counts.h"

#include <doctest/doctest.h>

#include "support/lone_node.h"
#include "support/tapped_log.h"
#include "support/texts.h"

namespace shoal::gossip::refusal_counts_test {
namespace {

TEST_CASE("the metrics get every reason, and the log only those that have occurred") {
  test::LoneNode me;
  test::TappedLog captured;
  log_refusals(me.node, captured.log);
  CHECK(captured.take().empty());
  int zeros = 0;
  each_refusal(me.node, [&](std::string_view, std::uint64_t count) { zeros += count == 0 ? 1 : 0; });
  CHECK(zeros > static_cast<int>(swim::Refusal::kCount));

  me.hear(as_bytes("not gossip"));
  log_refusals(me.node, captured.log);
  const std::string line = captured.take();
  CHECK(test::contains(line, "=1"));
  CHECK_FALSE(test::contains(line, "=0"));
}

}  // namespace

}  // namespace shoal::gossip::refusal_counts_test
