// ScriptedHost stands in for the system in tests of commands. Its time is virtual, and a function plays the shoals.
#pragma once

#include <csignal>
#include <functional>
#include <string>
#include <string_view>
#include <vector>

#include "admin/api_error.h"
#include "app/cli/client/client.h"

namespace shoal::app {

struct ScriptedRequest {
  std::string socket;
  std::string path;
  std::string body;
};
using ScriptedReply = Result<cli::ControlReply>;

inline ScriptedReply ok_with(std::string body) { return cli::ControlReply{200, std::move(body)}; }
inline ScriptedReply status_of(int status, std::string_view message = "no", ErrorKind kind = ErrorKind::kOther) {
  return cli::ControlReply{status, admin::error_json(status, message, kind)};
}
inline ScriptedReply nobody_listens() { return Error{ECONNREFUSED, "connection refused", ErrorKind::kAbsent}; }
inline ScriptedReply no_response() { return Error{ETIME, "no answer", ErrorKind::kSilent}; }

class ScriptedHost : public Host {
 public:
  virtual ~ScriptedHost() = default;

  std::function<ScriptedReply(const ScriptedRequest&)> answer;
  std::vector<ControlPlace> running = {{"/run/a", "sidecar", 1}};
  int arrived_signal = 0;  // A test sets this when the signal should arrive.

  Duration elapsed{};
  std::vector<ScriptedRequest> requests;
  std::string last_words;
  bool defers_signals = false;
  std::string out;
  std::vector<std::string> problems;

  const config::Loaded settings{};
  Client client{*this, settings};

  Instant now() override { return Instant{} + 1h + elapsed; }
  void pause(Duration time) override { elapsed += time; }
  reactor::Loop& loop() override { return loop_; }

  std::vector<ScriptedReply> send(const std::vector<std::string>& sockets, const std::string& request,
                                  Duration timeout) override {
    const std::size_t path_at = request.find(' ') + 1;
    const std::string path = request.substr(path_at, request.find_first_of(" ?", path_at) - path_at);
    std::vector<ScriptedReply> replies;
    Duration taken = 1ms;
    for (const std::string& socket : sockets) {
      requests.push_back({socket, path, request.substr(request.find("\r\n\r\n") + 4)});
      replies.push_back(answer(requests.back()));
      if (!replies.back().ok() && replies.back().error().kind == ErrorKind::kSilent) taken = timeout;
    }
    elapsed += taken;
    return replies;
  }
  LocalShoals find_shoals(const config::Loaded& wanted) override {
    LocalShoals found{running};
    if (wanted.config.role == config::Role::kTask)
      std::erase_if(found.running, [](const auto& one) { return one.role != "task"; });
    return found;
  }
  pid_t process_at(const std::string& /*socket*/) override { return 0; }

  void say_if_interrupted(const std::string& what_stays) override { last_words = what_stays; }
  void defer_signals() override { defers_signals = true; }
  int signal() override { return defers_signals ? arrived_signal : 0; }
  void forget_signal() override { arrived_signal = 0; }

  int print(const std::string& text) override {
    out += text;
    return 0;
  }
  void print_problem(const std::string& line) override { problems.push_back(line); }

 private:
  reactor::Loop loop_;
};

}  // namespace shoal::app
