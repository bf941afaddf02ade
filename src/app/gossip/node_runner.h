// NodeRunner connects a serf::Node, which does no I/O itself, to sockets and a timer. The node queues its output in an
// outbox. After each call into the node, NodeRunner performs the queued UDP and TCP operations, and passes the queued
// events to a callback.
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
  /// Returns false if packets and connections from this address must be dropped.
  using SourceFilter = std::function<bool(const IpAddress& source)>;
  /// Copies the events out of the outbox. The callback must not call `drive`.
  using EventSink = std::function<void(const serf::Outbox& outbox)>;
  /// Counts gossip bytes on the wire, excluding IP, UDP and TCP headers.
  struct Traffic {
    std::uint64_t udp_in = 0, udp_out = 0, tcp_in = 0, tcp_out = 0;
  };

  NodeRunner(reactor::Loop& loop, const config::Config& config, SourceFilter admits, EventSink on_events);

  /// Binds UDP and TCP. Whatever arrives before `start` is dropped.
  [[nodiscard]] Result<void> bind();
  /// Creates and starts the node, replacing any earlier node. `meta` holds the node's encoded tags.
  void start(const serf::NodeOptions& options, Bytes meta);

  /// Calls `command(node, now, outbox)`, then processes the outbox. Calls must not nest.
  template <typename Command>
  void drive(Command&& command) {
    SHOAL_ASSERT(!is_driving_);
    is_driving_ = true;
    command(*node_, loop_.now(), outbox_);
    drain();
    is_driving_ = false;
  }

  void serve_key_requests(GossipStreams::KeyDesk desk) { streams_.serve_key_requests(std::move(desk)); }
  void set_lifeline_done(OutboundLifelines::Done done) { streams_.outbound_lifelines().set_done(std::move(done)); }
  /// `send` must send the query `lifeline` by TCP. Its connection becomes the lifeline.
  void open_lifeline(std::uint64_t number, const std::function<void()>& send);
  [[nodiscard]] InboundLifelines& inbound_lifelines() { return streams_.inbound_lifelines(); }

  [[nodiscard]] bool started() const { return node_ != nullptr; }
  /// REQUIRES: started(). Use `drive` to call any method of the node that takes an outbox.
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
