// Tests which addresses of a configuration the proxy checks before it reloads HAProxy.
#include "proxy/listeners.h"

#include <doctest/doctest.h>

#include <array>

#include "proxy/proxy_config.h"

namespace shoal::proxy::listeners_test {
namespace {

std::vector<Listener> listeners_in(const std::string& text) {
  const std::array<haproxy::ConfigFile, 1> files = {{{"haproxy.cfg", text}}};
  return listeners_of(haproxy::Configuration::read(files, {.version = {}, .variables = {"PORT=7"}}));
}

std::string addresses_in(const std::string& text) {
  std::string out;
  for (const Listener& one : listeners_in(text)) {
    out.append(to_text(one.address).view()).append(one.is_generated ? "* " : " ");
  }
  return out;
}

bool do_conflict(const std::string& one, const std::string& other) {
  const std::vector<Listener> both = listeners_in("frontend a\nbind " + one + "\nbind " + other + "\n");
  REQUIRE(both.size() == 2);
  return exclude_each_other(both[0], both[1]);
}

}  // namespace

TEST_CASE("Addresses are read as HAProxy writes them") {
  CHECK(
      addresses_in("frontend a\nbind :1,*:2 ssl\nbind :::3\nbind ipv6@:4\nbind [::1]:5\nbind \"tcp4@10.0.0.1:$PORT\"\n"
                   "global\nstats socket ipv4@127.0.0.1:9 level admin\n") ==
      "0.0.0.0:1 0.0.0.0:2 [::]:3 [::]:4 [::1]:5 10.0.0.1:7 127.0.0.1:9 ");
}

TEST_CASE("What only HAProxy can judge is left out") {
  CHECK(addresses_in("frontend a\nbind /run/a:1\nbind unix@a:1\nbind quic4@:443\nbind name:1\nbind :1-9\nbind :70000\n"
                     "bind :2 interface eth0\nbind 10.0.0.1:3 transparent\n.if feature(X)\nbind :4\n.endif\n"
                     "frontend b\ndisabled\nbind :5\n")
            .empty());
}

TEST_CASE("The proxy's own ports are told from those in the user's lines") {
  const ConfigOptions options{.files = Files("/state"), .http = Endpoint{{}, 80}, .https = Endpoint{{}, 443}};
  CHECK(addresses_in(config_template(options, {{"frontend", "bind :81"}, {"sections", "listen a\nbind :82"}}, {})) ==
        "0.0.0.0:80* 0.0.0.0:443* 0.0.0.0:81 0.0.0.0:82 ");
}

TEST_CASE("Listeners conflict if they share a port and an address") {
  CHECK(do_conflict(":1", "127.0.0.1:1"));
  CHECK(do_conflict("127.0.0.1:1", ":::1"));
  CHECK(do_conflict("[::1]:1", "ipv6@:1 v6only"));
  CHECK_FALSE(do_conflict(":1", ":2"));
  CHECK_FALSE(do_conflict(":1", "ipv6@:1 v6only"));
  CHECK_FALSE(do_conflict("127.0.0.1:1", "127.0.0.2:1"));
}

}  // namespace shoal::proxy::listeners_test
