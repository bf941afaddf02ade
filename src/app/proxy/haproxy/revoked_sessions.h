// RevokedSessions ends the websockets and requests of revoked tasks in the old HAProxy processes of `shoal proxy`. The
// sidecar's own connections (sidecar/runtime/session_shutdowns.h) reach only the last few of them, and none that was
// replaced before the sidecar started. The master reaches them all:
//
//   @master show proc  ->  @!PID show sess, for each old worker  ->  @!PID shutdown session ID
//
// The current process is left to the sidecar, because it may give a listed id to another request at any moment.
#pragma once

#include <set>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "app/proxy/haproxy/cli_session.h"
#include "base/log.h"

namespace shoal::app {

class RevokedSessions {
 public:
  /// `log` must outlive this object.
  RevokedSessions(reactor::Loop& loop, const config::Config& config, Log& log);

  void cut_off(std::string_view backend, std::string_view server);

 private:
  using Step = void (RevokedSessions::*)(const std::vector<std::string>& replies);

  void ask(std::vector<std::string> commands, Step next);
  void on_processes(const std::vector<std::string>& replies);
  void on_sessions(const std::vector<std::string>& replies);
  void end_round(bool is_clean);

  reactor::Loop& loop_;
  Log& log_;
  const config::RuntimeSocket master_;
  CliSession session_;
  reactor::Timer timer_;
  std::set<std::pair<std::string, std::string>> servers_;  // Holds the backend and the name of each revoked server.
  std::vector<std::string> prefixes_;                      // Each of these directs a command to one worker.
  int rounds_ = 0;
  int clean_rounds_ = 0;
};

}  // namespace shoal::app
