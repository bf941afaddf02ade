#include "certificates/acme/lego_attempt.h"

#include <doctest/doctest.h>

#include <cerrno>
#include <utility>

#include "lego_recordings.h"
#include "support/texts.h"

namespace shoal::certificates::lego_attempt_test {
namespace {

using lego_recordings::kVersions;
using lego_recordings::recorded;
using test::contains;
using Action = LegoAttempt::Action;
using Kind = OrderStep::Kind;

constexpr const char* kHost = "www.example.com";
constexpr const char* kAddress = "192.0.2.1";

/// Plays the caller of a LegoAttempt, with the recorded output of one version of lego.
struct Driver {
  Driver(std::string lego_version, Kind kind, const char* name = kHost, bool may_replace_account = true)
      : version(std::move(lego_version)),
        attempt(settings, {.kind = kind, .name = name}, may_replace_account, "/workspace", "/webroot") {}

  Action read_help() {
    const Action next = attempt.on_help(LegoEnd::kSuccess, recorded(version, "help"));
    return next == Action::kReadRenewHelp ? attempt.on_renew_help(recorded(version, "renew-help")) : next;
  }
  /// Takes the attempt to lego's first run.
  void start(bool has_account = true) {
    REQUIRE(read_help() == Action::kFillWorkspace);
    fill(has_account);
  }
  void fill(bool has_account) { REQUIRE(attempt.on_filled(has_account, "") == Action::kRunLego); }
  /// Ends lego's run with a recording, after `earlier_output`, and reports that lego has written no certificate.
  Action end(LegoEnd how, const std::string& recording, const std::string& earlier_output = "") {
    const std::string output = recorded(version, recording);
    REQUIRE_FALSE(output.empty());
    attempt.on_exit(how, earlier_output + output);
    return attempt.on_kept(false);
  }
  Action fail(const std::string& recording, const std::string& earlier_output = "") {
    return end(LegoEnd::kFailure, recording, earlier_output);
  }
  Action issue() {
    attempt.on_exit(LegoEnd::kSuccess, recorded(version, "issued"));
    return attempt.on_kept(true);
  }
  [[nodiscard]] const OrderOutcome& outcome() const { return attempt.outcome(); }
  [[nodiscard]] LegoTask task() const { return attempt.call().task; }

