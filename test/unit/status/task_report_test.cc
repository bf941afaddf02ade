#include "status/task/task_report.h"

#include <doctest/doctest.h>

#include <array>
#include <string>
#include <variant>
#include <vector>

#include "announce/codec.h"
#include "status/task/task_findings.h"
#include "status/task/task_line.h"
#include "status/task/task_metrics.h"

namespace shoal::status::task_report_test {
namespace {

using admin::ServerState;

/// Sets up a task whose worker is ready. The task has not discovered any sidecar yet.
struct ReadyTask {
  ReadyTask() {
    task.state = admin::TaskState::kReady;
    task.services.emplace_back().state = admin::ServiceState::kReady;
    send(sidecars.set_ready(now, 0, 80, 100));
  }
  void send(announce::AnnouncerSet::Effects effects) {
    for (const auto& effect : effects) {
      if (const auto* query = std::get_if<announce::SendQuery>(&effect.what)) token = query->token;
    }
  }
  /// Simulates a sidecar that joins the cluster and responds to the task's announcement. The sidecar accepts the task
  /// if `refusal` is empty.
  void hear(std::string_view sidecar, std::string_view refusal = {}, bool by_operator = false) {
    send(sidecars.on_sidecar(now, sidecar, {IpAddress::v4(10, 0, 0, ++hosts), 7946}, MemberStatus::kAlive, true));
    announce::AnnounceAnswer answer;
    answer.accepted = refusal.empty();
    if (!answer.accepted) answer.reason = announce::Reason::kFix;
    answer.reason_text.assign_cut(refusal);
    answer.by_operator = by_operator;
    std::array<std::uint8_t, announce::kPayloadBytesMax> memory{};
    send(sidecars.on_response(now, token, sidecar, encode(answer, memory)));
    observe_rotation(sidecars, own, latch);
  }
  [[nodiscard]] TaskReport report() const { return {sidecars, latch, own}; }
  [[nodiscard]] admin::SidecarRow first_sidecar() const {
    admin::Status out;
    report().fill(now, {}, task, out);
    return out.task.value().sidecars.at(0);
  }
  [[nodiscard]] std::vector<admin::Finding> findings(Instant since = {}) const {
    std::vector<admin::Finding> out;
    find_in_task(report(), task, host, since, out);
    return out;
  }
  [[nodiscard]] bool measures(const std::string& line) const {
    admin::Exposition out;
    measure_task(out, report(), task);
    return out.text().find("\n" + line + "\n") != std::string::npos;
  }

  Instant now = Instant{} + 1s;
  announce::AnnouncerSet sidecars{std::vector<announce::AnnouncerSet::Target>{{0, "web"}}, 1000, Rng(1), now};
  admin::TaskHealth latch{1};
  TaskCondition own{.worker = admin::WorkerPhase::kReady, .name = "web-1"};
  admin::TaskStatus task;
  HostFacts host;
  std::uint64_t token = 0;
  std::uint8_t hosts = 0;
};

}  // namespace

TEST_CASE_FIXTURE(ReadyTask, "a task becomes healthy when a sidecar accepts it") {
  CHECK_FALSE(report().health().healthy);
  CHECK(findings().at(0).seen == "it sees no sidecar");
  hear("a");
  CHECK(report().health().healthy);
  CHECK(report().servers(task).at(0).state == ServerState::kServing);
  CHECK(findings().empty());
  CHECK(measures(R"(shoal_task_state{state="ready"} 1)"));
  CHECK(measures(R"(shoal_task_state{state="backing off"} 0)"));
  CHECK(findings(now + 1s).at(0).seen == "sidecar a: it has not answered");
}

TEST_CASE_FIXTURE(ReadyTask, "a refusal is listed first, and is an error even if another sidecar accepts") {
  hear("a");
  hear("b", "no such backend");
  CHECK(first_sidecar().name == "b");
  CHECK(first_sidecar().needs_a_fix);
  CHECK(findings().at(0).about == "the sidecar b");
  CHECK(findings().at(0).severity == admin::kError);
}

TEST_CASE_FIXTURE(ReadyTask, "an operator's mark is no fault, and outlasts a new announcement") {
  hear("a", "an operator has put the server into drain", true);
  CHECK(report().health().healthy);
  CHECK(report().servers(task).at(0).state == ServerState::kOut);
  CHECK(first_sidecar().state == "out");
  CHECK_FALSE(first_sidecar().needs_a_fix);
  CHECK(findings().size() == 1);
  CHECK(findings().at(0).intended);
  send(sidecars.set_ready(now, 0, 80, 50));
  CHECK(measures("shoal_task_out_by_hand 1"));
  hear("b", "no such backend");
  CHECK_FALSE(report().is_out_by_hand());
}

TEST_CASE_FIXTURE(ReadyTask, "a drain does not excuse a refusal") {
  own.has_wish = true;
  hear("a", "no such backend");
  CHECK(findings().at(0).intended);
  CHECK(findings().at(1).severity == admin::kWarning);
}

TEST_CASE_FIXTURE(ReadyTask, "a worker that does not serve gets the fix for its cause") {
  own.worker = worker_phase_of(task::Supervisor::State::kUnhealthy, true);
  CHECK(findings().at(0).fix.starts_with("worker.health fails"));
  own.worker_fix = "resume it";
  CHECK(findings().at(0).fix == "resume it");
  own.worker = worker_phase_of(task::Supervisor::State::kSpawning, false);
  host.start_trouble = "it listens elsewhere";
  CHECK(findings().at(0).seen == "it listens elsewhere");
  own.stopping = true;
  CHECK(findings().at(0).intended);
}

TEST_CASE_FIXTURE(ReadyTask, "an open port is found, and an accept queue when it is half full") {
  hear("a");
  host.open_ports = {{"the server listens on 203.0.113.1:80", "close it"}};
  task.services[0].accept_queue = admin::AcceptQueue{4, 10, 4};
  CHECK(findings().size() == 1);
  task.services[0].accept_queue->depth = 5;
  CHECK(findings().at(1).seen == "5 connections wait to be accepted");
}

TEST_CASE_FIXTURE(ReadyTask, "with etcd a task needs no sidecar, and an outage is a blocker") {
  own.registered = admin::Registered::kYes;
  observe_rotation(sidecars, own, latch);
  CHECK(report().health().healthy);
  CHECK(report().blockers().empty());
  own.registered = admin::Registered::kOutOfReach;
  CHECK(report().blockers().at(0).about == "web-1");
}

TEST_CASE_FIXTURE(ReadyTask, "the service manager gets a line only when it has changed") {
  TaskLine line;
  CHECK(line.take(report()) == "the worker is ready; in rotation in 0 HAProxies");
  CHECK(line.take(report()).empty());
  hear("a");
  CHECK(line.take(report()) == "the worker is ready; in rotation in 1 HAProxy");
}

}  // namespace shoal::status::task_report_test
