// Runs a serf::Node on real sockets and a timer. After each input or command, the node's packets and stream effects are
// carried out at once, and its events go to a callback.
#pragma once

#include <cstdint>
#include <functional>
#include <memory>
#include <string_view>
#include <utility>

#include "app/gossip/gossip_sockets.h"
#include "app/gossip/gossip_streams.h"
#include "base/check.h"
#include "base/result.h"
#include "config/config.h"
#include "reactor/loop.h"
#include "serf/node.h"

namespace shoal::app {

class NodeRunner final : private GossipStreams::Handler {
 public:
  /// Returns false if nothing may be read from this address.
  using SourceFilter = std::function<bool(const IpAddress& source)>;
  /// Copies the events out of the outbox. It must not call `drive`.
  using EventSink = std::function<void(const serf::Outbox& outbox)>;
  /// Counts the bytes of gossip as they are sent, without the headers of IP, UDP and TCP.
  struct Traffic {
    std::uint64_t udp_in = 0, udp_out = 0, tcp_in = 0, tcp_out = 0;
  };

  NodeRunner(reactor::Loop& loop, const config::Config& config, SourceFilter admits, EventSink on_events);

  /// Binds UDP and TCP. Whatever arrives before `start` is dropped.
  [[nodiscard]] Result<void> bind();
  /// Creates the node, in place of any earlier one, and starts it with these encoded tags.
  void start(const serf::NodeOptions& options, Bytes meta);

  /// Calls `command(node, now, outbox)`, and carries out what it has put into the outbox. Calls must not nest.
  template <typename Command>
  void drive(Command&& command) {
    SHOAL_ASSERT(!is_driving_);
    is_driving_ = true;
    command(*node_, loop_.now(), outbox_);
    drain();
    is_driving_ = false;
  }

  void set_lifeline_done(OutboundLifelines::Done done) { streams_.outbound_lifelines().set_done(std::move(done)); }
  void open_lifeline(std::uint64_t number, std::string_view sidecar, const Endpoint& to);
  [[nodiscard]] InboundLifelines& inbound_lifelines() { return streams_.inbound_lifelines(); }

  [[nodiscard]] bool started() const { return node_ != nullptr; }
  /// REQUIRES: started(). Commands that take an outbox go through `drive`.
  [[nodiscard]] serf::Node& node() { return *node_; }
  [[nodiscard]] const serf::Node& node() const { return *node_; }
  [[nodiscard]] const Endpoint& bound() const { return bound_; }
  [[nodiscard]] Traffic traffic() const { return {udp_in_, udp_out_, streams_.bytes_in(), streams_.bytes_out()}; }

 private:
  void on_stream_accepted(reactor::TcpStream& stream) override;
  void on_stream_connected(swim::StreamId id) override;
  void on_stream_bytes(swim::StreamId id, Bytes bytes) override;
  void on_stream_closed(swim::StreamId id, std::string_view why, bool refused) override;
  void on_packet(const Endpoint& from, Bytes bytes);
  void on_deadline();
  void drain();

  reactor::Loop& loop_;
  const config::Gossip& settings_;
  SourceFilter admits_;
  EventSink on_events_;
  std::unique_ptr<TextStore> texts_;
  std::unique_ptr<serf::Node> node_;
  serf::Outbox outbox_;
  bool is_driving_ = false;
  Endpoint bound_;
  std::uint64_t udp_in_ = 0;
  std::uint64_t udp_out_ = 0;
  GossipStreams streams_;
  GossipSockets sockets_;
  reactor::Timer timer_;
};

}  // namespace shoal::app
