// The control socket from end to end: the commands in a child process, the server here.
#include <doctest/doctest.h>
#include <sys/wait.h>
#include <unistd.h>

#include <optional>

#include "admin/status.h"
#include "app/commands/health.h"
#include "app/commands/members.h"
#include "app/commands/status.h"
#include "app/control/control_server.h"
#include "reactor/net/client_stream.h"
#include "app/cli/client/system_host.h"

namespace control_test {

using namespace shoal;
using namespace shoal::app;
using cli::Outcome;

namespace {

std::string socket_name() { return "@shoal-unit-control/" + std::to_string(::getpid()); }

struct Fixture final : reactor::ClientStreamHandler {
  Fixture() {
    config::Control control;
    control.kind = config::Control::Kind::kSocket;
    control.socket = socket_name();
    REQUIRE(server.open(control, "task", 7947).ok());
    CHECK(server.socket() == socket_name());
    for (const admin::ApiPath each : std::initializer_list<admin::ApiPath>{
             "/v1/health", "/v1/ready", "/v1/status", "/v1/members", "/v1/survey", "/v1/keys/install", "/v1/keys/use",
             "/v1/event", "/v1/force-leave", "/v1/steer"}) {
      api.handle(each, [this, each](const admin::ApiRequest& request, admin::ApiReply to) {
        asked_path = each.endpoint().path;
        asked_body = request.body;
        reply = to;
        if (on_request) on_request();
      });
    }
  }
  template <typename Request>
  Request asked() const {
    return admin::ApiRequest{asked_body}.body_as<Request>();
  }
  void on_bytes(Bytes bytes) override { answer += as_text(bytes); }
  void on_closed(const Error&) override { loop.stop(); }

  /// Sends a text and gives the status line and the body.
  std::string ask(const std::string& text) {
    answer.clear();
    reactor::ClientStream stream(loop, *this);
    REQUIRE(stream.connect(socket_name()).ok());
    REQUIRE(stream.write(as_bytes(text)));
    reactor::Timer limit(loop, [this] { loop.stop(); });
    limit.at(loop.now() + 20s);
    loop.run();
    return answer.substr(0, answer.find('\r')) + " " +
           answer.substr(std::min(answer.find("\r\n\r\n"), answer.size() - 4) + 4);
  }
  std::string post(const std::string& path, const std::string& body) {
    return ask("POST " + path + " HTTP/1.1\r\nHost: x\r\nContent-Length: " + std::to_string(body.size()) + "\r\n\r\n" +
               body);
  }

