// Tests how the gRPC client handles valid and invalid responses to a call.
#include "etcd/grpc_connection.h"

#include "client_stage.h"
#include "doctest/doctest.h"

namespace shoal::etcd::grpc_connection_test {
namespace {

using Lines = ClientStage::Lines;
using Headers = GrpcServer::Headers;

/// Starts a call, lets `answer` write the server's response, and returns the client's callbacks as one line each. The
/// client receives the response `piece` bytes at a time, or all at once if `piece` is 0.
template <typename Answer>
Lines after(Method method, Answer&& answer, std::size_t piece = 0) {
  ClientStage stage({.message_bytes_max = 200'000});
  stage.piece = piece;
  stage.start(method, "?");
  stage.settle();
  answer(*stage.server, stage.server->calls.front());
  stage.settle();
  return stage.listener.take();
}

/// Checks that the response written by `answer` causes the callbacks in `lines`, however it is split into reads.
template <typename Answer>
void expect(const Lines& lines, Answer&& answer, Method method = Method::kRange) {
  for (const std::size_t piece : {0, 1, 2, 3, 7, 100}) {
    CAPTURE(piece);
    CHECK(after(method, answer, piece) == lines);
  }
}

}  // namespace

TEST_CASE("an answer that is all trailers is an error with its text, made printable") {
  expect({"1 ends: 5 etcdserver: requested lease not found"}, [](GrpcServer& server, GrpcServer::Call& call) {
    server.refuse(call, "5", "etcdserver: requested lease not found");
  });
  expect({"1 ends: 2 100% \xe2\x82\xac ? ? %zz"},
         [](GrpcServer& server, GrpcServer::Call& call) { server.refuse(call, "2", "100% %E2%82%AC %0a %ff %zz"); });
  expect({"1 ends: 2 gRPC status 99 without a reason"},
         [](GrpcServer& server, GrpcServer::Call& call) { server.refuse(call, "99", ""); });
  const Lines cut = after(Method::kRange, [](GrpcServer& server, GrpcServer::Call& call) {
    server.refuse(call, "2", std::string(5000, 'x'));
  });
  CHECK(cut == Lines{"1 ends: 2 " + std::string(200, 'x')});
}

TEST_CASE("an answer without a status is no success") {
  expect({"1: a", "1 ends: 2 the response ended without a status"}, [](GrpcServer& server, GrpcServer::Call& call) {
    server.respond(call, "a");
    server.end(call, {});
  });
  expect({"1: a", "1 ends: 2 the response ended without a status"}, [](GrpcServer& server, GrpcServer::Call& call) {
    server.respond(call, "a");
    server.end(call, {{"x-other", "trailer"}});
  });
}

TEST_CASE("a request has one answer, and a whole one") {
  expect({"1 ends: 13 empty response"}, [](GrpcServer& server, GrpcServer::Call& call) { server.end(call); });
  expect({"1: a", "1 ends: 13 a second response to one request"}, [](GrpcServer& server, GrpcServer::Call& call) {
    server.respond(call, "a");
    server.respond(call, "b");
    server.end(call);
  });
  expect({"1 ends: 13 truncated response"}, [](GrpcServer& server, GrpcServer::Call& call) {
    server.respond_raw(call, GrpcServer::framed("whole").substr(0, 7));
    server.end(call);
  });
  expect({"1: ", "1 ends: 0"}, [](GrpcServer& server, GrpcServer::Call& call) { server.answer(call, ""); });
}

TEST_CASE("a stream that was cut off politely may have a proxy to thank") {
  expect(
      {"1 ends: 2 the stream ended without a status; a proxy may be closing idle streams"},
      [](GrpcServer& server, GrpcServer::Call& call) { server.end(call, {}); }, Method::kWatch);
}

TEST_CASE("a stream may end well without an answer") {
  expect(
      {"1 ends: 0"}, [](GrpcServer& server, GrpcServer::Call& call) { server.end(call); }, Method::kWatch);
}

TEST_CASE("the page of a proxy is not read as an answer") {
  const std::string page = "<html>" + std::string(50'000, 'x');
  const std::string text = "HTTP status 503 instead of a gRPC response";
  expect({"1 ends: 14 " + text}, [&](GrpcServer& server, GrpcServer::Call& call) {
    server.begin(call, {{":status", "503"}, {"content-type", "text/html"}});
    server.respond_raw(call, page);
    server.end(call, {});
  });
  expect({"1 ends: 14 " + text}, [](GrpcServer& server, GrpcServer::Call& call) {
    server.end_at_once(call, {{":status", "503"}});
  });
  expect({"1 ends: 12 HTTP status 404 instead of a gRPC response"}, [](GrpcServer& server, GrpcServer::Call& call) {
    server.end_at_once(call, {{":status", "404"}, {"content-type", "text/plain"}});
  });
  expect({"1 ends: 2 not a gRPC response: content type text/html"}, [&](GrpcServer& server, GrpcServer::Call& call) {
    server.begin(call, {{":status", "200"}, {"content-type", "text/html"}});
    server.respond_raw(call, page);
    server.end(call);
  });
}

TEST_CASE("a message that is too long is refused at its length, before it has come") {
  for (const std::uint32_t size : {0xffffffffU, 200'001U}) {
    const std::string prefix = {0, static_cast<char>(size >> 24), static_cast<char>(size >> 16),
                                static_cast<char>(size >> 8), static_cast<char>(size)};
    expect({"1 ends: 8 a response of " + std::to_string(size) + " bytes exceeds the limit"},
           [&](GrpcServer& server, GrpcServer::Call& call) { server.respond_raw(call, prefix); });
  }
  const std::string most(200'000, 'x');
  CHECK(after(Method::kRange, [&](GrpcServer& server, GrpcServer::Call& call) { server.answer(call, most); }) ==
        Lines{"1: " + most, "1 ends: 0"});
}

TEST_CASE("answers that nobody wants use nothing up") {
  ClientStage stage({.message_bytes_max = 1000});
  for (int i = 0; i < 10; ++i) {
    stage.start(Method::kRange, "");
    stage.settle();
    // Ten discarded responses of this size would exhaust the connection's 2 MB flow-control window if the client did
    // not replenish the window.
    stage.server->answer(stage.server->calls.back(), std::string(900'000, 'x'));
    stage.settle();
    REQUIRE(stage.listener.take().size() == 1);
  }
  stage.start(Method::kRange, "");
  stage.settle();
  stage.server->answer(stage.server->calls.back(), "small");
  stage.settle();
  CHECK(stage.listener.take() == Lines{"11: small", "11 ends: 0"});
  CHECK(stage.connects.size() == 1);
}

TEST_CASE("a compressed answer is refused") {
  expect({"1 ends: 13 unexpected compressed response"},
         [](GrpcServer& server, GrpcServer::Call& call) { server.respond_raw(call, GrpcServer::framed("zip", 1)); });
}

TEST_CASE("a call that the server drops ends with the reason that it gave") {
  const auto dropped = [](std::uint32_t error_code) {
    return after(Method::kWatch, [=](GrpcServer& server, GrpcServer::Call& call) { server.reset(call, error_code); });
  };
  CHECK(dropped(NGHTTP2_CANCEL) == Lines{"1 ends: 1 the server dropped the call: CANCEL"});
  CHECK(dropped(NGHTTP2_INTERNAL_ERROR) == Lines{"1 ends: 13 the server dropped the call: INTERNAL_ERROR"});
  CHECK(dropped(NGHTTP2_REFUSED_STREAM) == Lines{"1 ends: 14 the server dropped the call: REFUSED_STREAM"});
}

TEST_CASE("a stream that has ended leaves nothing open") {
  ClientStage stage;
  stage.start(Method::kWatch, "");
  stage.settle();
  stage.server->end(stage.server->last("Watch"));
  stage.settle();
  CHECK(stage.server->last("Watch").reset);
}

TEST_CASE("a call that is cancelled before it was sent is never sent") {
  ClientStage stage;
  stage.settle();
  stage.client.cancel(stage.start(Method::kWatch, ""));
  stage.settle();
  CHECK(stage.server->calls.empty());
  CHECK(stage.listener.take().empty());
}

TEST_CASE("a peer that breaks HTTP/2's rules is left with the reason") {
  ClientStage stage;
  stage.start(Method::kWatch, "");
  stage.settle();
  stage.client.on_bytes(stage.now, as_bytes(std::string_view("\xff\xff\xff\x00\x00\x00\x00\x00\x01", 9)));
  stage.settle();
  const Lines said = stage.listener.take();
  REQUIRE(said.size() == 1);
  CHECK(said[0].starts_with("1 ends: 14 etcd at a:1: HTTP/2 protocol error: FRAME_SIZE_ERROR"));
}

}  // namespace shoal::etcd::grpc_connection_test
