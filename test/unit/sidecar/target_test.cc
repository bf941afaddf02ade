// Tests that the sidecar brings a server into the same target state by each of its four methods: managing a dynamic
// server, filling a `server-template` slot, restoring a server after a reload, and writing haproxy.cfg. The tests
// combine each decision from all_decisions() with each current server state from all_states().
#include "sidecar/policy/target.h"

#include <doctest/doctest.h>

#include <string>
#include <vector>

#include "parts.h"
#include "sidecar/runtime/step_commands.h"

namespace shoal::sidecar::target_test {
namespace {

using haproxy::AdminState;

const Endpoint task_address = endpoint_number(1);

ServerState state_of(AdminState admin, std::uint16_t weight) { return {true, admin, weight, task_address}; }

std::vector<ServerState> all_states() {
  std::vector<ServerState> states(1);
  for (const AdminState admin : {AdminState::kReady, AdminState::kDrain, AdminState::kMaint}) {
    for (const int weight : {0, 40, 100}) {
      for (const std::uint32_t host : {1U, 2U})
        states.push_back({true, admin, static_cast<std::uint16_t>(weight), endpoint_number(host)});
    }
  }
  return states;
}

/// Returns combinations of the Decision fields that affect a server's target state.
std::vector<Decision> all_decisions() {
  std::vector<Decision> decisions;
  for (const Goal goal : {Goal::kNone, Goal::kUnverified, Goal::kInRotation, Goal::kOut, Goal::kDrain, Goal::kAbsent}) {
    for (const Cause cause : {Cause::kNone, Cause::kOperator, Cause::kStandby, Cause::kEjected, Cause::kFailed}) {
      for (const Mark mark : {Mark::kNone, Mark::kDrain, Mark::kClosedDrain, Mark::kMaintenance}) {
        for (const bool may_open : {false, true}) {
          Decision decision{.goal = goal, .mark = mark, .cause = cause, .may_open = may_open, .weight = 100};
          decisions.push_back(decision);
          if (!wants_rotation(goal)) continue;
          decision.weight = 0;
          decision.standby = Standby::kWithoutWeight;
          decisions.push_back(decision);
        }
      }
    }
  }
  return decisions;
}

/// Describes a server's state from the clients' point of view. To clients, a server in maintenance looks the same as an
/// absent server, and a draining server looks the same as a server with weight 0.
std::string access_of(const ServerState& state) {
  if (state.is_closed()) return "closed";
  const std::string address(to_text(state.address).view());
  return address + (state.takes_new_clients() ? " weight " + std::to_string(state.weight) : " bound clients");
}

/// Models one HAProxy server, and applies the commands that the real sidecar code generates to it.
class ModelServer {
 public:
  ModelServer(const ServerState& state, bool is_slot) : state_(state), is_slot_(is_slot) {}

  /// Executes the steps that next_step() returns until no step is left.
  void reconcile(const Decision& decision) {
    for (int steps = 0;; ++steps) {
      SHOAL_ASSERT(steps < 6);
      const Step step = next_step(decision, task_address, observe().observed(), Instant{} + 1h).step;
      if (step == Step::kNone) break;
      execute({0, decision.weight, step}, task_address);
    }
    // Assume that the backend has sticky cookies. In such a backend, the real sidecar adds a missing server even if the
    // server is to be drained, so that clients with its cookie can still reach it.
    const ServerState target = target_of(decision, task_address, state_);
    if (!state_.exists && target.admin == AdminState::kDrain) restore(target);
  }

  void restore(const ServerState& wanted) {
    if (!state_.exists) execute({0, wanted.weight, Step::kAdd, wanted.admin}, wanted.address);
    if (state_ != wanted) execute({0, wanted.weight, Step::kRestore, wanted.admin}, wanted.address);
  }

  [[nodiscard]] const ServerState& state() const { return state_; }
  /// Returns true if an intermediate command let clients reach the server although its final state keeps them out.
  [[nodiscard]] bool was_opened_too_far() const {
    return (has_left_maintenance_ && state_.is_closed()) || (has_got_new_clients_ && !state_.takes_new_clients());
  }

 private:
  [[nodiscard]] Server observe() const {
    constexpr std::uint32_t kForcedDrain = 8;
    Server server;
    if (!state_.exists) return server;
    haproxy::ServerRow row = shown_at(1, state_.is_closed() ? haproxy::kAdminForcedMaint : 0, state_.weight);
    if (state_.admin == AdminState::kDrain) row.admin = kForcedDrain;
    row.address = state_.address;
    server.observe(Instant{}, row);
    server.observe_drained();
    return server;
  }

  void execute(const PlannedStep& step, const Endpoint& address) {
    static const haproxy::ServerOptions options{};
    static const haproxy::Traits traits = haproxy::traits_of("2.6.12");
    static const PoolFact backend{};
    static const Slot slot{};
    const StepContext context{traits, options, {}, address, &backend, is_slot_ ? &slot : nullptr};
    for (const StepCommand& next : commands_of(step, observe(), context)) {
      const ServerState before = state_;
      apply(next.command);
      has_left_maintenance_ |= before.is_closed() && !state_.is_closed();
      has_got_new_clients_ |= !before.takes_new_clients() && state_.takes_new_clients();
    }
  }

