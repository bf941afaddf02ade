// Tests the client against an etcd cluster that requires a login, including tokens that expire and logins that fail.
#include "client_stage.h"
#include "doctest/doctest.h"
#include "etcd/client.h"
#include "etcd/fields.h"

namespace shoal::etcd::client_user_test {
namespace {

using Lines = ClientStage::Lines;

std::string token_message(std::string_view token) {
  std::string out;
  FieldWriter writer(out);
  writer.message(1, "");
  writer.text(2, token);
  return out;
}

/// Sets up a client that has sent its Authenticate request and is waiting for the response. A Range request is queued.
struct UserStage : ClientStage {
  UserStage() : ClientStage({.endpoints = {"a:1", "b:2"}, .user = "lb", .password = "hunter2"}) {
    start(Method::kRange, "first");
    settle();
  }
  void give_token(std::string_view token) {
    server->answer(server->last("Authenticate"), token_message(token));
    settle();
  }
  [[nodiscard]] int asked_for_tokens() const {
    int count = 0;
    for (const GrpcServer::Call& call : server->calls) count += call.headers.at(":path").ends_with("/Authenticate");
    return count;
  }
};

}  // namespace

TEST_CASE("the user is told once for a connection, and calls wait for the token and carry it") {
  UserStage stage;
  REQUIRE(stage.server->calls.size() == 1);
  CHECK_FALSE(stage.client.is_up());
  CHECK(stage.server->last("Authenticate").messages == std::vector<std::string>{"\x0a\x02lb\x12\x07hunter2"});
  stage.give_token("abc.1");
  CHECK(stage.client.is_up());
  CHECK(stage.server->last("Range").headers["token"] == "abc.1");
  CHECK(stage.server->never_indexed == std::vector<std::string>{"token"});
  stage.start(Method::kWatch, "");
  stage.settle();
  CHECK(stage.server->last("Watch").headers["token"] == "abc.1");
  CHECK(stage.asked_for_tokens() == 1);
}

TEST_CASE("a request whose token has grown old is sent again with a new one") {
  UserStage stage;
  stage.give_token("old");
  stage.pass(2s);
  stage.server->refuse(stage.server->last("Range"), "16", "etcdserver: invalid auth token");
  stage.settle();
  CHECK(stage.listener.take().empty());
  stage.give_token("new");
  CHECK(stage.server->last("Range").headers["token"] == "new");
  CHECK(stage.server->last("Range").messages == std::vector<std::string>{"first"});
  CHECK(stage.asked_for_tokens() == 2);
}

TEST_CASE("two requests with the same old token ask for one new token") {
  UserStage stage;
  stage.start(Method::kPut, "second");
  stage.give_token("old");
  stage.pass(2s);
  stage.server->refuse(stage.server->last("Range"), "16", "etcdserver: invalid auth token");
  stage.server->refuse(stage.server->last("Put"), "16", "etcdserver: invalid auth token");
  stage.settle();
  stage.give_token("new");
  CHECK(stage.asked_for_tokens() == 2);
  stage.server->answer(stage.server->last("Range"), "1");
  stage.server->answer(stage.server->last("Put"), "2");
  stage.settle();
  CHECK(stage.listener.take() == Lines{"1: 1", "2: 2", "1 ends: 0", "2 ends: 0"});
}

TEST_CASE("a user that is refused is named, with the settings to look at") {
  UserStage stage;
  stage.server->refuse(stage.server->last("Authenticate"), "3",
                       "etcdserver: authentication failed, invalid user ID or password");
  stage.settle();
  const std::string trouble(stage.client.trouble());
  CHECK(trouble.find("login failed for the user \"lb\": check etcd.user and etcd.password_file") != std::string::npos);
  CHECK(trouble.find("hunter2") == std::string::npos);
  stage.server->refuse(stage.server->last("Range"), "3", "etcdserver: user name is empty");
  stage.settle();
  CHECK(stage.listener.take() == Lines{"1 ends: 16 " + trouble});
  CHECK(stage.asked_for_tokens() == 1);
}

TEST_CASE("a cluster that knows no users yet is served without a token, and with one once it does") {
  UserStage stage;
  stage.server->refuse(stage.server->last("Authenticate"), "9", "etcdserver: authentication is not enabled");
  stage.settle();
  CHECK(stage.client.is_up());
  CHECK(stage.server->last("Range").headers.count("token") == 0);
  stage.pass(2s);
  stage.server->refuse(stage.server->last("Range"), "3", "etcdserver: user name is empty");
  stage.settle();
  stage.give_token("abc");
  CHECK(stage.server->last("Range").headers["token"] == "abc");
}

TEST_CASE("who has no user where one is wanted is told which settings to write") {
  ClientStage stage;
  stage.start(Method::kRange, "");
  stage.settle();
  stage.server->refuse(stage.server->last("Range"), "3", "etcdserver: user name is empty");
  stage.settle();
  CHECK(stage.listener.take() == Lines{"1 ends: 16 etcd requires a user: set etcd.user and etcd.password_file"});
}

TEST_CASE("a member that says nothing to Authenticate is left, and the next one is given more time") {
  UserStage stage;
  stage.pass(3s);
  CHECK(stage.client.trouble().ends_with(": the login of etcd.user timed out"));
  stage.pass(250ms);
  REQUIRE(stage.connects.size() == 2);
  stage.pass(5s);
  REQUIRE(stage.connects.size() == 2);
  stage.give_token("late");
  CHECK(stage.client.is_up());
}

}  // namespace shoal::etcd::client_user_test
