#include "status/services/verdict.h"

#include <doctest/doctest.h>

#include <string>

namespace shoal::status::verdict_test {
namespace {

using admin::Verdict;
using Level = sidecar::ErrorSpell::Level;

ServiceFacts with_servers(std::uint32_t sound) { return {.backend = "shop", .routes = 2, .sound_servers = sound}; }

void check_verdict(const ServiceFacts& facts, Verdict verdict, const std::string& reason) {
  const admin::Service service = judge(facts);
  CHECK(service.verdict.text() == word_of(verdict));
  CHECK(service.reason == reason);
  CHECK(service.fix.empty() == service.is_serving());
}

}  // namespace

TEST_CASE("A task that is away, or a crash or two, leave a service serving while other tasks do") {
  ServiceFacts facts = with_servers(1);
  facts.tasks_out_by_hand = 1;
  facts.idle_tasks = {1, "web-3 is starting"};
  facts.recent_crashes = 2;
  facts.last_crash = "the worker of web-2 crashed";
  check_verdict(facts, Verdict::kServing, "");
  facts.recent_crashes = 3;
  check_verdict(facts, Verdict::kDegraded,
                "3 workers have crashed within two minutes, and last the worker of web-2 crashed");
}

TEST_CASE("A service without a sound server is down, unless it needs none") {
  ServiceFacts facts = with_servers(0);
  check_verdict(facts, Verdict::kDown, "it has no task");
  facts.idle_tasks = {1, "web-1 is starting"};
  check_verdict(facts, Verdict::kDown, "no task is in rotation; web-1 is starting");
  facts.last_crash = "the worker of web-1 exited with status 3";
  facts.errors = Level::kAll;
  facts.failures = 482;
  check_verdict(facts, Verdict::kDown,
                "no task serves it; the worker of web-1 exited with status 3; 482 requests have failed");
  check_verdict({.backend = "old-name", .needs_tasks = false}, Verdict::kServing, "");
}

TEST_CASE("A service whose only task is unready is down, unless its clients are served") {
  ServiceFacts facts = with_servers(0);
  facts.unready = {1, "web-1"};
  CHECK(judge(facts).verdict == Verdict::kDown);
  facts.has_just_served = true;
  CHECK(judge(facts).verdict == Verdict::kDegraded);
}

TEST_CASE("What an operator has done is maintenance, unless a task fails besides") {
  ServiceFacts facts = with_servers(0);
  facts.tasks_out_by_hand = 2;
  facts.errors = Level::kAll;
  check_verdict(facts, Verdict::kMaintenance, "an operator has taken all its tasks out of rotation");
  facts.hung = {1, "web-3"};
  CHECK(judge(facts).verdict == Verdict::kDown);
  facts.is_in_maintenance = true;
  check_verdict(facts, Verdict::kMaintenance, "an operator has put it into maintenance");
}

TEST_CASE("A fault of some routes, tasks or HAProxies degrades a service, and one of all takes it down") {
  for (const std::uint32_t faulty : {1U, 2U}) {
    CAPTURE(faulty);
    const Verdict wanted = faulty == 2 ? Verdict::kDown : Verdict::kDegraded;
    ServiceFacts routes = with_servers(2), tasks = with_servers(2 - faulty), haproxies = with_servers(2);
    routes.closed_routes = {faulty, "shop.test answers 503"};
    tasks.hung = {faulty, "web-1"};
    haproxies.haproxies = 2;
    haproxies.haproxies_gone = faulty;
    for (const ServiceFacts& facts : {routes, tasks, haproxies}) CHECK(judge(facts).verdict == wanted);
  }
}

}  // namespace shoal::status::verdict_test
