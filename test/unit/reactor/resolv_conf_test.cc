#include "reactor/dns/resolv_conf.h"

#include <doctest/doctest.h>

#include <string>
#include <vector>

#include "base/rng.h"

namespace shoal::reactor::resolv_conf_test {
namespace {

using Names = std::vector<std::string>;

Names candidates(const ResolvConf& conf, std::string_view name, bool as_is_first) {
  Names out{"left", "over", "from", "the", "last"};
  conf.candidates(name, as_is_first, out);
  return out;
}

TEST_CASE("name servers are read as glibc reads them") {
  const auto servers = [](const std::string& word) { return ResolvConf::parse("nameserver " + word).servers; };
  CHECK(servers("fe80::53%eth0") == Names{"fe80::53%eth0"});
  CHECK(servers("2001:db8::53%eth0") == Names{"2001:db8::53"});
  CHECK(servers("0.0.0.0") == Names{"127.0.0.1"});
  CHECK(servers("::") == Names{"::1"});
  CHECK(servers("10.1") == Names{"10.0.0.1"});
  CHECK(servers("0x0a000002") == Names{"10.0.0.2"});
  CHECK(servers("10.0.0.1:5353") == Names{"10.0.0.1:5353"});
  for (const char* const unusable : {"dns.example", "10.0.0.300", "10.0.0.1,10.0.0.2", "%eth0", "${DNS}"}) {
    CAPTURE(unusable);
    CHECK(servers(unusable) == Names{"127.0.0.1"});
    CHECK(servers(std::string(unusable) + "\nnameserver 10.0.0.9") == Names{"10.0.0.9"});
  }
}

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
  CHECK(candidates(conf, "x.y", false) == Names{"x.y.a.", "x.y.b.", "x.y."});
  CHECK(candidates(conf, "x.y", true) == Names{"x.y.", "x.y.a.", "x.y.b."});
  CHECK(candidates(conf, "x.y.z", false) == Names{"x.y.z.", "x.y.z.a.", "x.y.z.b."});
  CHECK(candidates(conf, "x.", false) == Names{"x."});
}

TEST_CASE("resolv.conf: blanks, line ends, comments and unknown lines change nothing") {
  for (std::uint64_t seed = 1; seed <= 200; ++seed) {
    Rng rng(seed);
    const auto one_of = [&rng](const Names& all) { return all[rng.below(std::uint64_t{all.size()})]; };
    const int ndots = static_cast<int>(rng.below(std::uint64_t{16}));
    const std::vector<Names> lines{
        {"nameserver", "10.0.0.1"}, {"search", "a.test", "b"}, {"options", "ndots:" + std::to_string(ndots), "rotate"}};
    std::string text;
    for (const Names& line : lines) {
      text += one_of({"", "\n", "# search c\n", "; nameserver ::1\r\n", "sortlist 10.0.0.0\n"});
      for (const std::string& word : line) text += word + one_of({" ", "\t", "  \t"});
      text += one_of({"\n", "\r\n", "# c\n"});
    }
    INFO(text);
    const ResolvConf conf = ResolvConf::parse(text);
    CHECK(conf.servers == Names{"10.0.0.1"});
    CHECK(conf.domains == Names{"a.test", "b"});
    CHECK((conf.ndots == ndots && conf.rotate));
  }
}

}  // namespace
}  // namespace shoal::reactor::resolv_conf_test
