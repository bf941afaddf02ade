// HangProbes does the I/O for status/sidecar/hung_servers.h. It sends a request to each server that may be hung.
#pragma once

#include <array>
#include <cstdint>
#include <optional>

#include "reactor/loop.h"
#include "reactor/net/tcp_stream.h"
#include "sidecar/core.h"
#include "status/sidecar/hung_servers.h"

namespace shoal::app {

class HangProbes final : private reactor::StreamHandler {
 public:
  HangProbes(reactor::Loop& loop, const sidecar::Core& core, status::HungServers& servers)
      : loop_(loop), core_(core), servers_(servers), timer_(loop, [this] { look(); }) {}

  /// Call this at the end of each event loop iteration. The loop gets no wake-up of its own until there is a suspect.
  void poll();

 private:
  using Outcome = status::HungServers::Outcome;
  static constexpr std::uint32_t kProbesMax = 16;

  void look();
  void finish(reactor::TcpStream& stream, Outcome outcome);

  void on_accepted(reactor::TcpStream&) override {}
  void on_connected(reactor::TcpStream& stream) override;
  void on_failed(reactor::TcpStream& stream, reactor::StreamEnd why) override;
  void on_bytes(reactor::TcpStream& stream, Bytes) override { finish(stream, Outcome::kReacted); }
  void on_end(reactor::TcpStream& stream) override { finish(stream, Outcome::kReacted); }
  void on_written(reactor::TcpStream&) override {}
  void on_closed(reactor::TcpStream& stream, reactor::StreamEnd) override { finish(stream, Outcome::kReacted); }

  reactor::Loop& loop_;
  const sidecar::Core& core_;
  status::HungServers& servers_;
  std::optional<reactor::StreamPool> streams_;  // Most sidecars never need its buffer.
  std::array<Instant, kProbesMax> deadlines_{};
  reactor::Timer timer_;
  Instant look_at_{};
};

}  // namespace shoal::app
