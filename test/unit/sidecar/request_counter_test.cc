#include "sidecar/runtime/request_counter.h"

#include <doctest/doctest.h>

#include "parts.h"

namespace request_counter_test {

using namespace shoal;
using namespace shoal::sidecar;
using Lines = std::vector<std::string>;

struct Counting : ConnectedParts {
  Counting() {
    backends.on_configuration(
        "# pxname,svname,iid,cookie,mode,algo,\nshoal,BACKEND,3,,http,roundrobin,\n"
        "other,BACKEND,4,,http,roundrobin,\n",
        report);
  }
  Lines ask(bool reads_table = false) {
    return counter.add_queries(now, reads_table, backends, session) ? send() : Lines{};
  }
  void tell_info(std::uint32_t streams, std::uint64_t clients) {
    haproxy::Info info;
    info.streams = streams;
    info.connections = clients;
    counter.on_info(info);
  }
  void tell_backend(int requests, int errors) {
    counter.on_backends(now, "# pxname,svname,qcur,scur,stot,hrsp_5xx,\nother,BACKEND,0,0,7,7,\nshoal,BACKEND,0,0," +
                                 std::to_string(requests) + "," + std::to_string(errors) + ",\n");
  }

  RequestCounter counter{options, table, slots};
  const std::string head = "# pxname,svname,qcur,scur,stot,hrsp_2xx,hrsp_5xx,\n";
};

TEST_CASE_FIXTURE(Counting, "Requests are counted on demand, in the backends that have servers of ours") {
  const std::uint32_t dynamic = add_serving(1);
  const std::uint32_t in_slot = add_serving(2);
  slots[slots.find_or_add(table[in_slot].backend_number, 5)].server = in_slot;
  CHECK(ask().empty());
  counter.set_wanted(true);
  CHECK(ask() == Lines{"show stat 3 4 -1"});
  CHECK(counter.counted_at() == kNever);
  const auto reading = counter.on_servers(
      now, "# pxname,svname,qcur,scur,stot,\nshoal,shoal-t1-1,1,2,30,\nshoal,shoal-5,0,4,50,\nshoal,shoal-6,0,9,9,\n");
  CHECK(reading.rows.size() == 2);
  CHECK(counter.counted_at() == now);
  CHECK(table[dynamic].traffic().in_flight() == 3);
  CHECK(table[in_slot].traffic().total() == 50);
}

TEST_CASE_FIXTURE(Counting, "Without servers there is nothing to ask, and nothing to wait for") {
  tell_info(1, 1);
  counter.set_wanted(true);
  CHECK(ask().empty());
  CHECK(counter.counted_at() == now);
  CHECK(counter.next_deadline() == kNever);
}

TEST_CASE_FIXTURE(Counting, "Counters are read while there is traffic, and not when there is none") {
  add_serving(1);
  // HAProxy's stream counter has risen, but no client is connected. That does not prove traffic, because connections to
  // the runtime socket also count as streams, so no extra poll is scheduled.
  tell_info(1, 0);
  CHECK(counter.next_deadline() == kNever);
  CHECK(ask(true) == Lines{"show stat -1 2 -1"});
  tell_backend(0, 0);
  CHECK(ask(true).empty());
  now += 1s;
  tell_info(1, 5);  // Five clients are connected, but send no requests.
  CHECK(counter.next_deadline() == kNever);
  tell_info(2, 5);
  CHECK(ask() == Lines{"show stat -1 2 -1"});
  tell_backend(1, 0);
  CHECK(ask() == Lines{"show stat 3 4 -1"});
  CHECK(counter.next_deadline() == now + 1s);
  now += 1s;
  CHECK(ask() == Lines{"show stat -1 2 -1"});
  tell_backend(1, 0);
  CHECK(counter.next_deadline() == kNever);
}

TEST_CASE_FIXTURE(Counting, "A large backend is read less often, and sooner again while it has failures") {
  options.eject.by_default = true;
  std::string reply = head;
  for (std::uint32_t host = 1; host <= 392; ++host) {
    add_serving(host);
    reply += "shoal,shoal-t" + std::to_string(host) + "-1,0,0,0,0,0,\n";
  }
  counter.on_servers(now, reply);
  const auto seconds_for_ten = [&](int errors_a_tick) {
    const Instant begun = now;
    for (int reads = 0, tick = 1; reads < 10; now += 100ms, ++tick) {
      tell_backend(tick, tick * errors_a_tick);
      const Lines lines = ask();
      reads += !lines.empty() && lines.back() == "show stat 3 4 -1" ? 1 : 0;
    }
    return (now - begun) / 1s;
  };
  CHECK(seconds_for_ten(0) == 18);
  CHECK(seconds_for_ten(1) <= 8);
}

TEST_CASE_FIXTURE(Counting, "A backend's totals only grow, and a server that owes answers is read on") {
  const std::uint32_t number = table[add_serving(1)].backend_number;
  for (const char* counts : {"0,0,50,40,10", "0,0,60,48,12", "0,0,3,2,1"}) {
    counter.on_servers(now, head + "shoal,shoal-t1-1," + counts + ",\n");
  }
  CHECK(counter.totals(number).requests == 13);
  CHECK(counter.totals(number).errors == 3);
  CHECK(counter.next_deadline() == kNever);
  counter.on_servers(now, head + "shoal,shoal-t1-1,0,3,6,2,1,\n");
  CHECK(ask() == Lines{"show stat 3 4 -1"});
}

TEST_CASE("Only as many servers have request statistics as can be counted, and a new one inherits none") {
  ServerTable table(ServerTable::kCountedMax + 1, 1);
  for (std::size_t i = 0; i < table.capacity(); ++i) {
    Server& server =
        table[table.find_or_add(backend_named("web"), *haproxy::ServerName::parse("s" + std::to_string(i)))];
    REQUIRE((table.stats_of(server) != nullptr) == (i < ServerTable::kCountedMax));
  }
  haproxy::CountRow row;
  row.in_flight = 3;
  table[7].stats->traffic.on_counters({}, row);
  table.erase(7);
  REQUIRE(table.stats_of(table[ServerTable::kCountedMax]) != nullptr);
  CHECK(table[ServerTable::kCountedMax].traffic().in_flight() == 0);
}

}  // namespace request_counter_test
