// IdleWatch polls HAProxy while `shoal proxy` shuts down, and calls `on_idle` when the last request has finished (see
// keeper/stop_report.h). If HAProxy cannot be queried, `on_idle` is never called.
#pragma once

#include <sys/types.h>

#include <functional>

#include "base/backoff.h"
#include "config/config.h"
#include "keeper/stop_report.h"
#include "reactor/loop.h"
#include "reactor/net/client_stream.h"

namespace shoal::app {

class IdleWatch final : private reactor::ClientStreamHandler {
 public:
  /// `config` must outlive this object.
  IdleWatch(reactor::Loop& loop, const config::Config& config, std::function<void()> on_idle);

  /// Polls until HAProxy is idle or `stop` is called.
  void start(pid_t master);
  void stop();

 private:
  void ask();
  void ask_later();
  [[nodiscard]] bool has_undelivered_response() const;
  void on_bytes(Bytes bytes) override { report_.read(as_text(bytes)); }
  void on_closed(const Error& why) override;

  reactor::Loop& loop_;
  const config::Config& config_;
  std::function<void()> on_idle_;
  reactor::ClientStream stream_;
  reactor::Timer timer_;
  keeper::StopReport report_;
  // The pause between polls is short, because it adds to the time that the proxy takes to stop.
  DoublingWait pause_{50ms, 100ms};
  pid_t master_ = 0;
};

}  // namespace shoal::app
