// ChallengeServer responds to the ACME HTTP-01 challenges that HAProxy forwards to it. It serves the files that the
// ACME client lego writes into acme.dir, so any proxy that shares this directory can respond, whichever proxy placed
// the order. If it has no such file, HAProxy treats the request like any other (see proxy::challenge_script_text).
#pragma once

#include <array>
#include <cstdint>
#include <string>

#include "reactor/net/unix_listener.h"
#include "reactor/process/background_job.h"

namespace shoal::app {

class ChallengeServer final : private reactor::UnixListenerHandler {
 public:
  /// `webroot` is the webroot directory that is passed to lego.
  ChallengeServer(reactor::Loop& loop, const std::string& webroot);
  ~ChallengeServer() { reading_.cancel(); }

  [[nodiscard]] Result<void> listen(const std::string& socket);
  void close() { listener_.close(); }

 private:
  struct Request {
    enum class Stage : std::uint8_t { kArriving, kWaiting, kReading, kOver };
    Stage stage = Stage::kOver;
    std::string line;  // Holds the part of the HTTP request line received so far.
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
  // A single background job reads the files for all waiting requests, so that untrusted clients cannot start many jobs.
  reactor::BackgroundJob reading_;
  std::array<Request, reactor::UnixListener::kConnectionsMax> requests_;
};

}  // namespace shoal::app
