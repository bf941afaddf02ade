#include "sidecar/policy/traffic.h"

#include <doctest/doctest.h>

namespace traffic_test {

using namespace shoal;
using namespace shoal::sidecar;

struct Reading {
  Reading() {
    row.is_http = true;
    row.id = 7;
    traffic.on_added(now);
  }
  void read(Duration later, std::uint64_t good = 0, std::uint64_t bad = 0) {
    now += later;
    row.totals.started += good + bad;
    row.totals.answered += good;
    row.totals.status_5xx += bad;
    traffic.on_counters(now, row);
  }
  Instant now = Instant{} + 1h;
  haproxy::CountRow row;
  ServerTraffic traffic;
};

TEST_CASE_FIXTURE(Reading, "Counters that begin again count from 0, and those of an unknown past not at all") {
  read(1s, 90, 10);
  CHECK(traffic.last().requests == 100);
  row.totals = {};
  read(1s, 4, 1);
  CHECK(traffic.last().requests == 5);
  traffic.on_process_replaced();
  read(1s, 1000, 1000);
  CHECK(traffic.last().requests == 0);
  row.id = 8;  // A different server id means that these counters belong to another HAProxy server.
  read(1s, 1000, 1000);
  CHECK(traffic.last().requests == 0);
  CHECK(traffic.recent(now).errors == 11);
  read(1s, UINT64_MAX / 2);
  CHECK(traffic.last().requests == 1 << 24);
}

TEST_CASE_FIXTURE(Reading, "A response that is retried elsewhere counts once") {
  row.totals = {.started = 5, .answered = 1, .broken = 1, .retries = 3, .redispatches = 3};
  read(1s);
  CHECK(traffic.last().requests == 5);
  CHECK(traffic.last().retries == 3);
  CHECK(traffic.last().errors == 1);
}

TEST_CASE_FIXTURE(Reading, "In TCP mode a connection counts when it ends") {
  row.is_http = false;
  row.totals.started = row.in_flight = 7;
  read(1s);
  CHECK(traffic.last().requests == 0);
  CHECK(traffic.waiting_since() == kNever);
  row.in_flight = 2;
  row.totals.broken = 1;
  read(1s);
  CHECK(traffic.last().requests == 5);
  CHECK(traffic.last().errors == 1);
}

TEST_CASE_FIXTURE(Reading, "The rate is right from the first seconds on, however seldom the counters are read") {
  for (const Duration pause : {200ms, 1000ms, 4700ms}) {
    now += 1h + 3s;
    read(0s);
    for (Duration gone{}; gone < 4min; gone += pause) {
      read(pause, static_cast<std::uint64_t>(pause / 10ms));
      if (pause > 1s && gone < 20s) continue;
      const auto rate = traffic.recent(now).requests * std::int64_t{1000} / to_ms(traffic.recent_span(now));
      if (gone >= 1s) CHECK((rate >= 98 && rate <= 102));
    }
    CHECK(traffic.bucket(now, ServerTraffic::kBuckets - 1).requests >= 990);
    CHECK(traffic.recent(now + 20s).requests == 0);
    CHECK(traffic.bucket(now + 1min, 8).requests >= 990);
    CHECK(traffic.bucket(now + 1h, 8).requests == 0);
  }
}

TEST_CASE_FIXTURE(Reading, "A few errors are not failing, a tenth of all is") {
  read(1s, 0, 2);
  CHECK(!traffic.is_failing(now));
  read(1s, 100, 8);
  CHECK(!traffic.is_failing(now));
  read(1s, 0, 3);
  CHECK(traffic.is_failing(now));
  CHECK(!traffic.is_failing(now + 20s));
}

TEST_CASE_FIXTURE(Reading, "Unanswered requests add up until an answer, or until their clients are gone") {
  const auto pile_up = [&] {
    row.totals.started += row.in_flight = 3;
    read(1s);
    CHECK(traffic.waiting_since() == now);
  };
  pile_up();
  read(5s);
  CHECK(traffic.waiting_since() == now - 5s);
  read(1s, 0, 1);
  CHECK(traffic.unanswered() == 0);
  pile_up();
  row.in_flight = 0;
  read(1s);
  CHECK(traffic.waiting_since() == kNever);
}

}  // namespace traffic_test
