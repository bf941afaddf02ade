// Tests that a task's etcd Registration and a sidecar's Watcher survive changes of credentials and other transient
// errors.
#include "etcd/login.h"

#include <iterator>
#include <string>

#include "cluster_stage.h"
#include "doctest/doctest.h"
#include "etcd/quorum_probe.h"
#include "etcd/registration.h"
#include "etcd/watcher.h"

namespace shoal::etcd::login_test {
namespace {

constexpr Refusal kRefusals[] = {
    {"14", "etcdserver: no leader"},
    {"14", "etcdserver: leader changed"},
    {"14", "etcdserver: request timed out, waiting for the applied index took too long"},
    {"4", "etcdserver: context deadline exceeded"},
    {"8", "etcdserver: too many requests"},
    {"8", "etcdserver: mvcc: database space exceeded"},
    {"9", "etcdserver: rpc not supported for learner"},
    {"15", "etcdserver: corrupt cluster"},
    {"1", "etcdserver: request canceled"},
    {"2", "something new"},
    {"3", "etcdserver: invalid client api version"},
    {"12", "unknown service"},
    {"13", "internal"},
};

struct Task : ClusterStage {
  explicit Task(Duration lease_ttl = 10s, std::uint64_t seed = 1, const char* user = "shoal")
      : ClusterStage(seed, user), ttl(lease_ttl), registration({.key = "/web/a", .ttl = ttl}, client, Rng(seed), now) {
    drive(registration);
    registration.put(now, "1");
  }
  [[nodiscard]] bool has_kept_key() const { return grants == 1 && store.lease_of("/web/a") != 0; }
  /// Advances the clock until only `left` remains of the lease's TTL, counted from the last renewal before this call.
  void run_until_left(Duration left) { run(std::max(renewed_at + ttl - left - now, Duration{})); }
  void change_password(const std::string& to) {
    password = to;
    end_tokens();
  }

  Duration ttl;
  Registration registration;
};

/// Injects one random fault and checks that the task keeps its key. A fault that prevents the task from renewing its
/// lease ends shortly before the lease would expire.
void throw_fault(Task& task, Rng& rng) {
  constexpr Duration kLeft = 200ms;
  const std::string old = task.password;
  const std::string fresh = "password-" + std::to_string(rng.next());
  const std::uint64_t fault = rng.below(std::uint64_t{13});
  CAPTURE(fault);
  switch (fault) {
    case 0: task.end_tokens(); break;
    case 1: task.has_auth = !task.has_auth; break;
    case 2: task.is_permitted = false; break;
    case 3: task.is_down = true; break;
    case 4:
      if (task.server != nullptr) task.server->go_away((1U << 31) - 1, NGHTTP2_NO_ERROR, "");
      break;
    case 5: task.frozen = task.client.endpoint(); break;
    case 6:  // The password changes in etcd first, and later in the task's password file.
      task.change_password(fresh);
      task.run_until_left(kLeft);
      task.password_file = fresh;
      break;
    case 7:  // The password changes in the task's password file long before it changes in etcd.
      if (!task.has_auth) break;
      task.end_tokens();
      task.run(task.ttl);  // Let the client log in, so that it remembers the old password as a working one.
      task.password_file = fresh;
      task.end_tokens();
      task.run(2 * task.ttl);
      task.change_password(fresh);
      break;
    case 8:  // The password is changed in etcd by mistake, and then changed back.
      task.change_password(fresh);
      task.run_until_left(1100ms);
      task.change_password(old);
      break;
    default: task.refusal = kRefusals[rng.below(std::size(kRefusals))];
  }
  task.run_until_left(kLeft);
  task.is_permitted = true;
  task.is_down = false;
  task.refusal.reset();
  task.run(task.ttl + rng.below(task.ttl));
  task.frozen.reset();
  REQUIRE(task.has_kept_key());
}

struct Sidecar : ClusterStage {
  Sidecar() {
    drive(*this);
    watcher.start(now);
    probe.start(now);
    run(1s);
  }
  [[nodiscard]] Instant next_deadline() const { return earlier(watcher.next_deadline(), probe.next_deadline()); }
  void on_deadline(Instant time) {
    watcher.on_deadline(time);
    probe.on_deadline(time);
  }
  /// Puts a new key, and returns true if the watcher is healthy and sees the key without any time passing.
  [[nodiscard]] bool follows() {
    const std::size_t before = watcher.keys();
    store.put("/web/" + std::to_string(store.revision()), "1");
    run(0s);
    return watcher.is_current() && watcher.trouble().empty() && watcher.keys() == before + 1;
  }

