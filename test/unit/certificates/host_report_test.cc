#include "certificates/report/host_report.h"

#include <doctest/doctest.h>

#include <set>

#include "support/texts.h"

namespace shoal::certificates::host_report_test {
namespace {

using admin::CertificateState;
using test::contains;
using Verdict = HandshakeVerdict;

constexpr std::int64_t kDayMs = 86'400'000;

struct Hosts {
  Hosts() {
    config.proxy.http = Endpoint{{}, 80};
    config.proxy.domains = {"a.test"};
    config.acme.dir = "/acme";
  }
  [[nodiscard]] admin::CertificateRow row(const HostFacts& facts) const {
    return describe_host(facts, orders, config, 2 * kDayMs);
  }
  [[nodiscard]] std::vector<admin::Finding> findings(const std::vector<admin::CertificateRow>& rows) const {
    std::vector<admin::Finding> found;
    add_host_findings(rows, orders, config, found);
    return found;
  }
  void fail(const std::string& name, Cause cause) {
    config.acme.email = "ops@a.test";
    orders.names[name] = {.needs_order = true, .failure = {cause, "it went wrong"}, .order_at_ms = 3 * kDayMs};
  }

  config::Config config;
  OrderReport orders;
  Certificate certificate{{"a.test", "*.a.test"}, kDayMs, 13 * kDayMs};
  Verdict accepted{.kind = Verdict::Kind::kAccepted};
};

}  // namespace

TEST_CASE_FIXTURE(Hosts, "The verdict of the handshake decides a host's state and its finding") {
  CHECK(findings({row({"x.a.test", &certificate, &accepted, "/own.pem"})}).empty());
  CHECK(row({"x.a.test", &certificate, &accepted, "/own.pem"}).name == "*.a.test");
  const Verdict refused{.kind = Verdict::Kind::kRefused, .fault = "the intermediate has expired", .fix = "replace it"};
  const admin::Finding found = findings({row({"a.test", &certificate, &refused, "/own.pem"})}).at(0);
  CHECK((found.severity == admin::kError && contains(found.seen, refused.fault) && contains(found.fix, "/own.pem")));
  const Verdict untrusted{.kind = Verdict::Kind::kUntrusted, .fault = "it is self-signed"};
  CHECK(findings({row({"a.test", &certificate, &untrusted})}).at(0).severity == admin::kWarning);
  CHECK(contains(findings({row({"a.test", &certificate})}).at(0).seen, "still to be made for 1 of the hosts"));
  certificate.not_after_ms = 2 * kDayMs;
  CHECK(row({"a.test", &certificate, &accepted}).state == CertificateState::kRefused);
}

TEST_CASE_FIXTURE(Hosts, "A routed host without a certificate is told what would get it one") {
  CHECK(contains(findings({row({"a.test"})}).at(0).fix, "acme.email or proxy.ca"));
  config.acme.email = "ops@a.test";
  CHECK(contains(row({"b.test"}).fix, "proxy.domains"));
  CHECK(contains(row({"*.a.test"}).fix, "acme.dns"));
  orders.names["a.test"] = {.needs_order = true, .order_at_ms = 3 * kDayMs};
  CHECK(contains(row({"a.test"}).fix, "wait until 1970-01-04"));
}

TEST_CASE_FIXTURE(Hosts, "With the local authority, the advice keeps localhost working and promises nothing false") {
  config.proxy.ca = config::Ca::kLocal;
  config.proxy.domains.clear();
  CHECK(contains(row({"nas.home.arpa"}).fix, "both localhost and its domain"));
  CHECK(contains(row({"*.localhost"}).fix, "*.app.localhost"));
  CHECK(contains(row({.host = "app.localhost", .is_in_local_ca = true}).fix, "on its way"));
  CHECK(contains(row({.host = "typo.localhost", .is_routed = false, .is_in_local_ca = true}).fix, "start a task"));
  CHECK(contains(row({.host = "10.0.0.1", .has_other_default = true}).fault, "the default certificate"));
}

TEST_CASE_FIXTURE(Hosts, "An ordered certificate that is not trusted points to acme.server") {
  config.acme.email = "ops@a.test";
  orders.names["a.test"] = {.order_at_ms = 3 * kDayMs};
  const Verdict untrusted{.kind = Verdict::Kind::kUntrusted, .fault = "its root is unknown", .fix = "complete it"};
  CHECK(contains(row({"a.test", &certificate, &untrusted, "/acme/certificates/a.test.crt"}).fix, "acme.server"));
}

TEST_CASE_FIXTURE(Hosts, "A certificate that was due when it arrived points to the clock") {
  config.acme.email = "ops@a.test";
  orders.names["a.test"] = {.needs_order = true, .order_at_ms = 3 * kDayMs, .was_due_on_arrival = true};
  for (const bool has_expired : {false, true}) {
    if (has_expired) certificate.not_after_ms = kDayMs + 1;
    const auto found = findings({row({"a.test", &certificate, &accepted, "/acme/certificates/a.test.crt"})}).at(0);
    CHECK(contains(found.fix, "clock, which shows 1970-01-03"));
    CHECK(found.severity == (has_expired ? admin::kError : admin::kWarning));
  }
}

TEST_CASE_FIXTURE(Hosts, "A new certificate is promised only if its order can begin, and an early one needs none") {
  config.acme.email = "ops@a.test";
  const auto fix = [&] { return row({"a.test", &certificate, &accepted, "/acme/certificates/a.test.crt"}).fix; };
  orders.names["a.test"] = {.needs_order = true, .order_at_ms = 0};
  certificate.not_after_ms = kDayMs + 1;
  CHECK(contains(fix(), "on its way"));
  orders.names["a.test"].order_at_ms = 3 * kDayMs;
  CHECK(contains(fix(), "wait until 1970-01-04"));
  certificate = {{"a.test"}, 3 * kDayMs, 13 * kDayMs};
  CHECK(contains(fix(), "clock, which shows 1970-01-03"));
}

TEST_CASE_FIXTURE(Hosts, "A failed order is only a warning while the host has a valid certificate") {
  fail("a.test", Cause::kNoConnection);
  CHECK(findings({row({"a.test", &certificate, &accepted})}).at(0).severity == admin::kWarning);
  const admin::Finding found = findings({row({"a.test"})}).at(0);
  CHECK((found.severity == admin::kError && contains(found.matters, "cannot reach it")));
  CHECK((contains(found.fix, "port 80") && contains(found.fix, "the next try is at 1970-01-04")));
}

TEST_CASE_FIXTURE(Hosts, "A host that waits for a wildcard shows the wildcard's failure") {
  fail("*.a.test", Cause::kDnsProvider);
  orders.names["x.a.test"] = {};
  CHECK(contains(findings({row({"x.a.test"})}).at(0).seen, "its wildcard *.a.test cannot be ordered"));
}

TEST_CASE_FIXTURE(Hosts, "A failure that holds up all orders is one finding") {
  std::vector<admin::CertificateRow> rows;
  for (const char* host : {"x.a.test", "y.a.test", "z.a.test"}) {
    fail(host, Cause::kUnreachable);
    rows.push_back(row({host}));
  }
  const std::vector<admin::Finding> found = findings(rows);
  CHECK((found.size() == 1 && contains(found.at(0).seen, "2 more hosts") && !contains(found.at(0).fix, "port 80")));
}

TEST_CASE("Each cause of a failed order has advice of its own") {
  std::set<std::string> fixes;
  for (int cause = 0; cause <= static_cast<int>(Cause::kCaa); ++cause) {
    CHECK(fixes.insert(fix_for(static_cast<Cause>(cause), {})).second);
  }
}

}  // namespace shoal::certificates::host_report_test
