#include "certificates/handshake/handshake_judge.h"

#include <doctest/doctest.h>

#include <algorithm>
#include <optional>

#include "base/words.h"
#include "pair.h"

namespace shoal::certificates::handshake_judge_test {
namespace {

using Kind = HandshakeVerdict::Kind;
using Obstacle = HandshakeOutcome::Obstacle;

constexpr std::int64_t kNowMs = tls::kToday * 1000;

/// `names` lists files in pem/. A name that begins with "+" is a file in chains/.
std::string der_of(std::string_view names) {
  std::string list;
  while (!names.empty()) {
    const std::string name(take_word(names));
    list += certificates_in(tls::pem((name[0] == '+' ? "../chains/" + name.substr(1) : name) + ".pem"));
  }
  return list;
}

/// Leads to a TLS server in memory, or to a server that sends only `answer` if that is set.
struct MemoryLink : HandshakeLink {
  bool connect() override {
    ++connections;
    server.emplace(options);
    unread = answer.value_or("");
    return listens;
  }
  void send(Bytes bytes) override {
    sent += as_text(bytes);
    if (!answer) unread += server->exchange(std::string(as_text(bytes)));
  }
  std::size_t receive(MutableBytes to) override {
    const std::size_t size = unread.copy(reinterpret_cast<char*>(to.data()), to.size());
    unread.erase(0, size);
    return size;
  }
  [[nodiscard]] bool has_timed_out() const override { return hangs; }

  tls::ServerOptions options;
  std::optional<std::string> answer;
  bool listens = true;
  bool hangs = false;
  std::optional<tls::Server> server;
  std::string unread, sent;
  int connections = 0;
};

struct Bench {
  explicit Bench(std::string_view roots = "ca", bool has_custom_lines = false)
      : judge({der_of(roots), !roots.empty(), has_custom_lines, &tls::fill_random}, link) {}

  /// Also passes the outcome through its packed form.
  HandshakeOutcome check(const std::string& host = "etcd1.example", std::string_view chain = "server") {
    Packer out;
    judge.check({host, der_of(chain), false}, kNowMs).pack(out);
    const std::string packed = out.take();
    Unpacker in(packed);
    return HandshakeOutcome::unpack(in);
  }

