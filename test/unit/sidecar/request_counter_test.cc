#include "sidecar/request_counter.h"

#include <doctest/doctest.h>

#include "parts.h"

namespace request_counter_test {

using namespace shoal;
using namespace shoal::sidecar;

TEST_CASE_FIXTURE(ConnectedParts, "Requests are counted on demand, in the backends that have servers of ours") {
  RequestCounter counter(table, slots, "shoal-");
  backends.on_configuration(
      "# pxname,svname,iid,cookie,mode,algo,\nshoal,BACKEND,3,,http,roundrobin,\n"
      "other,BACKEND,4,,http,roundrobin,\n",
      report);
  const std::uint32_t dynamic = add_serving(1);
  const std::uint32_t in_slot = add_serving(2);
  slots[slots.find_or_add(table[in_slot].backend_number, 5)].server = in_slot;
  CHECK(!counter.add_queries(now, backends, session));
  counter.set_wanted(true);
  REQUIRE(counter.add_queries(now, backends, session));
  CHECK(send() == std::vector<std::string>{"show stat 3 4 -1"});
  CHECK(counter.counted_at() == kNever);
  counter.on_reply(
      now, "# pxname,svname,qcur,scur,stot,\nshoal,shoal-t1-1,1,2,30,\nshoal,shoal-5,0,4,50,\nshoal,shoal-6,0,9,9,\n");
  CHECK(counter.counted_at() == now);
  CHECK(table[dynamic].requests.current() == 3);
  CHECK(table[in_slot].requests.total() == 50);
}

}  // namespace request_counter_test
