#include "sidecar/table/server_status.h"

#include <doctest/doctest.h>

#include "parts.h"

namespace server_status_test {

using namespace shoal;
using namespace shoal::sidecar;

TEST_CASE_FIXTURE(Parts, "A server is called drained only where that is known") {
  const std::uint32_t row = add_serving(1);
  const auto is_drained = [&](const Server* server, Visibility visibility) {
    announce::Standing status;
    status.out = status.drained = true;
    add_to_status(status, task_in(row), server, true, visibility, "shoal-");
    return status.drained;
  };
  CHECK(is_drained(nullptr, Visibility::kRead));
  CHECK(!is_drained(nullptr, Visibility::kConnected));
  CHECK(!is_drained(nullptr, Visibility::kSilent));
  CHECK(is_drained(&table[row], Visibility::kGone));
  CHECK(!is_drained(&table[row], Visibility::kRead));
  table[row].observe(now, shown_at(1, 1, 0));
  CHECK(!is_drained(&table[row], Visibility::kRead));
  table[row].observe_drained();
  CHECK(is_drained(&table[row], Visibility::kRead));
}

TEST_CASE_FIXTURE(Parts, "The reason names what keeps a server out") {
  const std::uint32_t row = add_serving(1);
  const auto reason = [&](const Server* server) {
    announce::Standing status;
    explain_server(status, task_in(row), server, false, "/run/haproxy.sock", options);
    return std::string(status.reason_text.view());
  };
  CHECK(reason(&table[row]).empty());
  CHECK(reason(nullptr) == "the sidecar's table of servers is full");
  table[row].observe(now, shown_at(1, 1));
  CHECK(reason(&table[row]).ends_with("undo with `set server shoal/shoal-t1-1 state ready`"));
  haproxy::ServerRow down = shown_at(1);
  down.op_state = 0;
  table[row].observe(now, down);
  CHECK(reason(&table[row]) == "HAProxy's health check of 10.0.0.1:8080 fails");
}

}  // namespace server_status_test
