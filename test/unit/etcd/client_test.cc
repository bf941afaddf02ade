#include "etcd/client.h"

#include "client_stage.h"
#include "doctest/doctest.h"

namespace shoal::etcd::client_test {

using Lines = ClientStage::Lines;

TEST_CASE("a request waits for the connection, and its answer is told before its end") {
  ClientStage stage;
  CHECK_FALSE(stage.client.is_up());
  CHECK(stage.start(Method::kRange, "who?") == 1);
  stage.settle();
  CHECK(stage.client.is_up());
  GrpcServer::Call& call = stage.server->last("Range");
  CHECK(call.headers[":path"] == "/etcdserverpb.KV/Range");
  CHECK(call.headers[":authority"] == "a:1");
  CHECK(call.headers[":scheme"] == "http");
  CHECK(call.headers["content-type"] == "application/grpc");
  CHECK(call.headers["te"] == "trailers");
  CHECK(call.headers["grpc-timeout"] == "3000m");
  CHECK(call.messages == std::vector<std::string>{"who?"});
  CHECK(call.half_closed);
  stage.server->answer(call, "me");
  stage.settle();
  CHECK(stage.listener.take() == Lines{"1: me", "1 ends: 0"});
}

TEST_CASE("a watch gives answers until somebody ends it") {
  ClientStage stage;
  const CallId watch = stage.start(Method::kWatch, "a");
  stage.settle();
  GrpcServer::Call& call = stage.server->last("Watch");
  CHECK(call.messages == std::vector<std::string>{"a"});
  CHECK(call.headers["hasleader"] == "true");
  CHECK(call.headers.count("grpc-timeout") == 0);
  CHECK_FALSE(call.half_closed);
  stage.server->respond(call, "1");
  stage.server->respond(call, "2");
  stage.settle();
  CHECK(stage.listener.take() == Lines{"1: 1", "1: 2"});
  stage.client.cancel(watch);
  stage.settle();
  CHECK(stage.server->last("Watch").reset);
  CHECK(stage.listener.take().empty());
}

TEST_CASE("a keep-alive is a stream of its own, which we close when it is answered") {
  ClientStage stage;
  stage.start(Method::kLeaseKeepAlive, "a");
  stage.settle();
  GrpcServer::Call& call = stage.server->last("LeaseKeepAlive");
  CHECK(call.headers["hasleader"] == "true");
  CHECK_FALSE(call.half_closed);
  stage.server->respond(call, "1");
  stage.settle();
  CHECK(call.half_closed);
  SUBCASE("etcd") { stage.server->end(call); }
  SUBCASE("its gRPC proxy") { stage.server->end(call, {{"grpc-status", "1"}, {"grpc-message", "context canceled"}}); }
  stage.settle();
  CHECK(stage.listener.take() == Lines{"1: 1", "1 ends: 0"});
  CHECK(stage.client.is_up());
}

TEST_CASE("a lost connection ends every call on it once, and the next member is asked") {
  ClientStage stage({.endpoints = {"a:1", "b:2"}});
  stage.start(Method::kWatch, "");
  stage.start(Method::kRange, "");
  stage.settle();
  const std::string lost = "etcd at " + stage.endpoint() + ": connection reset by peer";
  stage.cut();
  CHECK(stage.listener.take() == Lines{"1 ends: 14 " + lost, "2 ends: 14 " + lost});
  CHECK_FALSE(stage.client.is_up());
  CHECK(stage.client.trouble() == lost);
  stage.pass(250ms);
  CHECK(stage.client.is_up());
  CHECK(stage.client.trouble().empty());
  REQUIRE(stage.connects.size() == 2);
  CHECK(stage.connects[0] != stage.connects[1]);
  CHECK(stage.listener.take().empty());
}

TEST_CASE("without a connection a request ends at its deadline and says why, while a stream waits on") {
  ClientStage stage;
  stage.accepts = false;
  stage.start(Method::kWatch, "");
  stage.start(Method::kPut, "");
  stage.pass(2900ms);
  CHECK(stage.listener.take().empty());
  stage.pass(100ms);
  CHECK(stage.listener.take() == Lines{"2 ends: 4 etcd at a:1: connection timed out"});
  stage.pass(1min);
  CHECK(stage.listener.take().empty());
  stage.accepts = true;
  stage.pass(20s);
  CHECK(stage.server->last("Watch").messages.size() == 1);
}

TEST_CASE("attempts grow rare, and a steady connection starts them anew") {
  ClientStage stage;
  stage.accepts = false;
  stage.pass(10min);
  // Each attempt times out after 2 s and is followed by a backoff of 1.5 s on average, which gives about 170 attempts.
  CHECK(stage.connects.size() > 140);
  CHECK(stage.connects.size() < 210);
  stage.accepts = true;
  stage.pass(20s);
  REQUIRE(stage.client.is_up());
  stage.pass(10s);
  stage.connects.clear();
  stage.cut();
  stage.pass(250ms);
  CHECK(stage.connects.size() == 1);
}

TEST_CASE("a member that accepts and at once ends the connection is not asked without a rest") {
  ClientStage stage;
  for (int cuts = 0; cuts < 40; ++cuts) {
    while (!stage.client.is_up()) stage.pass(10ms);
    stage.cut();
  }
  CHECK(stage.now > Instant(1h) + 30s);
}

TEST_CASE("a member that does not answer a request in time is left") {
  ClientStage stage({.endpoints = {"a:1", "b:2"}});
  stage.start(Method::kWatch, "");
  stage.start(Method::kRange, "");
  stage.settle();
  const std::string text = "etcd at " + stage.endpoint() + ": request timed out";
  stage.pass(3s);
  CHECK(stage.listener.take() == Lines{"1 ends: 14 " + text, "2 ends: 4 " + text});
  stage.pass(250ms);
  CHECK(stage.connects.size() == 2);
}

TEST_CASE("a member that has lost the others is left; one that refuses a request is not") {
  ClientStage stage({.endpoints = {"a:1", "b:2"}});
  stage.start(Method::kWatch, "");
  stage.start(Method::kPut, "");
  stage.settle();
  stage.server->refuse(stage.server->last("Put"), "7", "etcdserver: permission denied");
  stage.settle();
  CHECK(stage.listener.take() == Lines{"2 ends: 7 etcdserver: permission denied"});
  CHECK(stage.client.is_up());
  stage.start(Method::kPut, "");
  stage.settle();
  stage.server->refuse(stage.server->last("Watch"), "14", "etcdserver: no leader");
  stage.settle();
  const std::string text = "etcd at " + stage.endpoint() + ": etcdserver: no leader";
  CHECK(stage.listener.take() == Lines{"1 ends: 14 etcdserver: no leader", "3 ends: 14 " + text});
  stage.pass(500ms);
  CHECK(stage.connects.size() == 2);
}

TEST_CASE("a cluster without a leader lets us in and is not up for it") {
  ClientStage stage({.endpoints = {"a:1", "b:2"}});
  for (int times = 0; times < 4; ++times) {
    stage.start(Method::kWatch, "");
    stage.settle();
    while (stage.server == nullptr) stage.pass(10ms);
    CHECK(stage.client.is_up() == (times == 0));
    stage.server->refuse(stage.server->last("Watch"), "14", "etcdserver: no leader");
    stage.settle();
    CHECK(stage.client.trouble() == "etcd at " + stage.endpoint() + ": etcdserver: no leader");
  }
  stage.start(Method::kWatch, "");
  stage.pass(1s);
  CHECK(stage.client.trouble().ends_with("no leader"));
  stage.server->respond(stage.server->last("Watch"), "created");
  stage.settle();
  CHECK(stage.client.is_up());
  CHECK(stage.client.trouble().empty());
}

TEST_CASE("whatever is wrong with a member itself leads to the next one") {
  const std::pair<std::string, std::string> told[] = {{"2", "context deadline exceeded"},
                                                      {"4", "context deadline exceeded"},
                                                      {"14", "etcdserver: rpc not supported for learner"},
                                                      {"15", "etcdserver: corrupt cluster"}};
  for (const auto& [code, text] : told) {
    ClientStage stage({.endpoints = {"a:1", "b:2"}});
    stage.start(Method::kRange, "");
    stage.settle();
    stage.server->refuse(stage.server->last("Range"), code, text);
    stage.settle();
    CHECK(stage.listener.take() == Lines{std::string("1 ends: ").append(code).append(" ").append(text)});
    stage.pass(250ms);
    CHECK(stage.connects.size() == 2);
  }
}

TEST_CASE("etcd's words count where its version, or its gRPC proxy, gives them another code") {
  const auto ends_with = [](const char* code, const char* text) {
    ClientStage stage;
    stage.start(Method::kPut, "");
    stage.settle();
    stage.server->refuse(stage.server->last("Put"), code, text);
    stage.settle();
    return stage.listener.take().at(0).substr(8, 2) + (stage.client.is_up() ? "" : ", left");
  };
  // etcd 3.6 sends the "not supported for learner" error with gRPC status 9, whereas earlier versions send status 14.
  CHECK(ends_with("9", "etcdserver: rpc not supported for learner") == "14, left");
  CHECK(ends_with("9", "etcdserver: not capable") == "14, left");
  CHECK(ends_with("2", "not a primary lessor") == "14, left");
  CHECK(ends_with("2", "etcdserver: no leader") == "14, left");
  CHECK(ends_with("2", "etcdserver: leader changed") == "14");
  CHECK(ends_with("2", "etcdserver: requested lease not found") == "5 ");
  CHECK(ends_with("2", "etcdserver: permission denied") == "7 ");
  CHECK(ends_with("2", "etcdserver: invalid auth token") == "16");
}

TEST_CASE("what a member has answered stands, though it is left in the same breath") {
  ClientStage stage;
  stage.start(Method::kWatch, "");
  stage.start(Method::kPut, "");
  stage.settle();
  stage.server->refuse(stage.server->last("Watch"), "14", "etcdserver: no leader");
  stage.server->answer(stage.server->last("Put"), "done");
  stage.settle();
  CHECK(stage.listener.take() == Lines{"2: done", "1 ends: 14 etcdserver: no leader", "2 ends: 0"});
}

TEST_CASE("a member that has a new leader is not left for it") {
  ClientStage stage;
  stage.start(Method::kWatch, "");
  stage.start(Method::kPut, "");
  stage.settle();
  stage.server->refuse(stage.server->last("Put"), "14", "etcdserver: leader changed");
  stage.settle();
  CHECK(stage.listener.take() == Lines{"2 ends: 14 etcdserver: leader changed"});
  CHECK(stage.client.is_up());
}

TEST_CASE("a request that came late to a connection ends in time, and the connection stays") {
  ClientStage stage;
  stage.accepts = false;
  stage.start(Method::kRange, "");
  stage.start(Method::kWatch, "");
  stage.pass(1900ms);
  stage.accepts = true;
  while (!stage.client.is_up()) stage.pass(10ms);
  stage.start(Method::kRange, "");
  stage.pass(Instant(1h) + 4s - stage.now);
  CHECK(stage.listener.take().size() == 1);
  CHECK(stage.client.is_up());
}

TEST_CASE("a member that goes away gives its last answers and gets no new calls") {
  ClientStage stage({.endpoints = {"a:1", "b:2"}});
  stage.start(Method::kWatch, "");
  stage.start(Method::kPut, "1");
  stage.settle();
  const std::string gone = stage.endpoint();
  stage.server->go_away((1U << 31) - 1, NGHTTP2_NO_ERROR, "");
  stage.settle();
  stage.start(Method::kPut, "2");
  stage.settle();
  CHECK(stage.server->last("Put").messages == std::vector<std::string>{"1"});
  CHECK(stage.listener.take().empty());
  stage.server->answer(stage.server->last("Put"), "done");
  stage.settle();
  CHECK(stage.listener.take() == Lines{"2: done", "1 ends: 14 etcd at " + gone + ": it is going away", "2 ends: 0"});
  stage.pass(250ms);
  CHECK(stage.endpoint() != gone);
  CHECK(stage.server->last("Put").messages == std::vector<std::string>{"2"});
}

TEST_CASE("a request that a member has not looked at before it went away is given to the next one") {
  ClientStage stage;
  stage.start(Method::kRange, "again");
  stage.settle();
  stage.server->go_away(0, NGHTTP2_NO_ERROR, "");
  stage.settle();
  stage.pass(250ms);
  CHECK(stage.connects.size() == 2);
  CHECK(stage.server->last("Range").messages == std::vector<std::string>{"again"});
  CHECK(stage.listener.take().empty());
}

TEST_CASE("a member that goes away and never ends is left after a second") {
  ClientStage stage;
  stage.start(Method::kPut, "");
  stage.settle();
  stage.server->go_away((1U << 31) - 1, NGHTTP2_NO_ERROR, "");
  stage.pass(1s);
  CHECK(stage.listener.take() == Lines{"1 ends: 14 etcd at a:1: it is going away"});
}

TEST_CASE("silence is asked about only while a stream is open, and no answer ends it") {
  ClientStage stage;
  stage.pass(1min);
  CHECK(stage.server->pings == 0);
  const CallId watch = stage.start(Method::kWatch, "");
  stage.pass(9900ms);
  CHECK(stage.server->pings == 0);
  stage.pass(50s);
  CHECK(stage.server->pings == 5);
  CHECK(stage.connects.size() == 1);
  stage.is_silent = true;
  stage.pass(15100ms);
  CHECK(stage.listener.take() == Lines{std::to_string(watch) + " ends: 14 etcd at a:1: it stopped responding"});
}

TEST_CASE("a member that finds our pings too many is asked half as often from then on") {
  ClientStage stage;
  stage.start(Method::kWatch, "");
  stage.settle();
  stage.server->go_away(0, NGHTTP2_ENHANCE_YOUR_CALM, "too_many_pings");
  stage.settle();
  CHECK(stage.client.trouble() == "etcd at a:1: it closed the connection: ENHANCE_YOUR_CALM (too_many_pings)");
  stage.listener.take();
  stage.start(Method::kWatch, "");
  stage.pass(250ms);
  REQUIRE(stage.client.is_up());
  stage.pass(19s);
  CHECK(stage.server->pings == 0);
  stage.pass(1s);
  CHECK(stage.server->pings == 1);
}

TEST_CASE("a call can be cancelled, and others started, from within its own answer") {
  ClientStage stage;
  const CallId watch = stage.start(Method::kWatch, "");
  stage.settle();
  GrpcServer::Call& call = stage.server->last("Watch");
  stage.listener.at_message = [&](Instant, CallId id) {
    if (id != watch) return;
    stage.client.cancel(watch);
    stage.start(Method::kRange, "next");
  };
  // This message is large enough to span several HTTP/2 frames, so the client has to reassemble it in a buffer.
  stage.server->respond(call, std::string(100'000, 'x'));
  stage.server->respond(call, "never told");
  stage.settle();
  CHECK(stage.listener.take() == Lines{"1: " + std::string(100'000, 'x')});
  stage.server->answer(stage.server->last("Range"), "found");
  stage.settle();
  CHECK(stage.listener.take() == Lines{"2: found", "2 ends: 0"});
}

TEST_CASE("a member can be left from within an answer or from outside: all open calls end, later ones go elsewhere") {
  ClientStage stage({.endpoints = {"a:1", "b:2"}});
  const auto leave = [&] {
    stage.client.leave_endpoint(stage.now, "its revision went back");
    stage.start(Method::kRange, "anew");
  };
  const CallId watch = stage.start(Method::kWatch, "");
  stage.settle();
  const std::string left = stage.endpoint();
  SUBCASE("from within") {
    stage.listener.at_message = [&](Instant, CallId id) {
      if (id == watch) leave();
    };
    stage.server->respond(stage.server->last("Watch"), "1");
    stage.server->respond(stage.server->last("Watch"), "2");
    stage.settle();
    CHECK(stage.listener.said.front() == "1: 1");
    stage.listener.said.erase(stage.listener.said.begin());
  }
  SUBCASE("from outside") {
    leave();
    CHECK(stage.listener.said.empty());  // leave_endpoint() and start() never invoke callbacks synchronously.
    stage.settle();
  }
  CHECK(stage.listener.take() == Lines{"1 ends: 14 etcd at " + left + ": its revision went back"});
  stage.pass(250ms);
  CHECK(stage.endpoint() != left);
  CHECK(stage.server->last("Range").messages == std::vector<std::string>{"anew"});
}

TEST_CASE("who cancels all calls from within an answer hears no more, not of that answer's neighbours either") {
  ClientStage stage;
  stage.start(Method::kWatch, "");
  stage.start(Method::kLeaseKeepAlive, "");
  stage.settle();
  stage.listener.at_message = [&](Instant, CallId) { stage.client.cancel_all(); };
  stage.server->respond(stage.server->last("Watch"), "1");
  stage.server->respond(stage.server->last("Watch"), "2");
  stage.server->respond(stage.server->last("LeaseKeepAlive"), "3");
  stage.settle();
  CHECK(stage.listener.take().size() == 1);
  stage.cut();
  CHECK(stage.listener.take().empty());
}

TEST_CASE("calls, and what waits to be sent, have a limit") {
  ClientStage stage({.calls_max = 3});
  CHECK(stage.start(Method::kRange, std::string(3'000'000, 'x')) == 1);
  CHECK(stage.start(Method::kRange, std::string(3'000'000, 'x')) == 0);
  CHECK(stage.start(Method::kRange, "") != 0);
  CHECK(stage.start(Method::kRange, "") != 0);
  CHECK(stage.start(Method::kRange, "") == 0);
}

TEST_CASE("who is no etcd is told what to look at") {
  const auto trouble_of = [](std::string_view answer, std::size_t piece) {
    ClientStage stage;
    stage.accepts = false;
    stage.settle();
    stage.client.on_connected(stage.now);
    for (std::size_t at = 0; at < answer.size(); at += piece) {
      stage.client.on_bytes(stage.now, as_bytes(answer.substr(at, piece)));
    }
    return std::string(stage.client.trouble());
  };
  for (const std::size_t piece : {std::size_t{1}, std::size_t{1000}}) {
    CHECK(trouble_of("HTTP/1.1 400 Bad Request\r\n\r\n", piece) ==
          "etcd at a:1: it speaks HTTP/1, not gRPC: check the port, and whether it requires https://");
    CHECK(trouble_of("\x15\x03\x01", piece) == "etcd at a:1: it speaks TLS; write https://");
    CHECK(trouble_of("220 mail", piece) ==
          "etcd at a:1: it does not speak HTTP/2: check that this is etcd's client port");
  }
  ClientStage stage;
  stage.accepts = false;
  stage.settle();
  stage.client.on_connected(stage.now);
  stage.client.on_closed(stage.now, "end of stream");
  CHECK(stage.client.trouble() ==
        "etcd at a:1: it closed the connection without a response (end of stream); it may require https://");
}

TEST_CASE("a connection that says nothing is no connection") {
  ClientStage stage;
  stage.accepts = false;
  stage.settle();
  stage.client.on_connected(stage.now);
  stage.pass(2s);
  CHECK_FALSE(stage.client.is_up());
  CHECK(stage.client.trouble() == "etcd at a:1: connected, but the handshake timed out");
}

}  // namespace shoal::etcd::client_test
