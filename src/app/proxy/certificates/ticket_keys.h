// Keeps the keys of HAProxy's TLS session tickets in a file, so that clients can resume their sessions after a reload.
//
// The file has three keys, the oldest first. HAProxy encrypts with the second, and decrypts with all. Each rotation
// drops the first key and appends a new one, so that a key that leaks later cannot open old recordings.
#pragma once

#include <string>
#include <vector>

#include "app/proxy/haproxy/cli_session.h"
#include "reactor/process/background_job.h"

namespace shoal::app {

/// Returns the text of a file with new keys.
[[nodiscard]] std::string new_ticket_keys();
/// Writes new keys if the file is missing or damaged. If the disk has no room for them, `path` becomes a link to a
/// file in memory, until the next call. This call blocks.
[[nodiscard]] Result<void> ensure_ticket_keys(const std::string& path);

class TicketRotation {
 public:
  /// All references must outlive this object.
  TicketRotation(reactor::Loop& loop, const config::Config& config);
  void close();

 private:
  void rotate();
  void send_keys();

  reactor::Loop& loop_;
  const config::Config& config_;
  const std::string path_;
  std::vector<std::string> unsent_keys_;
  reactor::BackgroundJob saving_;
  CliSession session_;
  reactor::Timer rotation_timer_;
  reactor::Timer retry_timer_;
};

}  // namespace shoal::app
