#include "reactor/resolv_conf.h"

#include <doctest/doctest.h>

#include <string>
#include <vector>

namespace shoal::reactor::resolv_conf_test {
namespace {

using Names = std::vector<std::string>;

TEST_CASE("resolv.conf: comments, the last search line, and options within their limits") {
  const ResolvConf conf = ResolvConf::parse(
      "# nameserver 10.0.0.9\r\ndomain old\nnameserver\t10.0.0.1 # first\r\n\nnameserver ::1\nsearch a.test. . b\n"
      "options ndots:99 timeout:0 edns0\noptions attempts:3 use-vc trust-ad ndots\t ndots:16 :");
  CHECK(conf.servers == Names{"10.0.0.1", "::1"});
  CHECK(conf.domains == Names{"a.test", "b"});
  CHECK(conf.ndots == 15);
  CHECK(conf.timeout == 1s);
  CHECK(conf.attempts == 3);
  CHECK((conf.use_tcp && conf.use_edns && !conf.rotate));
  CHECK(ResolvConf::parse("").servers == Names{"127.0.0.1"});
}

TEST_CASE("resolv.conf: ndots says whether a name is tried as it is first or last") {
  const ResolvConf conf = ResolvConf::parse("search a b\noptions ndots:2");
  CHECK(conf.candidates("x.y", false) == Names{"x.y.a.", "x.y.b.", "x.y."});
  CHECK(conf.candidates("x.y", true) == Names{"x.y.", "x.y.a.", "x.y.b."});
  CHECK(conf.candidates("x.y.z", false) == Names{"x.y.z.", "x.y.z.a.", "x.y.z.b."});
  CHECK(conf.candidates("x.", false) == Names{"x."});
}

}  // namespace
}  // namespace shoal::reactor::resolv_conf_test