  Watcher watcher{{.prefix = "/web/"}, client, Rng(1), now};
  QuorumProbe probe{"/web/", client};
};

}  // namespace

TEST_CASE("no error that ends before the lease costs a task its key") {
  constexpr Duration kTtls[] = {2s, 3s, 10s, 60s};
  for (std::uint64_t seed = 1; seed <= 60; ++seed) {
    CAPTURE(seed);
    Rng rng(seed);
    Task task(seed == 50 ? 1h : kTtls[seed % 4], seed);
    task.checks_leases = !rng.one_in(4);
    task.has_jwt = rng.one_in(2);
    task.has_auth = !rng.one_in(4);
    task.knows_certificate = rng.one_in(3);
    task.token_ttl = rng.one_in(2) ? 100ms + rng.below(task.ttl) : 24h;
    task.run(task.ttl + rng.below(task.ttl));
    const Instant begun = task.now;
    for (int i = 0; i < 6; ++i) throw_fault(task, rng);
    CHECK(task.calls_served < 10 * ((task.now - begun) / 1s));  // The client must not retry in a busy loop.
    CHECK(task.registration.is_there());
    task.end_tokens();
    task.registration.remove(task.now);
    task.run(0s);
    CHECK(task.registration.is_gone());
  }
}

TEST_CASE("a cluster that was down for long gives the lease its time again, and that is enough") {
  for (std::uint64_t seed = 1; seed <= 20; ++seed) {
    Task task(2s, seed);
    task.run(5s);
    const test::EtcdStore on_disk = task.store;
    task.is_down = true;
    task.run(1min);
    task.is_down = false;
    task.store = on_disk;
    task.store.renew(task.now);
    task.run(5s);
    CHECK(task.has_kept_key());
  }
}

TEST_CASE("tokens that expire are no trouble, and each costs one login") {
  Task task;
  task.token_ttl = 9s;
  for (int i = 0; i < 900; ++i) {
    task.run(100ms);
    REQUIRE(task.registration.is_there());
    REQUIRE(task.registration.trouble().empty());
    REQUIRE(task.client.is_up());
  }
  CHECK(task.logins <= 11);
  CHECK(task.connects.size() == 1);
}

TEST_CASE("a wrong password is seldom sent, named all the time, and the right one is soon taken") {
  for (const Duration ttl : {2s, 10s}) {
    for (const bool checks_leases : {false, true}) {
      Task task(ttl);
      task.checks_leases = checks_leases;
      task.run(5s);
      task.change_password("new");
      task.run(ttl + 5s);
      CHECK(task.logins <= 1 + 5);
      CHECK(task.has_kept_key() == !checks_leases);
      const int before = task.logins;
      for (int i = 0; i < 600; ++i) {
        task.run(1s);
        REQUIRE(task.client.trouble().find("check etcd.user and etcd.password_file") != std::string_view::npos);
      }
      CHECK(task.logins - before < 30);
      task.password_file = "new";
      task.run(4s);
      CHECK(task.registration.is_there());
      CHECK(task.client.is_up());
    }
  }
}

TEST_CASE("a password that etcd takes between two logins is tried once more") {
  Rng rng(1);
  Login login;
  login.begin("old");
  login.on_accepted("token");
  login.begin("new");
  REQUIRE(login.on_rejected({}, "too early", rng));
  CHECK(login.password() == "old");
  REQUIRE(login.on_rejected({}, "too late", rng));
  CHECK(login.password() == "new");
  CHECK(login.rejection().empty());
  CHECK_FALSE(login.on_rejected({}, "wrong", rng));
}

TEST_CASE("tokens that are never good are not asked for all the time") {
  Task task;
  task.token_ttl = 0s;
  task.run(10min);
  CHECK(task.logins < 80);
  CHECK(task.registration.trouble().ends_with("invalid auth token"));
}

TEST_CASE("a JWT is taken to the next member, a simple token is not") {
  for (const bool has_jwt : {false, true}) {
    Task task;
    task.has_jwt = has_jwt;
    task.run(5s);
    task.cut();
    task.run(5s);
    CHECK(task.logins == (has_jwt ? 1 : 2));
  }
}

TEST_CASE("a permission that is missing is named for as long as it is") {
  Task task;
  task.run(5s);
  task.is_permitted = false;
  task.run(4s);
  for (int i = 0; i < 300; ++i) {
    task.run(100ms);
    REQUIRE(task.registration.trouble().find("grant etcd.user access") != std::string_view::npos);
  }
  CHECK(task.logins == 1);
  task.is_permitted = true;
  task.run(4s);
  CHECK(task.registration.is_there());
  CHECK(task.registration.trouble().empty());
}

TEST_CASE("a certificate that is denied is replaced by the one in the file, once") {
  Task task(10s, 1, "");
  task.knows_certificate = true;
  task.run(5s);
  CHECK(task.connects.size() == 1);
  task.is_certificate_new = true;
  task.run(30s);
  CHECK(task.connects.size() == 2);
}

TEST_CASE("a watch goes on through new tokens, and no outage is seen") {
  Sidecar sidecar;
  sidecar.token_ttl = 1s;
  // The loop runs for 400 s, long enough for one of the watcher's periodic re-reads of all keys.
  for (int i = 0; i < 400; ++i) {
    sidecar.end_tokens();
    sidecar.run(1s);
    REQUIRE(sidecar.follows());
  }
  CHECK(sidecar.probe.failed_at(sidecar.now) == Instant{});
}

TEST_CASE("a watch whose token is refused is sent again with a new one") {
  Sidecar sidecar;
  sidecar.end_tokens();
  sidecar.cut();
  const int before = sidecar.calls_served;
  sidecar.run(250ms);
  CHECK(sidecar.follows());
  CHECK(sidecar.calls_served - before == 3);  // The calls are the refused Watch, Authenticate, and a new Watch.
}

TEST_CASE("an open watch outlives its password and its permission") {
  Sidecar sidecar;
  sidecar.is_permitted = false;
  sidecar.run(20s);
  CHECK(sidecar.follows());
  CHECK(sidecar.probe.failed_at(sidecar.now) == Instant{});
  sidecar.password = "new";
  sidecar.end_tokens();
  sidecar.run(20s);
  CHECK(sidecar.follows());
  CHECK_FALSE(sidecar.client.trouble().empty());
}

TEST_CASE("a store that is restored or replaced behind an open connection is read again") {
  Sidecar sidecar;
  const test::EtcdStore snapshot = sidecar.store;
  REQUIRE(sidecar.follows());
  REQUIRE(sidecar.follows());
  sidecar.store = snapshot;
  SUBCASE("restored") {}
  SUBCASE("replaced") {
    sidecar.store.cluster_id = 7;
    for (int i = 0; i < 5; ++i) sidecar.store.put("/elsewhere", "x");
  }
  sidecar.run(QuorumProbe::kInterval);
  CHECK(sidecar.watcher.keys() == 0);
  CHECK(sidecar.follows());
}

}  // namespace shoal::etcd::login_test
