// Serves the API (admin/endpoints.h) on the control socket and, where http.bind is set, its public part over TCP
// (http_server.h). The server reads each request, and gives it to the dispatcher.
//
// A request that is not answered in kAnswerMost is answered 504 by the server, and a later answer to it is ignored.
#pragma once

#include <cstdint>
#include <memory>
#include <string>
#include <string_view>

#include "admin/api_dispatcher.h"
#include "base/log.h"
#include "base/result.h"
#include "base/time.h"
#include "config/config.h"
#include "reactor/loop.h"

namespace shoal::app {

class ControlServer {
 public:
  /// Longer than the longest query (10 s) by as much as an answer needs.
  static constexpr Duration kAnswerMost = 12s;

  ControlServer(reactor::Loop& loop, Log& log, admin::ApiDispatcher& api);
  ~ControlServer();
  ControlServer(const ControlServer&) = delete;
  ControlServer& operator=(const ControlServer&) = delete;

  /// Listens where the settings say, see control_socket.h. Logs where (info). With the default places a failure is
  /// a warning and the program goes on without; a place that the operator named is an error. kOff: does nothing.
  [[nodiscard]] Result<void> open(const config::Control& control, std::string_view role, std::uint16_t gossip_port);
  /// Listens for HTTP too. The error names the setting and the fix.
  [[nodiscard]] Result<void> open_http(const Endpoint& where);
  /// Ends every connection and removes the socket's file.
  void close();

  /// Empty until open, and when off.
  [[nodiscard]] const std::string& socket() const;

 private:
  struct Impl;
  std::unique_ptr<Impl> impl_;
};

}  // namespace shoal::app