  void apply(const haproxy::Command& command) {
    using Kind = haproxy::CommandKind;
    if (command.kind == Kind::kAddServer || command.kind == Kind::kSetAddress)
      state_ = {true, AdminState::kMaint, 0, command.address};
    if (command.kind == Kind::kEnableServer) state_.admin = AdminState::kReady;
    if (command.kind == Kind::kSetState) state_.admin = command.state;
    if (command.kind == Kind::kSetWeight) state_.weight = command.weight;
    if (command.kind == Kind::kDelServer) state_ = {};
  }

  ServerState state_;
  bool is_slot_;
  bool has_left_maintenance_ = false;
  bool has_got_new_clients_ = false;
};

/// Calls `check(decision, current, target)` for every pair from all_decisions() and all_states().
template <typename Check>
void for_every_case(const Check& check) {
  const std::vector<ServerState> states = all_states();
  for (const Decision& decision : all_decisions()) {
    for (const ServerState& current : states) {
      INFO("goal ", decision.goal, ", mark ", decision.mark, ", cause ", decision.cause, ", may_open ",
           decision.may_open, ", weight ", decision.weight, "; state number ", &current - states.data());
      check(decision, current, target_of(decision, task_address, current));
    }
  }
}

}  // namespace

TEST_CASE("A target opens nothing that the decision or an operator keeps closed, and is its own target") {
  for_every_case([](const Decision& decision, const ServerState& current, const ServerState& target) {
    CHECK(target_of(decision, task_address, target) == target);
    if (decision.standby != Standby::kNo || is_leaving(decision.goal) || current.has_mark())
      CHECK_FALSE(target.takes_new_clients());
    if (decision.goal != Goal::kInRotation && !current.takes_new_clients()) CHECK_FALSE(target.takes_new_clients());
    if (current.has_mark()) return;
    if (decision.goal == Goal::kOut) CHECK(target.is_closed());
    if (decision.goal == Goal::kInRotation) CHECK(target == state_of(AdminState::kReady, decision.weight));
    if (decision.goal != Goal::kNone && !target.is_closed()) CHECK(target.is_at(task_address));
  });
}

TEST_CASE("The socket and a slot reach the target, and open no more than that on the way") {
  for_every_case([](const Decision& decision, const ServerState& current, const ServerState& target) {
    for (const bool is_slot : {false, true}) {
      ModelServer server(current, is_slot);
      server.reconcile(decision);
      CHECK(server.state() == (!current.exists && target.is_closed() ? current : target));
      CHECK_FALSE(server.was_opened_too_far());
    }
  });
}

TEST_CASE("A restore reaches the target, whatever state the new process has loaded from its files") {
  const std::vector<ServerState> states = all_states();
  for_every_case([&](const Decision& decision, const ServerState& saved, const ServerState& target) {
    if (!saved.is_at(task_address)) return;
    for (const ServerState& loaded : states) {
      if (loaded.exists && !loaded.is_at(task_address)) continue;
      for (const bool is_slot : {false, true}) {
        ModelServer server(loaded, is_slot);
        const ServerState restored = state_to_restore(decision, task_address, saved, loaded);
        if (restored.exists) server.restore(restored);
        server.reconcile(decision);
        CHECK(access_of(server.state()) == access_of(target));
        CHECK(server.state().has_mark() == target.has_mark());
        CHECK_FALSE(server.was_opened_too_far());
      }
    }
  });
}

TEST_CASE("A server is not restored at an address that its task has left, unless an operator has marked it") {
  for_every_case([](const Decision& decision, const ServerState& saved, const ServerState& target) {
    if (!saved.is_at(task_address))
      CHECK(state_to_restore(decision, task_address, saved, {}).exists == target.has_mark());
  });
}

TEST_CASE("Beside the socket, the file gets the target however outdated its line is") {
  const std::vector<ServerState> states = all_states();
  for_every_case([&](const Decision& decision, const ServerState& shown, const ServerState& target) {
    for (const ServerState& written : states) {
      if (written.admin == AdminState::kDrain || (!shown.exists && written.exists)) continue;
      const ServerState line = state_to_write(decision, task_address, {shown, written});
      CHECK(access_of(line) == access_of(target));
      CHECK(line.has_mark() == (target.has_mark() && target.is_closed()));
      CHECK(line.admin != AdminState::kDrain);
      CHECK(state_to_write(decision, task_address, {.shown = shown, .written = written, .is_down = true}).is_closed());
    }
  });
}

TEST_CASE("Without the socket, the file gets the target whether or not HAProxy has loaded its line") {
  for_every_case([](const Decision& decision, const ServerState& written, const ServerState& target) {
    if (written.admin == AdminState::kDrain || written.has_mark()) return;
    const auto line_beside = [&](const ServerState& shown) {
      return state_to_write(decision, task_address, {.shown = shown, .written = written, .uses_socket = false});
    };
    CHECK(access_of(line_beside(written)) == access_of(target));
    CHECK(line_beside({}).takes_new_clients() == target.takes_new_clients());
    CHECK(line_beside({}).is_closed() == target.is_closed());
    if (written.exists && written.weight == 0)
      CHECK(access_of(line_beside(state_of(AdminState::kReady, 100))) == access_of(target));
  });
}

TEST_CASE("A deferred decision does not write back a weight that HAProxy has from an older file") {
  const Decision deferred{.goal = Goal::kInRotation, .may_open = true, .is_deferred = true, .weight = 100};
  const LineInputs inputs{
      .shown = state_of(AdminState::kReady, 100), .written = state_of(AdminState::kMaint, 0), .uses_socket = false};
  CHECK(state_to_write(deferred, task_address, inputs) == inputs.written);
}

}  // namespace shoal::sidecar::target_test
