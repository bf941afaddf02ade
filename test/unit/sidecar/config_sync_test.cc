#include "sidecar/file/config_sync.h"

#include <doctest/doctest.h>

#include <string>
#include <vector>

namespace shoal::sidecar::config_sync_test {
namespace {

using Check = ConfigSync::Check;
using Kind = ConfigSync::Event::Kind;
using Kinds = std::vector<Kind>;

std::string template_named(const std::string& name) { return "# " + name + "\nbackend web\n  # shoal: servers\n"; }

haproxy::FileServer server(const std::string& name, std::uint16_t weight = 100, std::string_view backend = "web") {
  return {*haproxy::BackendName::parse(backend), *haproxy::ServerName::parse("shoal-" + name),
          *Endpoint::parse("10.0.0.7:80"), weight};
}

struct Bench {
  explicit Bench(bool dry_run = false)
      : sync({"shoal-", [](std::string_view) { return std::string_view("check"); }, dry_run}, Rng(1)) {}

  /// Advances the clock to the next deadline and begins an attempt to write haproxy.cfg. Returns false if there is
  /// nothing to write.
  bool begin() {
    now = std::max(now, sync.next_deadline());
    return sync.begin(now, wanted);
  }
  /// Advances the clock until an attempt to write begins, or until 600 s have passed. Returns the elapsed time.
  Duration until_attempt() {
    const Instant from = now;
    while (!begin() && now < from + 600s) continue;
    return now - from;
  }
  void accept() {
    REQUIRE(sync.on_checked(now, Check::kPassed, ""));
    sync.on_written(now);
  }
  void refuse(const std::string& reason = "bad") { CHECK(!sync.on_checked(now, Check::kRefused, reason)); }
  void start() {
    sync.on_template_read(now, template_named("good"));
    until_attempt();
    accept();
    CHECK(events() == Kinds{Kind::kWritten, Kind::kTemplateAccepted});
  }
  void want(std::vector<haproxy::FileServer> servers) {
    wanted = std::move(servers);
    sync.on_servers_changed(now);
  }
  [[nodiscard]] bool renders(std::string_view text) const {
    return sync.rendered().text.find(text) != std::string::npos;
  }
  Kinds events() {
    Kinds kinds;
    for (const auto& event : sync.take_events()) kinds.push_back(event.kind);
    return kinds;
  }

