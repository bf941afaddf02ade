// Answers ACME's HTTP challenges, which HAProxy passes on, with the files that lego writes into acme.dir. So every
// proxy that shares the directory can answer for the one that orders.
#pragma once

#include <array>
#include <cstdint>
#include <string>

#include "reactor/net/unix_listener.h"
#include "reactor/process/background_job.h"

namespace shoal::app {

class ChallengeServer final : private reactor::UnixListenerHandler {
 public:
  /// `webroot`: as lego is given it.
  ChallengeServer(reactor::Loop& loop, const std::string& webroot);
  ~ChallengeServer() { reading_.cancel(); }

  [[nodiscard]] Result<void> listen(const std::string& socket) { return listener_.listen(socket); }
  void close() { listener_.close(); }

 private:
  struct Request {
    enum class Stage : std::uint8_t { kArriving, kWaiting, kReading, kOver };
    Stage stage = Stage::kOver;
    std::string line;  // The request's first line, as far as it has arrived.
  };

  void on_accepted(reactor::UnixConnection& connection) override;
  void on_bytes(reactor::UnixConnection& connection, Bytes bytes) override;
  void on_gone(reactor::UnixConnection& connection) override;
  void on_timeout(reactor::UnixConnection& connection) override;
  [[nodiscard]] std::string file_for(const Request& request) const;
  void read_files();
  void on_files_read();
  void answer(std::uint32_t index, const Result<std::string>& file);

  const std::string directory_;
  reactor::UnixListener listener_;
  reactor::BackgroundJob reading_;  // Strangers can ask, so one job serves all requests that wait.
  std::array<Request, reactor::UnixListener::kConnectionsMax> requests_;
};

}  // namespace shoal::app