  reactor::Loop loop;
  Log log{LogLevel::kError, LogFormat::kText, [](void*, std::string_view) {}, nullptr, [] { return std::int64_t{0}; }};
  admin::ApiDispatcher api{[](admin::Needs) { return Result<void>(); }};
  ControlServer server{loop, log, api};
  std::function<void()> on_request;
  std::optional<admin::ApiReply> reply;
  std::string asked_path, asked_body, answer;
};

admin::Status named(const std::string& name) {
  admin::Status status;
  status.name = name;
  return status;
}

}  // namespace

TEST_CASE("each request reaches the handler with what it says, and is answered at once or later") {
  Fixture f;
  f.on_request = [&] { f.reply->json(to_json(named("n"))); };
  CHECK(f.ask("GET /v1/status HTTP/1.1\r\nHost: x\r\n\r\n").find("HTTP/1.1 200 OK {\"name\":\"n\"") == 0);
  CHECK(f.asked_path == "/v1/status");

  f.on_request = [&] {  // Two turns later.
    f.loop.post([&] { f.loop.post([&] { f.reply->json(to_json(admin::KeysAnswer{{}, 3, 3, {}})); }); });
  };
  CHECK(f.post("/v1/keys/use", R"({"key":"AAECAwQFBgcICQoLDA0ODw=="})") ==
        R"(HTTP/1.1 200 OK {"keys":[],"nodes":3,"answered":3,"errors":[]})");
  CHECK(f.asked_path == "/v1/keys/use");
  CHECK(f.asked<admin::DecodedKey>().bytes == std::string{0, 1, 2, 3, 4, 5, 6, 7, 8, 9, 10, 11, 12, 13, 14, 15});

  f.on_request = [&] { f.reply->done(); };
  CHECK(f.post("/v1/event", R"({"name":"deploy","payload":"v1","coalesce":true})") == "HTTP/1.1 200 OK {}");
  CHECK(f.asked<admin::EventRequest>().name == "deploy");
  CHECK(f.asked<admin::EventRequest>().payload == "v1");
  CHECK(f.asked<admin::EventRequest>().coalesce);
  f.on_request = [&] { f.reply->fail(404, "no such member"); };
  CHECK(f.post("/v1/force-leave", R"({"name":"web-1","prune":true})") ==
        R"(HTTP/1.1 404 Not Found {"error":"no such member","code":"not_found"})");
  CHECK(f.asked<admin::ForceLeaveRequest>().name == "web-1");
  CHECK(f.asked<admin::ForceLeaveRequest>().prune);
  f.on_request = [&] { f.reply->done(); };
  CHECK(f.post("/v1/steer", R"({"name":"web-2","wish":"maint","stop":true})") == "HTTP/1.1 200 OK {}");
  CHECK(f.asked_path == "/v1/steer");
  CHECK(f.asked<admin::SteerRequest>().name == "web-2");
  CHECK(f.asked<admin::SteerRequest>().wish == "maint");
  CHECK(f.asked<admin::SteerRequest>().stop);
}

TEST_CASE("health and ready are two paths, and what is not well is a 503") {
  Fixture f;
  f.on_request = [&] { f.reply->health(admin::Health{f.asked_path == "/v1/health", "why"}); };
  CHECK(f.ask("GET /v1/health HTTP/1.1\r\nHost: x\r\n\r\n") == R"(HTTP/1.1 200 OK {"healthy":true,"reason":"why"})");
  CHECK(f.ask("GET /v1/ready HTTP/1.1\r\nHost: x\r\n\r\n") ==
        R"(HTTP/1.1 503 Service Unavailable {"healthy":false,"reason":"why"})");
  CHECK(f.post("/v1/health", "{}").find("HTTP/1.1 405") == 0);
}

TEST_CASE("a bad request never reaches the handler") {
  Fixture f;
  f.on_request = [] { FAIL_CHECK("the handler was asked"); };
  CHECK(f.post("/v1/keys/install", R"({"key":"c2VjcmV0"})")
            .find("HTTP/1.1 400 Bad Request {\"error\":\"the key is not base64 of 16") == 0);
  CHECK(f.post("/v1/keys/install", "{}").find("HTTP/1.1 400") == 0);
  CHECK(f.post("/v1/event", "{").find("HTTP/1.1 400") == 0);
  CHECK(f.post("/v1/steer", R"({"name":"a","wish":"dance"})").find("HTTP/1.1 400") == 0);
  CHECK(f.post("/v1/steer", R"({"name":"a","wish":"ready","stop":true})").find("HTTP/1.1 400") == 0);
  CHECK(f.post("/v1/steer", R"({"wish":"drain"})").find("HTTP/1.1 400") == 0);
  for (const char* rest : {"0", "257", "65537", "-1", R"(5,"wish":"drain")", R"(5,"stop":true)"}) {
    CHECK(f.post("/v1/steer", R"({"name":"a","weight":)" + std::string(rest) + "}").find("HTTP/1.1 400") == 0);
  }
  CHECK(f.post("/v1/survey", "{}").find("HTTP/1.1 405") == 0);
  CHECK(f.post("/v1/status", "{}").find("HTTP/1.1 405") == 0);
  CHECK(f.ask("GET /v1/metrics HTTP/1.1\r\nHost: x\r\n\r\n").find("HTTP/1.1 404") == 0);
  CHECK(f.ask("nonsense\r\n\r\n").find("HTTP/1.1 400") == 0);
}

TEST_CASE("an answer to nobody changes nothing") {
  Fixture f;
  std::optional<admin::ApiReply> first;
  f.on_request = [&] {
    first = f.reply;
    f.reply->done();
    f.reply->done();  // Twice.
  };
  CHECK(f.post("/v1/event", R"({"name":"a"})") == "HTTP/1.1 200 OK {}");
  f.on_request = [&] {
    first->fail(400, "late");
    f.reply->done();
  };
  CHECK(f.post("/v1/event", R"({"name":"a"})") == "HTTP/1.1 200 OK {}");
  first->done();
}

TEST_CASE("a command finds the named socket, asks, and prints the answer") {
  Fixture f;
  int pipe_fds[2];
  REQUIRE(::pipe(pipe_fds) == 0);
  const std::string socket = socket_name();  // Of this process, not of the child.
  const pid_t child = ::fork();
  if (child == 0) {
    config::Loaded loaded;
    loaded.config.control.kind = config::Control::Kind::kSocket;
    loaded.config.control.socket = socket;
    SystemHost host;
    Client client(host, loaded);
    const Outcome outcome = members_command::ask({}, client);
    const ssize_t written = ::write(pipe_fds[1], outcome.out.data(), outcome.out.size());
    ::_exit(written < 0 ? 99 : outcome.exit_code);
  }
  f.on_request = [&] {
    f.reply->json(to_json(std::vector{
        admin::Member{"web-1", "10.0.0.1", 7946, admin::MemberState::kAlive, {{"role", "task"}}, 1250, {}, {}}}));
    f.loop.post([&] { f.loop.post([&] { f.loop.post([&] { f.loop.stop(); }); }); });
  };
  reactor::Timer limit(f.loop, [&] { f.loop.stop(); });
  limit.at(f.loop.now() + 20s);
  f.loop.run();
  limit.at(f.loop.now() + 200ms);  // The rest of the answer, where the kernel did not take it at once.
  f.loop.run();
  int status = 0;
  REQUIRE(::waitpid(child, &status, 0) == child);
  REQUIRE(WEXITSTATUS(status) == 0);
  char text[256] = {};
  REQUIRE(::read(pipe_fds[0], text, sizeof text - 1) > 0);
  CHECK(std::string(text) ==
        "NAME   ADDRESS        STATUS  RTT    TAGS\nweb-1  10.0.0.1:7946  alive   1.2ms  role=task\n");
  ::close(pipe_fds[0]);
  ::close(pipe_fds[1]);
}

TEST_CASE("health of a shoal that is not there, or is silent, is 1 within its deadline") {
  config::Loaded loaded;
  loaded.config.control.kind = config::Control::Kind::kSocket;
  loaded.config.control.socket = socket_name() + "/nobody";
  SystemHost host;
  Client client(host, loaded);
  health_command::Options command;
  command.timeout = 50ms;
  CHECK(health_command::ask(command, client).exit_code == 1);
  Fixture f;  // Its loop does not turn.
  loaded.config.control.socket = socket_name();
  const Outcome silent = health_command::ask(command, client);
  CHECK(silent.exit_code == 1);
  CHECK(silent.errors[0] == socket_name() + ": no answer in 50ms; the process is busy or hung");
  CHECK(status_command::ask({.timeout = 50ms}, client).exit_code == 75);
}

TEST_CASE("default places are read as they are made, and only those that fit the settings are looked at") {
  const std::vector<std::string> places = default_control_sockets("task", 7947);
  CHECK(places == std::vector<std::string>{"/run/shoal/task-7947.sock", "@shoal/task-7947"});
  for (const std::string& place : places) {
    const auto parsed = parse_control_socket(place);
    REQUIRE(parsed.has_value());
    CHECK(parsed->role == "task");
    CHECK(parsed->gossip_port == 7947);
  }
  for (const char* bad : {"@shoal/task-", "@shoal/task-x", "@shoal/other-1", "@shoal/task-70000", "@shoal/notify/1",
                          "/run/shoal/task-1", "/tmp/task-1.sock", "/run/shoal/.sock", ""})
    CHECK_FALSE(parse_control_socket(bad).has_value());
  config::Loaded loaded;
  const std::vector<std::string> all = {"@shoal/task-7947", "@shoal/sidecar-7946", "@shoal/task-7948", "@shoal/junk"};
  CHECK(fitting_places(all, loaded).size() == 3);
  loaded.config.role = config::Role::kTask;
  CHECK(fitting_places(all, loaded).size() == 2);
  loaded.config.gossip.bind.port = 7948;
  CHECK(fitting_places(all, loaded).size() == 2);  // A default.
  loaded.values.push_back(
      {config::find_setting("gossip.bind"), {}, {"0.0.0.0:7948"}, {config::Origin::Kind::kFlag, "--bind", 0}});
  REQUIRE(fitting_places(all, loaded).size() == 1);
  CHECK(fitting_places(all, loaded)[0].socket == "@shoal/task-7948");
}

}  // namespace control_test
