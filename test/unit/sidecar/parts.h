// Provides fixtures for testing, in isolation, the components of HaproxyInstance, the class through which the sidecar
// manages one HAProxy. The fixtures hold a task registry, a server table, and an outbox that collects a component's
// output.
#pragma once

#include <doctest/doctest.h>

#include <algorithm>
#include <sstream>
#include <string>
#include <string_view>
#include <vector>

#include "sidecar/rotation/candidates.h"
#include "sidecar/rotation/rotation.h"
#include "sidecar/runtime/batch.h"
#include "sidecar/table/backend_catalog.h"
#include "sidecar/table/plan_schedule.h"
#include "sidecar/table/reporter.h"
#include "sidecar/table/server_table.h"
#include "sidecar/table/server_task.h"
#include "support/fake_haproxy.h"

namespace shoal::sidecar {

inline Options small_options() {
  Options options;
  options.sockets.push_back(std::string_view("/run/haproxy.sock"));
  options.registry.members_max = options.registry.tombstones_max = 400;
  options.session.reply_bytes_max = 1 << 18;
  options.policy.verify = false;
  return options;
}

inline haproxy::BackendName backend_named(std::string_view name) { return *haproxy::BackendName::parse(name); }

inline Endpoint endpoint_number(std::uint32_t host) {
  return {IpAddress::v4(10, 0, static_cast<std::uint8_t>(host / 256), static_cast<std::uint8_t>(host % 256)), 8080};
}

/// Returns the row of `show servers state` that HAProxy would report for a server at endpoint_number(host).
inline haproxy::ServerRow shown_at(std::uint32_t host, std::uint32_t admin = 0, std::uint32_t weight = 100) {
  haproxy::ServerRow row;
  row.id = host;
  row.address = endpoint_number(host);
  row.op_state = admin == 0 ? 2 : 0;
  row.admin = admin;
  row.weight = weight;
  return row;
}

struct Parts {
  /// Registers a ready task named "t<host>". Returns its index in `registry`.
  std::uint32_t add_task(std::uint32_t host, std::string_view backend = "shoal") {
    const std::uint32_t record = set_status(host, MemberStatus::kAlive);
    announce::Announcement announcement;
    announcement.port = 8080;
    announcement.pool.assign_cut(backend);
    announcement.generation = {1, 1};
    REQUIRE(registry.on_announcement(now, registry[record].node, announcement) == WordVerdict::kTaken);
    return record;
  }
  std::uint32_t set_status(std::uint32_t host, MemberStatus status) {
    return registry.on_member(now, "t" + std::to_string(host), endpoint_number(host).addr, status);
  }
  /// Adds a task and a row for its server, which does not exist in HAProxy yet. Returns the row's index in `table`.
  std::uint32_t add_row(std::uint32_t host, std::string_view backend = "shoal") {
    const std::uint32_t record = add_task(host, backend);
    const std::uint32_t row = table.find_or_add(backend_named(backend), registry[record].server);
    table.claim(row, record);
    return row;
  }
  /// Adds a task whose server is already in rotation. Returns the server's index in `table`.
  std::uint32_t add_serving(std::uint32_t host, std::string_view backend = "shoal") {
    const std::uint32_t row = add_row(host, backend);
    table[row].observe(now, shown_at(host));
    return row;
  }
  [[nodiscard]] const TaskRecord& task_in(std::uint32_t row) const { return registry[table[row].task.record()]; }
  [[nodiscard]] long logged(EventKind kind) const {
    return std::count_if(out.events.begin(), out.events.end(), [kind](const Event& e) { return e.kind == kind; });
  }
  void finish_planning() {
    schedule.begin(now, 0);
    schedule.run([](std::uint32_t) { return true; });
  }
  [[nodiscard]] Candidate candidate(Instant at, const Server& server) const {
    return candidate_of(at, server, table, inputs, false);
  }

  Instant now = Instant{} + 1h;
  Options options = small_options();
  Registry registry{options.registry};
  Startup startup{Instant{}, Instant{}, Instant{}};
  GoalInputs inputs{options, registry, startup};
  ServerTable table{servers_max(options), registry.capacity()};
  PlanSchedule schedule{table.capacity()};
  Changes changes{registry.capacity()};
  Outbox out{1, options.session, true};
  Reporter report{0, registry, changes, out};
};

/// Extends Parts with a command batch and a connection to a fake HAProxy, for components that send commands.
struct ConnectedParts : Parts {
  ConnectedParts() {
    session.on_deadline(now, io_);
    io_.clear();
    session.on_connected(now, haproxy::Stream::kMain, io_);
    exchange();
    REQUIRE(session.can_begin());
  }

  /// Sends the batch, and returns the commands that HAProxy received, except `show info`. Stores HAProxy's responses in
  /// `replies`.
  std::vector<std::string> send() {
    haproxy.received.clear();
    replies.clear();
    batch.send(now, io_);
    exchange();
    batch.clear();
    std::vector<std::string> lines;
    std::istringstream received(haproxy.received);
    for (std::string line; std::getline(received, line);) {
      if (line != "show info") lines.push_back(line);
    }
    return lines;
  }
  void read_backends() {
    backends.query_names();
    backends.query_configuration();
    send();
    backends.on_names(replies.at(0), report);
    backends.on_configuration(replies.at(1), report);
  }

  test::FakeHaproxy haproxy;
  haproxy::RuntimeSession session{options.session, Rng(1), now};
  SlotTable slots{ServerTable::kBackendsMax};
  BackendCatalog backends{options, "/run/haproxy.sock", session, table, slots};
  Batch batch{options, session, table, backends};
  std::vector<std::string> replies;

 private:
  void exchange() {
    while (!io_.to_write(haproxy::Stream::kMain).empty()) {
      const std::string answer = haproxy.feed(connection_, as_text(io_.to_write(haproxy::Stream::kMain))).bytes;
      io_.clear();
      session.on_bytes(now, haproxy::Stream::kMain, as_bytes(answer), io_);
      for (const haproxy::SessionEvent& event : io_.events) {
        if (event.kind == haproxy::SessionEvent::Kind::kReply) replies.emplace_back(event.text);
      }
    }
    io_.clear();
  }

  haproxy::SessionOutbox io_{options.session};
  int connection_ = haproxy.open();
};

/// Extends ConnectedParts with a Rotation, which decides whether each server should get requests.
struct DecidingParts : ConnectedParts {
  void decide_all() {
    schedule.plan_all();
    rotation.update(now, report);
  }
  Goal goal(std::uint32_t row) {
    decide_all();
    return table[row].decision().goal;
  }

  Connects connects{16};
  ShareRules rules;
  Rotation rotation{inputs, registry.endpoints(), rules, table, connects, schedule, backends, Rng(1)};
};

}  // namespace shoal::sidecar