  config::Acme settings;
  std::string version;
  LegoAttempt attempt;
};

constexpr const char* kRenewalAdvice =
    "2027/01/04 10:11:12 [INFO] renewalInfo endpoint indicates that renewal is needed\n";

}  // namespace

TEST_CASE("An attempt orders a certificate with each version of lego") {
  for (const std::string version : kVersions) {
    INFO(version);
    Driver run(version, Kind::kOrder);
    run.start(false);
    CHECK(run.attempt.abilities().is_version_5 == (version == "5"));
    CHECK(run.attempt.call().name == kHost);
    CHECK(run.attempt.call().dir == "/workspace");
    CHECK(run.attempt.call().webroot == "/webroot");
    CHECK(run.attempt.uses_stored_account());
    CHECK(run.attempt.certificate_to_copy().empty());
    CHECK(run.issue() == Action::kFinish);
    CHECK(run.outcome().is_issued);
    CHECK(run.outcome().has_ordered);
    CHECK(run.outcome().can_ask == (version != "4.9"));
    CHECK_FALSE(run.outcome().is_lost);
    CHECK_FALSE(run.outcome().has_failed());
  }
}

TEST_CASE("Only lego 4 is asked for the help of its renew command") {
  for (const std::string version : kVersions) {
    CHECK(Driver(version, Kind::kOrder).attempt.on_help(LegoEnd::kSuccess, recorded(version, "help")) ==
          (version == "5" ? Action::kFillWorkspace : Action::kReadRenewHelp));
  }
}

TEST_CASE("An attempt fails if lego cannot print its help") {
  Driver missing("5", Kind::kOrder);
  CHECK(missing.attempt.on_help(LegoEnd::kFailure, "lego: not found\n") == Action::kFinish);
  CHECK(missing.outcome().failure == OrderFailure{Cause::kLego, "lego cannot be run: lego: not found"});
  Driver hung("5", Kind::kOrder);
  CHECK(hung.attempt.on_help(LegoEnd::kTimeout, "NAME:") == Action::kFinish);
  CHECK(hung.outcome().failure == OrderFailure{Cause::kLego, "lego cannot be run: it does not answer"});
}

TEST_CASE("A lego without ARI neither asks for advice nor replaces a certificate") {
  Driver ask("4.9", Kind::kAsk);
  CHECK(ask.read_help() == Action::kFinish);
  CHECK_FALSE(ask.outcome().can_ask);
  CHECK_FALSE(ask.outcome().has_failed());
  for (const std::string version : kVersions) {
    Driver replace(version, Kind::kReplace);
    replace.start();
    CHECK(replace.task() == (version == "4.9" ? LegoTask::kOrder : LegoTask::kReplace));
    CHECK(replace.attempt.certificate_to_copy() == (version == "4.9" ? "" : kHost));
  }
}

TEST_CASE("An attempt for an IP address needs lego 4.35") {
  Driver old("4.9", Kind::kOrder, kAddress);
  CHECK(old.read_help() == Action::kFinish);
  CHECK(old.outcome().failure.cause == Cause::kNameRejected);
  CHECK(contains(old.outcome().failure.text, "install lego 4.35"));
  CHECK(Driver("4.35", Kind::kOrder, kAddress).read_help() == Action::kFillWorkspace);
}

TEST_CASE("An unreadable acme.ca_file ends an attempt with a message that is safe to show") {
  Driver run("5", Kind::kOrder);
  REQUIRE(run.read_help() == Action::kFillWorkspace);
  CHECK(run.attempt.on_filled(true, "no\nfile") == Action::kFinish);
  CHECK(run.outcome().failure == OrderFailure{Cause::kServerUntrusted, "acme.ca_file cannot be read: no?file"});
}

TEST_CASE("Without an account, a replacement becomes a plain order") {
  Driver run("5", Kind::kReplace);
  REQUIRE(run.read_help() == Action::kFillWorkspace);
  CHECK(run.attempt.on_filled(false, "") == Action::kFillWorkspace);
  CHECK(run.task() == LegoTask::kOrder);
  CHECK(run.attempt.certificate_to_copy().empty());
  run.fill(false);
}

TEST_CASE("The caller registers an account only if lego would need the binding's secret on its command line") {
  for (const std::string version : kVersions) {
    for (const bool has_account : {false, true}) {
      Driver run(version, Kind::kOrder);
      run.settings.eab_kid = "kid";
      REQUIRE(run.read_help() == Action::kFillWorkspace);
      CHECK(run.attempt.on_filled(has_account, "") ==
            (version == "4.9" && !has_account ? Action::kRegisterAccount : Action::kRunLego));
    }
  }
}

TEST_CASE("A registration that fails is blamed on the binding only if the authority has refused it") {
  for (const bool is_refused : {false, true}) {
    Driver run("4.9", Kind::kOrder);
    CHECK(run.attempt.on_registration_failed(is_refused, "why") == Action::kFinish);
    CHECK(run.outcome().failure == OrderFailure{is_refused ? Cause::kBinding : Cause::kUnreachable, "why"});
  }
}

TEST_CASE("An account that the caller has just registered is used, and is not replaced") {
  Driver run("4.9", Kind::kOrder);
  run.settings.eab_kid = "kid";
  REQUIRE(run.read_help() == Action::kFillWorkspace);
  SUBCASE("it is the first account") {}
  SUBCASE("it replaces an account") {
    run.fill(true);
    REQUIRE(run.fail("account-unknown") == Action::kReplaceAccount);
  }
  REQUIRE(run.attempt.on_filled(false, "") == Action::kRegisterAccount);
  run.attempt.on_registered();
  CHECK(run.attempt.uses_stored_account());
  run.fill(true);
  CHECK(run.fail("account-unknown") == Action::kFinish);
  CHECK(run.outcome().failure.cause == Cause::kAccount);
}

TEST_CASE("lego is killed after four minutes, unless its order is under way at a DNS provider") {
  const std::string ordered = recorded("5", "dns-issued");
  Driver host("5", Kind::kOrder);
  CHECK_FALSE(host.attempt.early_end(4min - 1ms, "").has_value());
  CHECK(host.attempt.early_end(4min, ordered) == LegoEnd::kTimeout);
  host.settings.dns = "exec";
  host.settings.dns_wait = 2min;
  CHECK(host.attempt.early_end(4min, "") == LegoEnd::kTimeout);
  CHECK_FALSE(host.attempt.early_end(70min, ordered).has_value());
  CHECK(host.attempt.timeout() == 77min);
  Driver address("5", Kind::kOrder, kAddress);
  address.settings.dns = "exec";
  CHECK(address.attempt.early_end(4min, ordered) == LegoEnd::kTimeout);
}

TEST_CASE("A lego that was killed for its silence is not run again") {
  Driver run("5", Kind::kReplace);
  run.start();
  run.attempt.on_exit(LegoEnd::kTimeout, "");
  CHECK(run.attempt.on_kept(false) == Action::kFinish);
  CHECK(run.outcome().failure.cause == Cause::kUnreachable);
}

TEST_CASE("A lego that sleeps through a rate limit is killed, and the outcome has the limit's end") {
  Driver run("5", Kind::kReplace);
  run.start();
  CHECK(run.attempt.early_end(1s, recorded("5", "rate-limited")) == LegoEnd::kFailure);
  CHECK(run.attempt.early_end(4min, recorded("5", "rate-limited")) == LegoEnd::kTimeout);
  CHECK(run.fail("rate-limited") == Action::kFinish);
  CHECK(run.outcome().failure.cause == Cause::kRateLimit);
  CHECK(run.outcome().retry_at_ms == 1'799'143'872'000);
}

TEST_CASE("An account that cannot be stored is reported only if lego has written no certificate") {
  const Error no_account{.code = EIO, .message = "account"};
  const Error absent{.code = ENOENT, .message = "absent"};
  CHECK(LegoAttempt::is_issued(no_account, Certificate{}).value());
  CHECK_FALSE(LegoAttempt::is_issued({}, absent).value());
  CHECK(LegoAttempt::is_issued(no_account, absent).error().message == "account");
  CHECK(LegoAttempt::is_issued(no_account, Error{.code = ENOSPC, .message = "full"}).error().message == "full");
}

TEST_CASE("A certificate is lost if it was issued, but is not stored") {
  Driver run("5", Kind::kOrder);
  run.start();
  SUBCASE("the disk fails") {
    run.attempt.on_exit(LegoEnd::kSuccess, recorded("5", "issued"));
    CHECK(run.attempt.on_storage_failed("full") == Action::kFinish);
    CHECK(run.outcome().failure == OrderFailure{Cause::kStorage, "full"});
  }
  SUBCASE("lego writes nothing") {
    CHECK(run.end(LegoEnd::kSuccess, "issued") == Action::kFinish);
    CHECK(run.outcome().failure ==
          OrderFailure{Cause::kLego, "lego has reported success, but has written no certificate"});
  }
  CHECK(run.outcome().is_lost);
  CHECK_FALSE(run.outcome().is_issued);
}

TEST_CASE("A stored certificate counts as success even if lego has failed") {
  Driver run("5", Kind::kOrder);
  run.start();
  run.attempt.on_exit(LegoEnd::kTimeout, recorded("5", "issued"));
  CHECK(run.outcome().has_failed());
  CHECK(run.attempt.on_kept(true) == Action::kFinish);
  CHECK(run.outcome().is_issued);
  CHECK_FALSE(run.outcome().has_failed());
}

TEST_CASE("A request for advice ends without an order unless the authority advises a renewal") {
  for (const std::string version : {"4.35", "5"}) {
    Driver wait(version, Kind::kAsk);
    wait.start(false);
    CHECK(wait.attempt.certificate_to_copy() == kHost);
    CHECK(wait.end(LegoEnd::kSuccess, "ari-wait") == Action::kFinish);
    CHECK(wait.outcome().advice == Advice::kWait);
    CHECK_FALSE(wait.outcome().has_failed());
    CHECK_FALSE(wait.outcome().is_lost);
    Driver broken(version, Kind::kAsk);
    broken.start();
    CHECK(broken.fail("server-503") == Action::kFinish);
    CHECK(broken.outcome().failure.cause == Cause::kServerError);
  }
}

TEST_CASE("An advised renewal that fails for any cause is repeated as a plain order only if it had no account") {
  Driver with_account("4.35", Kind::kAsk);
  with_account.start();
  CHECK(with_account.fail("unreachable", kRenewalAdvice) == Action::kFinish);
  Driver run("4.35", Kind::kAsk);
  run.start(false);
  CHECK(run.fail("unreachable", kRenewalAdvice) == Action::kFillWorkspace);
  CHECK(run.task() == LegoTask::kOrder);
  run.fill(false);
  CHECK(run.issue() == Action::kFinish);
  CHECK(run.outcome().advice == Advice::kRenew);
}

TEST_CASE("A replacement that the authority refuses is repeated once as a plain order") {
  for (const std::string version : {"4.35", "5"}) {
    for (const std::string recording : {"replaces-refused", "server-503", "account-unknown"}) {
      INFO(version, " ", recording);
      Driver run(version, Kind::kReplace);
      run.start();
      CHECK(run.fail(recording) == Action::kFillWorkspace);
      CHECK(run.task() == LegoTask::kOrder);
      CHECK(run.attempt.uses_stored_account());
      run.fill(true);
      CHECK(run.fail("server-503") == Action::kFinish);
      CHECK(run.outcome().failure.cause == Cause::kServerError);
    }
  }
}

TEST_CASE("A replacement that fails for an unknown cause is repeated only if no order was placed") {
  for (const bool is_placed : {false, true}) {
    Driver run("4.35", Kind::kReplace);
    run.start();
    run.attempt.on_exit(LegoEnd::kFailure, (is_placed ? recorded("4.35", "issued") : "") + "panic: unheard of\n");
    CHECK(run.attempt.on_kept(false) == (is_placed ? Action::kFinish : Action::kFillWorkspace));
    CHECK(run.outcome().failure.cause == Cause::kOther);
    CHECK_FALSE(run.outcome().is_lost);
  }
}

TEST_CASE("An order that the first run may have placed still counts after the second run") {
  Driver run("4.35", Kind::kReplace);
  run.start();
  run.attempt.on_exit(LegoEnd::kFailure, "panic: unheard of\n");
  REQUIRE(run.attempt.on_kept(false) == Action::kFillWorkspace);
  run.fill(true);
  run.attempt.on_exit(LegoEnd::kTimeout, "");
  CHECK(run.outcome().has_ordered);
}

TEST_CASE("An account that does not work is replaced once") {
  for (const std::string version : kVersions) {
    Driver run(version, Kind::kOrder);
    run.start();
    CHECK(run.fail("account-deactivated") == Action::kReplaceAccount);
    CHECK(contains(run.outcome().failure.text, "deactivated"));
    CHECK_FALSE(run.attempt.uses_stored_account());
    run.fill(false);
    CHECK(run.fail("account-unknown") == Action::kFinish);
    CHECK(run.outcome().failure.cause == Cause::kAccount);
    CHECK(run.outcome().has_new_account);
  }
}

TEST_CASE("An account that does not work is kept if the planner forbids a new one") {
  Driver run("5", Kind::kOrder, kHost, false);
  run.start();
  CHECK(run.fail("account-unknown") == Action::kFinish);
  CHECK_FALSE(run.outcome().has_new_account);
}

TEST_CASE("A new account that the authority does not accept is blamed on the binding, if there is one") {
  for (const bool has_binding : {false, true}) {
    Driver run("5", Kind::kOrder);
    run.settings.eab_kid = has_binding ? "kid" : "";
    run.start(false);
    CHECK(run.fail("account-unknown") == Action::kFinish);
    CHECK(run.outcome().failure.cause == (has_binding ? Cause::kBinding : Cause::kAccount));
  }
}

}  // namespace shoal::certificates::lego_attempt_test
