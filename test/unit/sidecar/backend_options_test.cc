#include "sidecar/table/backend_options.h"

#include <doctest/doctest.h>

#include "harness.h"

namespace shoal::sidecar::backend_options_test {

TEST_CASE("Each HAProxy's servers inherit from its own `default-server`, and follow changed settings") {
  Options options = Harness::default_options(2);
  Harness h(options);
  h.core->set_backend_configs(1, {{"shoal", {haproxy::ServerWords("send-proxy")}}, {"other", {}}});
  h.serve("web-1", 1);
  CHECK(h.sent("send-proxy", 0) == 0);
  CHECK(h.sent(" send-proxy check inter 2s ", 1) == 1);

  options.server_options = *haproxy::ServerOptions::parse("maxconn 9");
  Outbox out(2, options.session, false);
  h.core->change(h.now, options, out);
  h.serve("web-2", 2);
  CHECK(h.sent(" send-proxy maxconn 9", 1) == 1);
}

TEST_CASE("What commands under way have borrowed stays until the next batch") {
  const Options options = Harness::default_options();
  BackendOptions backends(options);
  backends.set_configs({{"web", {haproxy::ServerWords("tfo")}}});
  backends.begin_batch();
  const haproxy::ServerOptions& borrowed = backends.server_options("web");
  backends.set_configs({});
  CHECK(&backends.server_options("web") == &borrowed);
  CHECK(borrowed.text().starts_with("tfo "));
  backends.begin_batch();
  CHECK(backends.server_options("web").text() == options.server_options.text());
}

TEST_CASE("Where the file shows that cookies lack a key, the first server gets one before its weight") {
  Harness h;
  h.haproxy().backend("shoal").cookie = "SRV";
  h.core->set_backend_configs(0, {{"shoal", {{}, false, true}}});
  h.serve("web-1", 1);
  CHECK(h.sent("set dynamic-cookie-key backend shoal") == 1);
  CHECK(h.haproxy().commands.back().ends_with("weight 100"));
}

TEST_CASE("A drained task gets a server in a new HAProxy where a cookie or a stick table may lead to it") {
  for (const bool by_cookie : {true, false}) {
    Harness h;
    if (by_cookie) h.haproxy().backend("shoal").cookie = "SRV";
    if (!by_cookie) h.core->set_backend_configs(0, {{"shoal", {{}, false, false, true}}});
    h.host_result[2] = ConnectResult::kRefused;
    for (const auto& [node, host] : {std::pair("web-1", 1), std::pair("web-2", 2)}) {
      h.member(node, host);
      h.wish(node, announce::Wish::kDrain);
      h.announce(node, Harness::word(1, 1));
    }
    h.run(10s);
    REQUIRE(h.haproxy().count("shoal") == 1);  // web-2 gets no server, because it refuses connections.
    CHECK(h.haproxy().find("shoal", "shoal-web-1-1")->admin == 8);
    CHECK(h.haproxy().only("shoal")->weight == 0);
    CHECK(h.sent("add server") == 1);
  }
}

TEST_CASE("Before 3.0 a server gets the idle pool that a `server` line has, unless its options choose another") {
  const auto sent_with = [](const char* version, const char* text, const char* expected) {
    Options options = Harness::default_options();
    options.server_options = *haproxy::ServerOptions::parse(text);
    Harness h(options);
    h.haproxy().set_version(version);
    h.serve("web-1", 1);
    return h.sent(expected);
  };
  CHECK(sent_with("2.6.12", "check", " pool-max-conn -1 pool-purge-delay 5s check") == 1);
  CHECK(sent_with("2.6.12", "pool-max-conn 0", "pool-purge-delay 5s pool-max-conn 0") == 1);
  CHECK(sent_with("3.0.11", "check", "pool-") == 0);
}

TEST_CASE("`hash-key` is added only where the release needs it, the backend hashes and no file is written") {
  const auto has_key = [](const char* version, const char* algorithm, bool writes_file) {
    Options options = Harness::default_options();
    options.writes_file = writes_file;
    Harness h(options);
    h.haproxy().set_version(version);
    h.haproxy().backend("shoal").algorithm = algorithm;
    h.serve("web-1", 1);
    return h.sent("hash-key addr-port") == 1;
  };
  CHECK(has_key("3.0.11-1", "uri", false));
  CHECK(has_key("3.2.6", "source", false));
  CHECK(!has_key("3.2.7", "uri", false));
  CHECK(!has_key("2.6.12", "uri", false));
  CHECK(!has_key("3.0.11-1", "roundrobin", false));
  CHECK(!has_key("3.0.11-1", "uri", true));
}

}  // namespace shoal::sidecar::backend_options_test
