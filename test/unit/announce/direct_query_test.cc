#include "announce/direct_query.h"

#include <doctest/doctest.h>

#include <set>
#include <string>
#include <vector>

namespace shoal::announce::direct_query_test {
namespace {

struct Client {
  struct Attempt {
    Instant at;
    std::uint64_t token = 0;
    Route route = Route::kDirectUdp;
    std::string text;  // The format is "NODE ADDRESS QUERY PAYLOAD".
  };

  Instant now{};
  DirectQueries queries{Rng(1)};
  std::vector<Attempt> sent;
  std::vector<std::uint64_t> timeouts;

  /// Starts a query. The node name and the payload are temporaries, which checks that DirectQueries copies them.
  std::optional<std::uint64_t> try_start(const std::string& node, Instant deadline = kNever) {
    const std::string payload = "for-" + node;
    const Endpoint to{IpAddress::v4(10, 0, 0, 1), 7947};
    return queries.start(now, {node, to, kSteerQuery, as_bytes(payload), {1s, 2s, 3s}, deadline});
  }
  std::uint64_t start(const std::string& node, Instant deadline = kNever) { return try_start(node, deadline).value(); }

  void poll() {
    while (const auto query = queries.poll_send(now)) {
      std::string text(query->sidecar.view());
      text.append(" ")
          .append(to_text(query->to))
          .append(" ")
          .append(query->query)
          .append(" ")
          .append(as_text(query->payload));
      sent.push_back({now, query->token, query->route, text});
    }
    while (const auto token = queries.poll_timeout(now)) timeouts.push_back(*token);
  }
  void step() {
    now = queries.next_deadline();
    poll();
  }
  void run() {
    while (queries.next_deadline() != kNever) step();
  }
};

TEST_CASE_FIXTURE(Client, "an unanswered query goes by UDP twice, then by TCP, and times out once") {
  const std::uint64_t token = start("a");
  run();
  REQUIRE(sent.size() == 3);
  for (std::size_t i = 0; i < sent.size(); ++i) {
    CHECK(sent[i].token == token);
    CHECK(sent[i].text == "a 10.0.0.1:7947 steer for-a");
    CHECK(sent[i].route == (i < 2 ? Route::kDirectUdp : Route::kDirectTcp));
  }
  CHECK(sent[0].at == Instant{});
  CHECK(std::chrono::abs(sent[1].at - sent[0].at - 1s) <= 250ms);
  CHECK(std::chrono::abs(sent[2].at - sent[1].at - 2s) <= 500ms);
  CHECK(now == sent[2].at + 3s);
  CHECK(timeouts == std::vector{token});
  CHECK_FALSE(queries.on_response(token, "a"));
}

TEST_CASE("a response ends its query, after any attempt and only once") {
  for (std::size_t attempts = 1; attempts <= 3; ++attempts) {
    Client client;
    const std::uint64_t token = client.start("a");
    while (client.sent.size() < attempts) client.step();
    CHECK(client.queries.on_response(token, "a"));
    CHECK_FALSE(client.queries.on_response(token, "a"));
    CHECK(client.queries.next_deadline() == kNever);
  }
}

TEST_CASE_FIXTURE(Client, "a response counts only from the node that was asked, and leaves other queries alone") {
  const std::uint64_t a = start("a");
  const std::uint64_t b = start("b");
  poll();
  CHECK_FALSE(queries.on_response(a, "b"));
  CHECK(queries.on_response(a, "a"));
  run();
  CHECK(sent.size() == 4);
  CHECK(sent.back().text == "b 10.0.0.1:7947 steer for-b");
  CHECK(timeouts == std::vector{b});
}

TEST_CASE("a deadline ends a query early, and nothing is sent from then on") {
  const std::vector<std::pair<Duration, std::size_t>> attempts_within = {{0s, 0}, {500ms, 1}, {2s, 2}, {4s, 3}};
  for (const auto& row : attempts_within) {
    Client client;
    client.start("a", Instant{} + row.first);
    client.run();
    CHECK(client.sent.size() == row.second);
    CHECK(client.timeouts.size() == 1);
    CHECK(client.now == Instant{} + row.first);
  }
}

TEST_CASE_FIXTURE(Client, "a pause of the process skips no attempt") {
  start("a");
  poll();
  now += 1min;
  poll();
  CHECK(sent.size() == 2);
  run();
  CHECK(sent.size() == 3);
}

TEST_CASE_FIXTURE(Client, "pending queries are limited, have tokens of their own and do not retry in step") {
  std::set<std::uint64_t> tokens;
  while (const auto token = try_start("a")) tokens.insert(*token);
  CHECK(tokens.size() == DirectQueries::kPendingMax);
  for (const std::uint64_t token : tokens) CHECK(DirectQueries::owns(token));
  CHECK_FALSE(DirectQueries::owns(1));
  step();
  step();
  CHECK(sent.size() == DirectQueries::kPendingMax + 1);
  run();
  CHECK(timeouts.size() == DirectQueries::kPendingMax);
  CHECK_FALSE(tokens.contains(start("a")));
}

}  // namespace
}  // namespace shoal::announce::direct_query_test
