#include "reactor/dns/resolver.h"

#include <doctest/doctest.h>
#include <unistd.h>

#include <list>
#include <map>
#include <string>

#include "reactor/fs/file.h"
#include "reactor/net/udp_socket.h"
#include "test_directory.h"
#include "test_loop.h"

namespace shoal::reactor::resolver_test {
namespace {

constexpr std::uint16_t kReferral = 0x8100;
constexpr std::uint16_t kEmpty = 0x8180;
constexpr std::uint16_t kServfail = 0x8182;
constexpr std::uint16_t kNoSuchName = 0x8183;
constexpr std::uint16_t kRefused = 0x8185;

// A DNS server of a few names. It knows the formats of RFC 1035 and RFC 2782 only as far as these answers go.
class DnsServer {
 public:
  explicit DnsServer(Loop& loop, const Endpoint& local = {IpAddress::v4(127, 0, 0, 1), 0})
      : loop_(loop), udp_(loop, [this](const Endpoint& from, Bytes query) { answer(from, query); }) {
    REQUIRE(udp_.bind(local).ok());
  }
  [[nodiscard]] const Endpoint& at() const { return udp_.local(); }
  int queries = 0;
  bool silent = false;
  bool drops_aaaa = false;
  int losses = 0;           // So many queries are dropped first.
  std::uint16_t flags = 0;  // Not 0: every answer is empty and has these.
  Duration delay{};

 private:
  enum Type : std::uint16_t { kA = 1, kAaaa = 28, kSrv = 33 };

  static void put_name(ByteWriter& w, std::string_view name) {
    while (!name.empty()) {
      const std::size_t dot = std::min(name.find('.'), name.size());
      w.u8(static_cast<std::uint8_t>(dot));
      w.put(name.substr(0, dot));
      name.remove_prefix(std::min(dot + 1, name.size()));
    }
    w.u8(0);
  }
  static void put_record(ByteWriter& w, Type type, Bytes data) {
    w.u16(0xc00c);  // The question's name.
    w.u16(type);
    w.u16(1);
    w.u32(60);
    w.u16(static_cast<std::uint16_t>(data.size()));
    w.put(data);
  }
  static void put_srv(ByteWriter& w, std::uint16_t priority, std::uint16_t port, std::string_view target) {
    std::uint8_t memory[128];
    ByteWriter data(memory);
    data.u16(priority);
    data.u16(1);
    data.u16(port);
    put_name(data, target);
    put_record(w, kSrv, data.written());
  }

  void answer(const Endpoint& from, Bytes query) {
    ++queries;
    ByteReader r(query);
    const std::uint16_t id = r.u16();
    r.take(10);
    std::string name;
    const std::size_t begin = r.position();
    for (std::uint8_t size = r.u8(); size > 0 && r.ok(); size = r.u8()) {
      name += (name.empty() ? "" : ".") + std::string(as_text(r.take(size)));
    }
    const auto type = static_cast<Type>(r.u16());
    r.u16();
    const Bytes question = query.subspan(begin, r.position() - begin);
    if (silent || name.ends_with("silent.test") || (drops_aaaa && type == kAaaa) || losses-- > 0) return;
    const std::uint16_t forced = name.ends_with("broken.test") ? kServfail : flags;

    std::uint8_t records_memory[512];
    ByteWriter records(records_memory);
    std::uint16_t count = 0;
    bool known = true;
    const std::map<std::string, std::uint8_t> hosts = {
        {"host.test", 1}, {"a.test", 10}, {"b.test", 20}, {"a.test.svc.test", 30}};
    if (forced != 0) {
      count = 0;
    } else if (const auto host = hosts.find(name); host != hosts.end()) {
      const std::uint8_t v4[] = {127, 1, 2, host->second};
      std::uint8_t v6[16] = {0xfd};
      v6[15] = host->second;
      if (type == kA) put_record(records, kA, v4);
      if (type == kAaaa && name == "host.test") put_record(records, kAaaa, v6);
      count = type == kA || (type == kAaaa && name == "host.test") ? 1 : 0;
    } else if (name == "_serf._udp.test" && type == kSrv) {
      put_srv(records, 20, 7001, "a.test");
      put_srv(records, 10, 7002, "b.test");
      count = 2;
    } else if (name == "dangling.test" && type == kSrv) {
      put_srv(records, 20, 7001, "nowhere.test");
      count = 1;
    } else {
      known = false;
    }
    std::uint8_t memory[1024];
    ByteWriter w(memory);
    w.u16(id);
    w.u16(forced != 0 ? forced : known ? kEmpty : kNoSuchName);
    w.u16(1);
    w.u16(count);
    w.u32(0);
    w.put(question);
    w.put(records.written());
    const std::string packet(as_text(w.written()));
    const auto send = [this, from, packet] { udp_.try_send(from, as_bytes(packet)); };
    sends_.emplace_back(loop_, send).at(loop_.now() + delay);
  }

