#include "gossip/questions.h"

#include <doctest/doctest.h>

#include <string>

#include "support/lone_node.h"
#include "support/texts.h"

namespace shoal::gossip::questions_test {
namespace {

struct Asker {
  void ask(std::uint64_t token, announce::Route route, std::string_view payload = "hello",
           std::string_view node = "other") {
    const Question question{token, route, test::peer(2), node, "ping", as_bytes(payload)};
    me.command([&] { questions.ask(me.now, question, me.node, me.out()); });
  }
  test::LoneNode me;
  Questions questions;
};

TEST_CASE_FIXTURE(Asker, "a direct question leaves as a datagram or over a stream") {
  ask(1, announce::Route::kDirectUdp);
  CHECK(me.sent.size() == 1);
  CHECK(me.connects.empty());
  ask(2, announce::Route::kDirectTcp);
  CHECK(me.sent.size() == 1);
  CHECK(me.connects.size() == 1);
  CHECK_FALSE(questions.has_failed());
}

TEST_CASE_FIXTURE(Asker, "only the first response finds the asker's token") {
  ask(77, announce::Route::kBroadcast, "hello", "me");
  REQUIRE(me.queries.size() == 1);
  me.command([&] { me.node.respond(me.now, me.queries[0].ref, as_bytes("hi"), me.out()); });
  if (!me.sent.empty()) me.hear(test::Memory(me.sent.back().bytes));
  REQUIRE(me.responses.size() == 1);
  const serf::QueryToken query = me.responses[0].token;
  CHECK_FALSE(questions.take_answered(query + 1).has_value());
  CHECK(questions.take_answered(query).value_or(0) == 77);
  CHECK_FALSE(questions.take_answered(query).has_value());
}

TEST_CASE_FIXTURE(Asker, "a question that waits for a push/pull keeps a copy of its payload") {
  std::string payload = "original";
  ask(1, announce::Route::kPushPullThenUdp, payload);
  payload = "replaced";
  CHECK(me.sent.empty());
  CHECK(me.connects.size() == 1);
  CHECK_FALSE(questions.has_deferred(test::peer(3)));
  REQUIRE(questions.has_deferred(test::peer(2)));
  me.command([&] { questions.send_deferred(me.now, test::peer(2), me.node, me.out()); });
  REQUIRE(me.sent.size() == 1);
  CHECK(test::contains(as_text(me.sent[0].bytes), "original"));
  CHECK_FALSE(questions.has_deferred(test::peer(2)));
}

TEST_CASE_FIXTURE(Asker, "a question is sent at once if too many wait for a push/pull") {
  for (std::size_t i = 0; i <= Questions::kDeferredMax; ++i) ask(i, announce::Route::kPushPullThenUdp);
  CHECK(me.sent.size() == 1);
}

TEST_CASE_FIXTURE(Asker, "a question that is too large is reported as failed") {
  ask(5, announce::Route::kDirectUdp, std::string(5000, 'x'));
  REQUIRE(questions.has_failed());
  CHECK(questions.take_failed() == 5);
  CHECK_FALSE(questions.has_failed());
}

}  // namespace

}  // namespace shoal::gossip::questions_test
