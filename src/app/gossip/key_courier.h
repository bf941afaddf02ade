// KeyCourier carries a request for the gossip keys to a proxy over TCP, and brings the answer back (trust/key_fetch.h).
#pragma once

#include <array>
#include <cstdint>
#include <functional>
#include <string>
#include <string_view>

#include "reactor/loop.h"
#include "reactor/net/tcp_stream.h"
#include "trust/key_follower.h"

namespace shoal::app {

class KeyCourier final : private reactor::StreamHandler {
 public:
  /// `answer` is empty if none has come. The callback is never called from within send().
  using Done = std::function<void(const trust::KeyFollower::Fetch& fetch, std::string_view answer)>;

  KeyCourier(reactor::Loop& loop, Done done);

  [[nodiscard]] bool has_room() const { return pool_.in_use() < kErrandsMax; }
  /// REQUIRES: has_room().
  void send(trust::KeyFollower::Fetch fetch);

 private:
  // There is room for all remembered proxies, so that those that are silent do not delay the one that answers.
  static constexpr std::uint32_t kErrandsMax = trust::ClusterKeys::kProxiesMax + 4;

  struct Errand {
    trust::KeyFollower::Fetch fetch;
    std::string received{};
    Instant until = kNever;
  };

  void on_accepted(reactor::TcpStream& /*stream*/) override {}
  void on_connected(reactor::TcpStream& stream) override;
  void on_failed(reactor::TcpStream& stream, reactor::StreamEnd /*why*/) override { finish(stream); }
  void on_bytes(reactor::TcpStream& stream, Bytes bytes) override;
  void on_end(reactor::TcpStream& stream) override { finish(stream); }
  void on_written(reactor::TcpStream& /*stream*/) override {}
  void on_closed(reactor::TcpStream& stream, reactor::StreamEnd /*why*/) override { finish(stream); }
  void finish(reactor::TcpStream& stream);
  void on_deadline();

  reactor::Loop& loop_;
  Done done_;
  std::array<Errand, kErrandsMax> errands_{};  // An errand has the index of its stream.
  reactor::StreamPool pool_;
  reactor::Timer timer_;
};

}  // namespace shoal::app