  MemoryLink link;
  HandshakeJudge judge;
};

bool says(const std::string& text, std::string_view part) { return text.find(part) != std::string::npos; }
std::string alert(char number) { return std::string("\x15\x03\x03\x00\x02\x02", 6) + number; }

TEST_CASE("a chain is judged as common clients judge it") {
  struct Row {
    const char *chain, *roots, *host;
    Kind kind;
    const char* words = "";
    std::int64_t now_ms = kNowMs;
  };
  for (const Row& row : std::initializer_list<Row>{
           {"+leaf +middle", "ca +root", "APP.test", Kind::kAccepted},
           {"+leaf +root +former +middle-expired +middle +middle", "+root", "app.test", Kind::kAccepted},
           {"+leaf +middle +root-crossed", "+former +root", "app.test", Kind::kAccepted},
           {"+leaf +middle +root-crossed", "", "app.test", Kind::kAccepted},
           {"+leaf", "+middle", "app.test", Kind::kAccepted},
           {"+self", "+self", "app.test", Kind::kAccepted},
           {"+by-pss", "+rsa", "app.test", Kind::kAccepted},
           {"server", "ca-permits", "fd00::1", Kind::kAccepted},
           {"below-chain", "ca", "etcd1.example", Kind::kAccepted},
           {"nameless", "ca", "etcd1", Kind::kAccepted},
           {"+by-edwards", "+edwards", "app.test", Kind::kUnknown, "cannot check"},
           {"", "ca", "app.test", Kind::kUnknown, "cannot read"},
           {"+self", "ca", "app.test", Kind::kUntrusted, "self-signed"},
           {"+leaf", "+root", "app.test", Kind::kUntrusted, "without its intermediate certificate Acme Middle"},
           {"+leaf +middle", "ca", "app.test", Kind::kUntrusted, "leads to Acme Root,"},
           {"+staged", "ca", "app.test", Kind::kUntrusted, "acme.server"},
           {"server", "other-ca", "etcd1.example", Kind::kUntrusted, "proxy.roots_file"},
           {"+leaf +middle-expired", "+root", "app.test", Kind::kRefused,
            "intermediate certificate Acme Middle expired"},
           {"+leaf +middle-expired", "", "app.test", Kind::kRefused, "Acme Middle expired"},
           {"+leaf +middle +root-crossed", "+former", "app.test", Kind::kRefused, "Acme Root expired"},
           {"+leaf +middle", "+root", "app.test", Kind::kRefused, "the certificate expired on 21", 10 * kNowMs},
           {"+leaf +middle", "+root", "app.test", Kind::kRefused, "not valid before 20", 0},
           {"+leaf +middle", "+root", "other.test", Kind::kRefused, "but for app.test"},
           {"server", "ca", "a.b.cluster.example", Kind::kRefused, "*.cluster.example, 10.0.0.1 and 1 more"},
           {"server", "ca", "10.0.0.2", Kind::kRefused, "not valid for this host"},
           {"nameless", "ca", "app.test", Kind::kRefused, "but for etcd1"},
           {"+too-deep +lower +middle", "+root", "app.test", Kind::kRefused, "Acme Middle is not allowed to issue"},
           {"+sha1", "+root", "app.test", Kind::kRefused, "SHA-1"},
           {"+no-signing", "+root", "app.test", Kind::kRefused, "not meant for TLS servers"},
           {"client-chain", "ca", "shoal", Kind::kRefused, "not meant for TLS servers"},
           {"weak", "weak", "Weak CA", Kind::kRefused, "too short"},
           {"secp256k1", "ca", "secp256k1", Kind::kRefused, "curve"},
           {"server", "ca-elsewhere", "etcd1.example", Kind::kRefused, "root certificate Test CA has name constraints"},
           {"nameless", "ca-permits", "etcd1", Kind::kRefused, "name constraints"},
           {"server", "ca-unknown", "etcd1.example", Kind::kRefused, "critical extension"},
       }) {
    const HandshakeVerdict verdict =
        Bench(row.roots).judge.check({row.host, der_of(row.chain), true}, row.now_ms).verdict;
    INFO(std::string(row.chain), " for ", std::string(row.host), ": ", verdict.fault, "; ", verdict.fix);
    CHECK(verdict.kind == row.kind);
    CHECK(says(verdict.fault + "; " + verdict.fix, row.words));
    CHECK(verdict.fault.empty() == (row.kind == Kind::kAccepted));
  }
}

TEST_CASE("a damaged certificate is never accepted, and its verdict is safe to show") {
  Bench bench("+root");
  const std::string leaf = der_of("+leaf"), middle = der_of("+middle");
  for (std::size_t at = 0; at < leaf.size() - 90; ++at) {  // The signature is in the last bytes.
    std::string damaged = leaf;
    damaged[at] = static_cast<char>(damaged[at] ^ (at % 2 == 0 ? 0x60 : 0x81));
    const HandshakeVerdict verdict = bench.judge.check({"app.test", damaged + middle, true}, kNowMs).verdict;
    CHECK((at == 0 || verdict.kind != Kind::kAccepted));
    const std::string shown = verdict.fault + verdict.issuer;
    CHECK(std::none_of(shown.begin(), shown.end(), [](char c) { return c >= 0 && c < ' '; }));
  }
}

TEST_CASE("a file of roots may be PEM with damaged parts, or DER") {
  CHECK(certificates_in("-----BEGIN CERTIFICATE-----\nAAAA\n" + tls::pem("ca.pem")) == der_of("ca"));
  CHECK(certificates_in(tls::pem("client.der")) == der_of("client"));
  CHECK(certificates_in(tls::pem("client.key")).empty());
}

TEST_CASE("the handshake is completed whatever the verdict, and names the host unless that is an address") {
  Bench bench;
  const HandshakeOutcome good = bench.check();
  CHECK(good.verdict.kind == Kind::kAccepted);
  CHECK(good.verdict.issuer == "Test CA");
  CHECK(good.changes_at_ms == good.verdict.leaf_not_after_ms);
  CHECK(says(bench.link.sent, "etcd1.example"));
  CHECK(bench.check("*.cluster.example").verdict.kind == Kind::kAccepted);
  CHECK(says(bench.link.sent, "shoal-check.cluster.example"));
  CHECK(bench.check("10.0.0.1").verdict.kind == Kind::kAccepted);
  CHECK(!says(bench.link.sent, "10.0.0.1"));
  const HandshakeOutcome bad = bench.check("other.example");
  CHECK(bad.verdict.kind == Kind::kRefused);
  CHECK(!bad.may_be_transient);
  CHECK(bench.link.server->heard().starts_with("PRI * HTTP/2.0"));
}

TEST_CASE("the served certificate counts, and not the expected one") {
  Bench bench("ca +root");
  const HandshakeOutcome outcome = bench.check("app.test", "+leaf +middle");
  CHECK(says(outcome.verdict.fault, "but for etcd1.example"));
  CHECK(outcome.may_be_transient);
  CHECK(says(bench.check("10.0.0.9", "+leaf").verdict.fix, "proxy.default_certificate"));
}

TEST_CASE("a failed handshake is a fault that may pass") {
  const auto fault_after = [](const std::string& answer, const std::string& host = "etcd1.example") {
    Bench bench;
    bench.link.answer = answer;
    const HandshakeOutcome outcome = bench.check(host);
    CHECK(outcome.verdict.kind == Kind::kRefused);
    CHECK(outcome.may_be_transient);
    return outcome.verdict.fault;
  };
  CHECK(says(fault_after(""), "breaks off"));
  CHECK(says(fault_after(alert(80)), "breaks off"));
  CHECK(says(fault_after("HTTP/1.1 400 Bad request\r\n"), "does not speak TLS"));
  CHECK(says(fault_after(alert(112)), "has not loaded"));
  CHECK(says(fault_after(alert(112), "10.0.0.1"), "connect to an address"));
}

TEST_CASE("a port that is down is tried once in a batch") {
  Bench bench;
  SUBCASE("it refuses") { bench.link.listens = false; }
  SUBCASE("it hangs") {
    bench.link.answer = "";
    bench.link.hangs = true;
  }
  CHECK(bench.check().verdict.kind == Kind::kRefused);
  CHECK(bench.check("10.0.0.1").may_be_transient);
  CHECK(bench.judge.has_met_outage());
  CHECK(bench.link.connections == 1);
}

TEST_CASE("if only shoal cannot shake hands, the expected chain is judged") {
  Bench bench("ca", true);
  Obstacle obstacle = Obstacle::kAllHosts;
  SUBCASE("the server wants a client certificate") { bench.link.options = {.wants_certificate = true, .is_old = true}; }
  SUBCASE("the server wants another version") { bench.link.answer = alert(70); }
  SUBCASE("a custom line closes the connection") { bench.link.answer = ""; }
  SUBCASE("no cipher is in common") {
    bench.link.answer = alert(40);
    obstacle = Obstacle::kThisHost;
  }
  const HandshakeOutcome outcome = bench.check();
  CHECK(outcome.verdict.kind == Kind::kAccepted);
  CHECK(outcome.obstacle == obstacle);
  bench.link.sent.clear();
  CHECK(bench.check("other.example").verdict.kind == Kind::kRefused);
  CHECK(bench.link.sent.empty() == (obstacle == Obstacle::kAllHosts));
}

TEST_CASE("no handshake is begun for a chain that Mbed TLS cannot take") {
  Bench bench;
  std::string large = "server";
  for (int i = 0; i < 50; ++i) large += " other-ca";
  CHECK(bench.check("etcd1.example", large).verdict.kind == Kind::kAccepted);
  CHECK(bench.check("etcd1.example", "server ed25519-ca").verdict.kind == Kind::kAccepted);
  CHECK(bench.check("etcd1.example", "below-chain").verdict.kind == Kind::kAccepted);
  CHECK(bench.link.sent.empty());
}

}  // namespace
}  // namespace shoal::certificates::handshake_judge_test
