#include "sidecar/table/backend_catalog.h"

#include <doctest/doctest.h>

#include "parts.h"

namespace backend_catalog_test {

using namespace shoal;
using namespace shoal::sidecar;

TEST_CASE_FIXTURE(ConnectedParts, "Any backend may exist until HAProxy has listed its own") {
  CHECK(backends.may_exist("nope"));
  read_backends();
  CHECK(changes.backends);
  CHECK(backends.may_exist("shoal"));
  CHECK(!backends.may_exist("nope"));
  CHECK(backends.fault_of("shoal", "task.backend").empty());
  CHECK(backends.fault_of("nope", "task.backend").view().ends_with("task.backend to one that exists: other, shoal"));
}

TEST_CASE_FIXTURE(ConnectedParts, "A disabled backend is offered no server") {
  haproxy.add_backend("shoal").is_disabled = true;
  read_backends();
  CHECK(!backends.may_exist("shoal"));
  CHECK(backends.configured_fault().view().find("is `disabled`") != std::string_view::npos);
}

TEST_CASE_FIXTURE(ConnectedParts, "Backends that come and go in one process leave what is known of the others") {
  const std::string head = "# pxname,svname,status,iid,cookie,algo,\n", kept = "shoal,BACKEND,UP,4,WHO,random,\n";
  backends.on_configuration(head + "gone,BACKEND,UP,3,,first,\n" + kept + "late,BACKEND,UP,5,,first,\n", report);
  const Server& server = table[add_serving(1)];
  backends.on_cookie_row(server, "# pxname,svname,cookie,\nshoal," + std::string(server.name.view()) + ",c,\n", report);
  backends.on_configuration(head + kept + "late,BACKEND,UP (UNPUB),6,,random,\n", report);
  REQUIRE(backends.all().size() == 2);
  CHECK(!backends.has_untested_cookies());
  CHECK(backends.id_of("late") == 6);
  CHECK(backends.all()[0].is_published);
  CHECK(!backends.all()[1].is_published);
  backends.on_configuration(head + kept, report);
  CHECK(!backends.may_exist("late"));
}

TEST_CASE_FIXTURE(ConnectedParts, "A fault of the configured backend is logged once, and again when it returns") {
  const auto check_with = [&](const char* algorithm) {
    haproxy.add_backend("shoal").algorithm = algorithm;
    read_backends();
    backends.report_configured_fault(report);
    return logged(EventKind::kPoolFault);
  };
  CHECK(check_with("static-rr") == 1);
  CHECK(check_with("static-rr") == 1);
  CHECK(check_with("roundrobin") == 1);
  CHECK(check_with("static-rr") == 2);
}

TEST_CASE_FIXTURE(ConnectedParts, "A backend whose cookie has no value is given a key before that is reported") {
  haproxy.add_backend("shoal").cookie = "WHO";
  read_backends();
  const std::uint32_t row = add_serving(1);
  const std::string without_value = "# pxname,svname,cookie,\nshoal," + std::string(table[row].name.view()) + ",,\n";
  REQUIRE(backends.begin_cookie_test(row));
  backends.on_cookie_row(table[row], without_value, report);
  CHECK(backends.needs_cookie_key(table[row]));
  CHECK(logged(EventKind::kNoPersistence) == 0);
  REQUIRE(backends.begin_cookie_test(row));
  CHECK(send().at(0).starts_with("set dynamic-cookie-key backend shoal"));
  backends.on_cookie_row(table[row], without_value, report);
  CHECK(logged(EventKind::kNoPersistence) == 1);
  CHECK(!backends.has_untested_cookies());
}

TEST_CASE_FIXTURE(ConnectedParts, "A dry run sets no key for cookies") {
  haproxy.add_backend("shoal").cookie = "WHO";
  read_backends();
  const std::uint32_t row = add_serving(1);
  backends.on_cookie_row(table[row], "# pxname,svname,cookie,\nshoal," + std::string(table[row].name.view()) + ",,\n",
                         report);
  REQUIRE(backends.needs_cookie_key(table[row]));
  options.dry_run = true;
  const std::size_t room = session.batch_room();
  REQUIRE(backends.begin_cookie_test(row));
  CHECK(session.batch_room() == room);
}

}  // namespace backend_catalog_test
