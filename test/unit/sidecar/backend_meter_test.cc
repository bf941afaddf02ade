#include "sidecar/runtime/backend_meter.h"

#include <doctest/doctest.h>

#include "parts.h"

namespace shoal::sidecar::backend_meter_test {
namespace {

using Kind = haproxy::SessionEvent::Kind;

std::string row(const char* server, int requests, int errors = 0, int others = 0, int active = 0) {
  return "shoal," + std::string(server) + ",0,0," + std::to_string(requests) + ",0," + std::to_string(errors) + "," +
         std::to_string(others) + "," + std::to_string(active) + ",\n";
}

struct Metering : ConnectedParts {
  /// Starts with an HAProxy that has already served 5000 requests before the sidecar started.
  Metering() {
    options.meters_backends = options.publishes_traffic = true;
    add_serving(1);
    add_serving(2);
    tell(Kind::kReply, row("BACKEND", 5000));
  }
  void tell(Kind kind, const std::string& rows = {}) {
    const std::string reply = "# pxname,svname,qcur,scur,stot,hrsp_2xx,hrsp_5xx,hrsp_other,act,\n" + rows;
    meter.on_event(now, {.kind = kind, .command = haproxy::CommandKind::kShowBackendTraffic, .text = reply});
  }
  void replace() {
    now += std::chrono::seconds(session.info().uptime_sec);
    meter.on_event(now, {.kind = Kind::kUp, .replaced = true});
  }
  BackendTraffic take() {
    TrafficByBackend all;
    meter.take(now, all);
    REQUIRE(all.size() == 1);
    return all.at("shoal");
  }

  BackendMeter meter{options, table, session, false, now};
};

TEST_CASE_FIXTURE(Metering, "Each request is divided by the servers of its time, and static ones share the load") {
  CHECK(take().requests == 0);
  tell(Kind::kReply, row("BACKEND", 5100, 7, 30));
  add_serving(3);
  add_serving(4);
  tell(Kind::kReply, row("BACKEND", 5200, 7, 30));
  tell(Kind::kReply, row("BACKEND", 5300, 7, 30, 10));
  const BackendTraffic traffic = take();
  CHECK(traffic.requests == 300);
  CHECK(traffic.requests_per_task == 50 + 25 + 10);
  CHECK(traffic.errors == 7);  // The 30 requests in hrsp_other, which their clients aborted, do not count as errors.
  CHECK(traffic.tasks == 4);
}

TEST_CASE_FIXTURE(Metering, "A request that was published and is then handed over is not published again") {
  tell(Kind::kRetired);
  tell(Kind::kOldTraffic, row("next", 0) + row("BACKEND", 5010));
  CHECK(take().requests == 10);
  tell(Kind::kOldTraffic, row("next", 4, 1) + row("BACKEND", 5010, 1));
  CHECK(take().requests == 0);
  replace();
  tell(Kind::kReply, row("BACKEND", 6, 1));
  const BackendTraffic traffic = take();
  CHECK(traffic.requests == 2);
  CHECK(traffic.errors == 1);
  CHECK(meter.clients_of("shoal")->requests() == 12);
}

TEST_CASE_FIXTURE(Metering, "The total of the clients' requests does not fall when requests are handed over") {
  tell(Kind::kRetired);
  tell(Kind::kOldTraffic, row("next", 0) + row("BACKEND", 5010, 2));
  tell(Kind::kOldTraffic, row("next", 4) + row("BACKEND", 5010, 2));
  const ClientTraffic& clients = *meter.clients_of("shoal");
  CHECK(clients.requests() == 10);
  now += 20s;
  tell(Kind::kOldTraffic, row("next", 4) + row("BACKEND", 5015, 2));
  CHECK(clients.bucket(now, 0).requests == 1);
  CHECK(clients.bucket(now, 1).requests == 0);
  CHECK(clients.bucket(now, 2).failures == 2);
  CHECK(clients.bucket(now + 3min, 17).requests == 0);
}

TEST_CASE_FIXTURE(Metering, "Failures in the stick table count once, and those of a long gap are no burst") {
  const auto tell_table = [this](int count) {
    const std::string reply = "# table: shoal_closed, type: string, size:2048, used:1\n0x5a0: key=shoal use=0 exp=0 " +
                              ("shard=0 http_req_cnt=" + std::to_string(count)) + "\n";
    meter.on_event(now, {.kind = Kind::kReply, .command = haproxy::CommandKind::kShowFailures, .text = reply});
  };
  tell(Kind::kDown);
  now += 10min;
  tell(Kind::kUp);
  tell_table(40);
  tell(Kind::kReply, row("BACKEND", 5000));
  tell_table(43);
  tell(Kind::kReply, row("BACKEND", 0));  // Somebody has cleared the counters.
  tell_table(43);
  const BackendTraffic traffic = take();
  CHECK(traffic.requests == 3);
  CHECK(traffic.errors == 3);
  CHECK(traffic.requests_per_task == 0);
  CHECK(meter.clients_of("shoal")->failures() == 3);
}

TEST_CASE_FIXTURE(Metering, "Counters that a new process has inherited are not new requests") {
  replace();
  tell(Kind::kReply, row("BACKEND", 5000));
  tell(Kind::kReply, row("BACKEND", 5003));
  CHECK(take().requests == 3);
}

TEST_CASE_FIXTURE(Metering, "A HAProxy that cannot be asked is not called idle, and its return is no burst") {
  take();
  tell(Kind::kDown);
  now += 1s;
  CHECK(take().requests == 0);
  now += 10min;
  TrafficByBackend all;
  meter.take(now, all);
  CHECK(all.empty());
  tell(Kind::kUp);
  tell(Kind::kReply, row("BACKEND", 90'000));
  tell(Kind::kReply, row("BACKEND", 90'020));
  CHECK(take().requests == 20);
}

}  // namespace
}  // namespace shoal::sidecar::backend_meter_test