  Loop& loop_;
  std::list<Timer> sends_;
  UdpSocket udp_;
};

constexpr const char* kThreeServers = "nameserver 127.0.0.1\nnameserver 127.0.0.2\nnameserver 127.0.0.3\n";
constexpr const char* kKubernetes = "search a.nowhere b.nowhere c.nowhere d.nowhere test\noptions ndots:5\n";

struct Resolving {
  explicit Resolving(const std::string& conf = "nameserver 127.0.0.1\n") { configure(conf); }
  void configure(const std::string& conf) const { REQUIRE(replace_file(path, "search .\n" + conf, 0600).ok()); }
  [[nodiscard]] Instant in(Duration d) const { return t.loop.now() + d; }
  [[nodiscard]] bool answered(std::uint64_t token) {
    return t.run_until([&] { return answers.count(token) == 1; });
  }
  /// The name's first address, or the error.
  [[nodiscard]] std::string look_up(std::string_view name) {
    answers.clear();
    REQUIRE(resolver.resolve_host(1, name, 1));
    REQUIRE(answered(1));
    const Resolved& answer = answers.at(1);
    return answer.error.empty() ? std::string(to_text(answer.endpoints[0].addr).view())
                                : std::string(answer.error.view());
  }

  TestLoop t;
  TestDirectory directory;
  std::string path = directory / "resolv.conf";
  DnsServer dns{t.loop};
  DnsServer second{t.loop, {IpAddress::v4(127, 0, 0, 2), dns.at().port}};
  DnsServer third{t.loop, {IpAddress::v4(127, 0, 0, 3), dns.at().port}};
  std::map<std::uint64_t, Resolved> answers;
  Resolver resolver{t.loop, [this](const Resolved& a) { answers.emplace(a.token, a); },
                    Resolver::Options{.resolv_conf = path, .port = dns.at().port, .questions_max = 4}};
};

TEST_CASE("a host's v4 and v6 addresses come with the port") {
  Resolving r;
  REQUIRE(r.resolver.resolve_host(1, "host.test", 7946, r.in(1min)));
  CHECK(r.answers.empty());
  REQUIRE(r.answered(1));
  const Resolved& a = r.answers.at(1);
  CHECK(a.error.empty());
  REQUIRE(a.endpoints.size() == 2);
  int seen = 0;
  for (std::size_t i = 0; i < 2; ++i) {
    const Endpoint& e = r.answers.at(1).endpoints.begin()[i];
    CHECK(e.port == 7946);
    seen += e.addr == IpAddress::v4(127, 1, 2, 1) ? 1 : 0;
    seen += e.addr == *IpAddress::parse("fd00::1") ? 10 : 0;
  }
  CHECK(seen == 11);
  CHECK(r.resolver.in_use() == 0);
}

TEST_CASE("an SRV name gives its targets' addresses with their own ports, by priority") {
  Resolving r;
  REQUIRE(r.resolver.resolve_srv(1, "_serf._udp.test", r.in(1min)));
  REQUIRE(r.answered(1));
  const Resolved& a = r.answers.at(1);
  REQUIRE(a.endpoints.size() == 2);
  CHECK(a.endpoints.begin()[0] == Endpoint{IpAddress::v4(127, 1, 2, 20), 7002});
  CHECK(a.endpoints.begin()[1] == Endpoint{IpAddress::v4(127, 1, 2, 10), 7001});
  CHECK(a.preferred == 1);
  REQUIRE(r.resolver.resolve_host(2, "host.test", 7946, r.in(1min)));
  REQUIRE(r.answered(2));
  CHECK(r.answers.at(2).endpoints.size() == 2);
  CHECK(r.answers.at(2).preferred == 2);
}

TEST_CASE("every question is asked of the server, however long its last answer may be kept") {
  Resolving r;
  std::uint64_t token = 0;
  for (const char* name : {"host.test", "nowhere.test"}) {
    for (int i = 0; i < 2; ++i) {
      const auto before = r.dns.queries;
      REQUIRE(r.resolver.resolve_host(++token, name, 7946, r.in(1min)));
      REQUIRE(r.answered(token));
      CHECK(r.dns.queries > before);
    }
  }
}

TEST_CASE("literal addresses and /etc/hosts do not ask the server") {
  Resolving r;
  REQUIRE(r.resolver.resolve_host(1, "10.9.8.7", 1, r.in(1min)));
  REQUIRE(r.resolver.resolve_host(2, "::1", 2, r.in(1min)));
  REQUIRE(r.resolver.resolve_host(3, "localhost", 3, r.in(1min)));
  CHECK(r.answers.empty());
  REQUIRE(r.answered(1));
  REQUIRE(r.answered(2));
  REQUIRE(r.answered(3));
  CHECK(r.dns.queries == 0);
  CHECK(r.answers.at(1).endpoints.begin()[0] == Endpoint{IpAddress::v4(10, 9, 8, 7), 1});
  CHECK(r.answers.at(2).endpoints.begin()[0] == Endpoint{*IpAddress::parse("::1"), 2});
  bool loopback = false;
  for (const Endpoint& e : r.answers.at(3).endpoints) loopback = loopback || e.addr.is_loopback();
  CHECK(loopback);
}

TEST_CASE("what cannot be resolved is said in words, with the name") {
  Resolving r;
  REQUIRE(r.resolver.resolve_host(1, "absent.test", 1, r.in(1min)));
  REQUIRE(r.resolver.resolve_srv(2, "host.test", r.in(1min)));
  REQUIRE(r.resolver.resolve_srv(3, "dangling.test", r.in(1min)));
  REQUIRE(r.resolver.resolve_host(4, std::string(300, 'x'), 1, r.in(1min)));
  CHECK(!r.resolver.resolve_host(5, "host.test", 1, r.in(1min)));  // Four at a time.
  for (std::uint64_t token = 1; token <= 4; ++token) REQUIRE(r.answered(token));
  CHECK(r.answers.at(1).endpoints.empty());
  CHECK(r.answers.at(1).error == "absent.test: no such name");
  CHECK(r.answers.at(1).is_absent);
  CHECK(r.answers.at(2).error == "host.test: the name has no SRV record");
  CHECK(r.answers.at(3).error == "dangling.test: none of its SRV targets resolves: no such name");
  CHECK(r.answers.at(4).error.view().find("not a host name") != std::string_view::npos);
  CHECK(r.resolver.in_use() == 0);
}

TEST_CASE("the deadline answers for a server that does not, and the question's place comes back") {
  Resolving r("nameserver 127.0.0.1\noptions timeout:30\n");
  const Instant start = r.t.loop.now();
  REQUIRE(r.resolver.resolve_host(1, "silent.test", 1, r.in(100ms)));
  REQUIRE(r.answered(1));
  CHECK(r.t.loop.now() - start >= 100ms);
  CHECK(r.answers.at(1).error == "silent.test: no DNS server answered in time");
  CHECK(!r.answers.at(1).is_absent);
  CHECK(r.resolver.in_use() == 0);
}

TEST_CASE("silent servers cost neither their timeout nor a wait for each search domain") {
  for (const char* options : {"", "options timeout:30 attempts:5\n", "options timeout:1 attempts:1 rotate\n"}) {
    CAPTURE(options);
    Resolving r(std::string(kThreeServers) + kKubernetes + options);
    r.dns.silent = r.second.silent = true;
    REQUIRE(r.resolver.resolve_srv(2, "_serf._udp", kNever));
    CHECK(r.look_up("b") == "127.1.2.20");
    REQUIRE(r.answered(2));
    CHECK(r.answers.at(2).endpoints.size() == 2);
  }
}

TEST_CASE("a server that fails, refuses, only refers to others or is not there is passed over") {
  for (const std::uint16_t flags : {kServfail, kRefused, kReferral}) {
    CAPTURE(flags);
    Resolving r(std::string("nameserver 127.0.0.4\nnameserver nonsense\n") + kThreeServers);
    r.dns.flags = flags;
    CHECK(r.look_up("a.test") == "127.1.2.10");
    r.second.flags = r.third.flags = flags;
    CHECK(r.look_up("a.test").starts_with("a.test: the DNS server"));
    CHECK(!r.answers.at(1).is_absent);
  }
}

TEST_CASE("a server that drops AAAA delays no search") {
  Resolving r(std::string("nameserver 127.0.0.1\noptions timeout:30\n") + kKubernetes);
  r.dns.drops_aaaa = true;
  CHECK(r.look_up("host") == "127.1.2.1");
}

TEST_CASE("a slow server is heard, though the next one is quick to say that there is no such name") {
  Resolving r(std::string(kThreeServers) + kKubernetes);
  r.dns.delay = 1200ms;
  r.second.flags = kNoSuchName;
  CHECK(r.look_up("b") == "127.1.2.20");
}

TEST_CASE("no such name from the second server counts when the first has had its timeout") {
  Resolving r(std::string(kThreeServers) + "options timeout:1 attempts:5\n");
  r.dns.silent = true;
  CHECK(r.look_up("absent.test") == "absent.test: no such name");
}

TEST_CASE("a lost query is sent again, and a question that is open is not asked twice") {
  Resolving r;
  r.dns.losses = 2;
  REQUIRE(r.resolver.resolve_host(1, "a.test", 1));
  REQUIRE(r.resolver.resolve_host(1, "a.test", 1));
  CHECK(r.resolver.in_use() == 1);
  CHECK(r.look_up("a.test") == "127.1.2.10");
}

TEST_CASE("a search domain that fails or hangs does not hide the next, and the order of the names holds") {
  Resolving r("nameserver 127.0.0.1\nsearch broken.test silent.test svc.test\noptions ndots:2 timeout:1 attempts:1\n");
  CHECK(r.look_up("a.test") == "127.1.2.30");
  CHECK(r.look_up("a.test.") == "127.1.2.10");
  CHECK(r.look_up("silent.test.") == "silent.test.: no DNS server answered in time");
}

TEST_CASE("servers are asked in turn with rotate") {
  Resolving r(std::string(kThreeServers) + "options rotate\n");
  for (int i = 0; i < 3; ++i) CHECK(r.look_up("a.test") == "127.1.2.10");
  CHECK(r.third.queries > 0);
}

TEST_CASE("a name in /etc/hosts may have a dot at its end") {
  Resolving r;
  CHECK(IpAddress::parse(r.look_up("localhost.")).value_or(IpAddress{}).is_loopback());
  CHECK(r.dns.queries == 0);
}

TEST_CASE("a changed resolv.conf is noticed, and open questions go to the new server") {
  Resolving r;
  r.dns.silent = true;
  REQUIRE(r.resolver.resolve_host(2, "a.test", 2));
  REQUIRE(r.resolver.resolve_srv(3, "_serf._udp.test"));
  REQUIRE(r.t.run_until([&] { return r.dns.queries >= 3; }));
  r.configure("nameserver 127.0.0.2\n");
  REQUIRE(r.answered(2));
  REQUIRE(r.answered(3));
  CHECK(r.answers.at(2).endpoints.begin()[0] == Endpoint{IpAddress::v4(127, 1, 2, 10), 2});
  CHECK(r.answers.at(3).endpoints.size() == 2);
  CHECK(r.resolver.in_use() == 0);

  // Gone for a moment, as while somebody writes it anew: the servers that are known stay.
  REQUIRE(::unlink(r.path.c_str()) == 0);
  CHECK(r.look_up("a.test") == "127.1.2.10");
}

TEST_CASE("a resolver may go away while questions are open") {
  Resolving r;
  int answers = 0;
  {
    Resolver resolver(r.t.loop, [&](const Resolved&) { ++answers; }, {.resolv_conf = r.path, .port = r.dns.at().port});
    REQUIRE(resolver.resolve_host(1, "silent.test", 1));
    REQUIRE(resolver.resolve_srv(2, "silent.test"));
    REQUIRE(r.t.run_until([&] { return r.dns.queries >= 3; }));
  }
  r.t.run_for(20ms);
  CHECK(answers == 0);
}

}  // namespace
}  // namespace shoal::reactor::resolver_test
