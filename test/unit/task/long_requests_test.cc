#include "task/long_requests.h"

#include <doctest/doctest.h>

namespace shoal::task::long_requests_test {
namespace {

using Open = std::vector<LongRequests::Connection>;

constexpr Conversation kQuiet{.received = 90, .packets_sent = 1, .since_received = 5001ms, .since_sent = 5s};
constexpr Conversation kWaiting{.received = 90, .since_received = 2s, .since_sent = 2s};
constexpr Conversation kStreaming{.received = 90, .packets_sent = 7, .since_received = 5s, .since_sent = 1s};

bool have_ended(const Open& before, const Open& after, std::uint32_t guess) {
  LongRequests requests;
  requests.begin(Instant{}, before, 1, guess);
  requests.update(Instant{1s}, after);
  return requests.have_ended();
}

TEST_CASE("an idle websocket ends when it is closed, whatever new connections come") {
  CHECK_FALSE(have_ended({{1, kQuiet}}, {{1, kQuiet}, {2, kWaiting}}, 1));
  CHECK(have_ended({{1, kQuiet}}, {{2, kWaiting}}, 1));
}

TEST_CASE("only the first guess takes an answer for the end of a request") {
  CHECK(have_ended({{1, kWaiting}}, {{1, kQuiet}}, 1));
  CHECK_FALSE(have_ended({{1, kWaiting}}, {{1, kStreaming}}, 1));
  CHECK_FALSE(have_ended({{1, kWaiting}}, {{1, kQuiet}}, 2));
}

TEST_CASE("only the first two guesses allow for idle connections") {
  CHECK(have_ended({{1, kQuiet}, {2, kQuiet}}, {{2, kQuiet}}, 2));
  CHECK_FALSE(have_ended({{1, kQuiet}, {2, kQuiet}}, {{2, kQuiet}}, 3));
}

TEST_CASE("only requests that came after the return show how slow the worker is") {
  LongRequests requests;
  requests.begin(Instant{}, {}, 1, 1);
  requests.update(Instant{1s}, Open{{1, kWaiting}});
  CHECK(requests.slowest_new_request() == 0s);
  requests.update(Instant{9s}, Open{{2, kWaiting}, {3, kQuiet}});
  CHECK(requests.slowest_new_request() == 2s);
}

TEST_CASE("a request that has ended just before the return does not keep the task in rotation") {
  LongRequests requests;
  requests.begin(Instant{}, {}, 1, 1);
  requests.on_none_open();
  requests.update(Instant{100ms}, {});
  CHECK_FALSE(requests.have_ended());
  requests.update(Instant{1s}, Open{{1, kWaiting}});
  CHECK(requests.have_ended());
}

TEST_CASE("a kernel that shows no connections gives no guess") { CHECK_FALSE(have_ended({}, {}, 1)); }

}  // namespace
}  // namespace shoal::task::long_requests_test