  ConfigSync sync;
  Instant now = Instant{} + 1s;
  std::vector<haproxy::FileServer> wanted;
};

bool is_about(Duration wait, Duration nominal) { return wait >= nominal * 3 / 4 && wait <= nominal * 5 / 4; }

TEST_CASE("Hurrying makes a pending change due at once, but neither an idle file nor a write in back-off") {
  Bench b;
  b.start();
  b.sync.hurry(b.now);
  CHECK(b.sync.next_deadline() > b.now);
  b.want({server("a")});
  b.sync.hurry(b.now);
  CHECK(b.sync.next_deadline() == b.now);
  REQUIRE(b.begin());
  b.refuse();
  b.want({server("b")});
  b.sync.hurry(b.now);
  CHECK(b.sync.next_deadline() > b.now + 1s);
}

TEST_CASE("A change is written after 250 ms of quiet, 2 s at the latest, and only if the text differs") {
  Bench b;
  CHECK(b.sync.next_deadline() == kNever);
  b.start();
  CHECK(b.sync.is_settled());
  const Instant first = b.now;
  b.want({server("a")});
  CHECK(!b.sync.is_settled());
  CHECK(b.sync.next_deadline() == first + 250ms);
  b.now += 1900ms;
  b.want({server("b"), server("a")});
  CHECK(b.sync.next_deadline() == first + 2s);
  CHECK(b.begin());
  CHECK(b.sync.next_deadline() == kNever);
  b.accept();
  CHECK(b.sync.file_servers().size() == 2);
  b.want({server("a"), server("b")});
  CHECK(!b.begin());
  CHECK(b.sync.next_deadline() == b.now + 5s);
}

TEST_CASE("A fault lasts through SIGHUP, and until its own cause has gone") {
  Bench b;
  b.start();
  const ConfigSync::Faults& faults = b.sync.faults();
  b.want({server("a"), server("b", 100, "api")});
  b.sync.on_template_read(b.now, template_named("bad"));
  b.until_attempt();
  b.refuse("typo");
  b.until_attempt();
  b.sync.on_write_failed(b.now, "full");
  b.sync.reset_backoff(b.now);
  CHECK((faults.of_template == "typo" && faults.of_disk == "full" && faults.unmarked_backend == "api"));
  b.want({server("a")});
  b.until_attempt();
  b.refuse("typo");
  b.until_attempt();
  b.refuse("option");
  CHECK(faults.of_last_good == "option");
  b.sync.on_template_read(b.now, template_named("good"));
  CHECK((faults.of_template.empty() && faults.of_disk == "full"));
  b.until_attempt();
  b.accept();
  CHECK((faults.of_disk.empty() && faults.of_last_good.empty() && faults.unmarked_backend.empty()));
}

TEST_CASE("A change during a check is written next") {
  Bench b;
  b.start();
  b.want({server("a")});
  b.begin();
  b.want({server("b")});
  b.accept();
  CHECK(b.until_attempt() == 250ms);
  CHECK(b.renders("shoal-b"));
}

TEST_CASE("A refused template is retried until it passes, and the servers go into the last good one meanwhile") {
  Bench b;
  b.start();
  b.sync.on_template_read(b.now, template_named("acl"));
  b.want({server("a")});
  CHECK(b.until_attempt() == 0s);
  b.refuse();
  CHECK(b.until_attempt() == 0s);
  CHECK((b.renders("# good") && b.renders("shoal-a")));
  b.accept();
  CHECK(b.events() == Kinds{Kind::kRefused, Kind::kWrittenFromFallback});
  for (const Duration wait : {5s, 10s, 20s, 40s, 60s, 60s}) {
    // Rereading an unchanged template must not reset the backoff.
    b.sync.on_template_read(b.now, template_named("acl"));
    CHECK(is_about(b.until_attempt(), wait));
    CHECK(b.renders("# acl"));
    b.refuse();
  }
  CHECK(b.events().empty());
  b.until_attempt();
  b.accept();
  CHECK(b.events() == Kinds{Kind::kWritten, Kind::kTemplateAccepted, Kind::kTemplateRecovered});
}

TEST_CASE("Broken templates that follow each other do not hold up the servers") {
  Bench b;
  b.start();
  b.sync.on_template_read(b.now, template_named("one"));
  b.want({server("a")});
  b.begin();
  b.refuse();
  b.sync.on_template_read(b.now, template_named("two"));
  CHECK(b.until_attempt() == 0s);
  CHECK(b.renders("# good"));
  b.accept();
  CHECK(b.until_attempt() == 0s);
  CHECK(b.renders("# two"));
}

TEST_CASE("Changes of servers do not shorten a back-off; SIGHUP and a new template do") {
  Bench b;
  b.start();
  bool is_disk = false;
  SUBCASE("of checks") {}
  SUBCASE("of writes") { is_disk = true; }
  const auto fail = [&] { is_disk ? b.sync.on_write_failed(b.now, "full") : b.refuse(); };
  b.want({server("a")});
  b.begin();
  for (const Duration wait : {5s, 10s, 20s}) {
    fail();
    b.want({server("s" + std::to_string(wait.count()))});
    CHECK(is_about(b.until_attempt(), wait));
  }
  fail();
  CHECK(b.events() == Kinds{is_disk ? Kind::kWriteFailed : Kind::kRefused});
  b.sync.reset_backoff(b.now);
  CHECK(b.until_attempt() == 0s);
  fail();
  b.sync.on_template_read(b.now, template_named("new"));
  CHECK(b.until_attempt() == 0s);
}

TEST_CASE("With nothing to write a failure is forgotten only after a minute") {
  Bench b;
  b.start();
  const auto fail_after_pause = [&](Duration pause) {
    b.want({});
    for (const Instant end = b.now + pause; b.now < end;) CHECK(!b.begin());
    b.want({server("a")});
    b.begin();
    b.sync.on_write_failed(b.now, "full");
    return b.sync.next_deadline() - b.now;
  };
  CHECK(is_about(fail_after_pause(1s), 5s));
  CHECK(is_about(fail_after_pause(1s), 10s));
  CHECK(is_about(fail_after_pause(90s), 5s));
}

TEST_CASE("A template that cannot be read or used is reported once, and withdraws a refused one") {
  Bench b;
  b.start();
  b.sync.on_template_read(b.now, template_named("refused"));
  b.begin();
  b.refuse();
  for (int i = 0; i < 2; ++i) b.sync.on_template_read(b.now, Error{0, "denied"});
  for (int i = 0; i < 2; ++i) b.sync.on_template_read(b.now, std::string("no marker\n"));
  CHECK(b.until_attempt() >= 600s);
  b.want({server("a")});
  b.begin();
  b.accept();
  CHECK(b.events() ==
        Kinds{Kind::kRefused, Kind::kTemplateUnreadable, Kind::kTemplateInvalid, Kind::kWrittenFromFallback});
  b.sync.on_template_read(b.now, template_named("good"));
  CHECK(b.events() == Kinds{Kind::kTemplateAccepted, Kind::kTemplateRecovered});
  CHECK(!b.begin());
}

TEST_CASE("The file of an earlier run is the first fallback, and one that others change is restored") {
  Bench earlier;
  earlier.wanted = {server("a")};
  earlier.start();
  Bench b;
  b.sync.on_file_read(b.now, earlier.sync.rendered().text);
  CHECK(b.sync.file_servers() == earlier.wanted);
  b.wanted = earlier.wanted;
  CHECK(!b.begin());
  for (const auto& changed : {Result<std::string>(std::string("junk\n")), Result<std::string>(Error{0, "gone"})}) {
    b.sync.on_file_read(b.now, changed);
    CHECK(b.until_attempt() == 0s);
    CHECK(b.sync.rendered().text == earlier.sync.rendered().text);
    b.accept();
  }
}

TEST_CASE("Weights are written at once, but only five times in a row and then once a minute") {
  Bench b;
  b.wanted = {server("a")};
  b.start();
  for (std::uint16_t weight = 1; weight <= 7; ++weight) {
    b.want({server("a", weight)});
    const Duration wait = b.until_attempt();
    CHECK((weight <= 5 ? wait == 250ms : wait > 50s && wait <= 65s));
    b.accept();
  }
  b.want({server("a", 8)});
  SUBCASE("not for a weight of 0") { b.want({server("a", 0)}); }
  SUBCASE("nor with another change") { b.want({server("a", 8), server("b")}); }
  SUBCASE("nor with a new template") { b.sync.on_template_read(b.now, template_named("new")); }
  CHECK(b.until_attempt() <= 250ms);
  CHECK(!b.renders("weight 7"));
}

TEST_CASE("Without a haproxy program the file is written unchecked, but not from a template that was refused") {
  Bench b;
  b.start();
  for (const char* name : {"a", "b"}) {
    b.want({server(name)});
    b.begin();
    CHECK(b.sync.on_checked(b.now, Check::kNoProgram, "missing"));
    b.sync.on_written(b.now);
  }
  CHECK(b.events() == Kinds{Kind::kUnchecked, Kind::kWritten, Kind::kWritten});
  b.sync.on_template_read(b.now, template_named("refused"));
  b.begin();
  b.refuse();
  b.until_attempt();
  CHECK(!b.sync.on_checked(b.now, Check::kNoProgram, "missing"));
}

TEST_CASE("A dry run writes nothing, and a backend without a marker is reported once") {
  Bench b(true);
  b.sync.on_template_read(b.now, template_named("good"));
  b.want({server("a"), server("b", 100, "api")});
  CHECK(b.until_attempt() >= 600s);
  CHECK(b.events() == Kinds{Kind::kNoMarker, Kind::kWouldWrite, Kind::kTemplateAccepted});
  CHECK(b.sync.file_servers().size() == 1);
}

}  // namespace
}  // namespace shoal::sidecar::config_sync_test
