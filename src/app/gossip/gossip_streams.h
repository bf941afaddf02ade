// GossipStreams performs TCP I/O for the serf gossip node. It maps the node's stream ids to connections in a pool.
//
// Some connections become lifelines. A `shoal task` process keeps a lifeline open to a sidecar, so that the sidecar
// notices at once when that process dies. Lifelines are outbound in the task, and inbound in the sidecar.
#pragma once

#include <cstdint>
#include <functional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "app/gossip/gossip_lifelines.h"
#include "reactor/loop.h"
#include "reactor/net/tcp_stream.h"
#include "serf/outbox.h"

namespace shoal::app {

class GossipStreams final : private reactor::StreamHandler {
 public:
  /// Receives stream events on behalf of the node. No method is called from inside carry_out.
  class Handler {
   public:
    /// The handler either closes the stream or passes it to `adopt`.
    virtual void on_stream_accepted(reactor::TcpStream& stream) = 0;
    virtual void on_stream_connected(swim::StreamId id) = 0;
    virtual void on_stream_bytes(swim::StreamId id, Bytes bytes) = 0;
    virtual void on_stream_closed(swim::StreamId id, std::string_view why, bool refused) = 0;

   protected:
    ~Handler() = default;
  };

  /// Returns the answer to a request for the gossip keys (trust/key_fetch.h).
  using KeyDesk = std::function<std::string(std::string_view request, const IpAddress& from)>;

  GossipStreams(reactor::Loop& loop, Handler& handler, bool accepts_lifelines);

  /// The node never sees the bytes of such a request. It still counts the connection, and ends it if it takes too long.
  void serve_key_requests(KeyDesk desk) { key_desk_ = std::move(desk); }
  /// Gives an accepted stream the id by which the node knows it.
  void adopt(const reactor::TcpStream& stream, swim::StreamId id) { slots_[stream.index()] = {id, false, true}; }
  /// Performs the connects, writes and closes queued in `outbox`. If a connection to be closed is an incoming lifeline,
  /// a sidecar keeps it open and moves it to inbound_lifelines().
  void carry_out(const serf::Outbox& outbox);

  [[nodiscard]] reactor::StreamPool& pool() { return pool_; }
  [[nodiscard]] OutboundLifelines& outbound_lifelines() { return outbound_lifelines_; }
  [[nodiscard]] InboundLifelines& inbound_lifelines() { return inbound_lifelines_; }
  [[nodiscard]] std::uint64_t bytes_in() const { return bytes_in_; }
  [[nodiscard]] std::uint64_t bytes_out() const { return bytes_out_; }

 private:
  struct Slot {
    swim::StreamId id = 0;        // The id is 0 while the node does not use the slot.
    bool has_peer_ended = false;  // True if the peer sent EOF while we were still writing.
    bool is_unread = false;       // True if the peer has connected, and has sent nothing yet.
    std::string key_request{};    // This is empty unless the peer asks for the gossip keys.
  };

  void on_accepted(reactor::TcpStream& stream) override;
  void on_connected(reactor::TcpStream& stream) override;
  void on_failed(reactor::TcpStream& stream, reactor::StreamEnd why) override;
  void on_bytes(reactor::TcpStream& stream, Bytes bytes) override;
  void on_end(reactor::TcpStream& stream) override;
  void on_written(reactor::TcpStream& stream) override;
  void on_closed(reactor::TcpStream& stream, reactor::StreamEnd why) override;

  void connect(swim::StreamId id, const Endpoint& to);
  void write(swim::StreamId id, Bytes bytes);
  void finish(swim::StreamId id);
  void close(swim::StreamId id, const serf::Outbox& outbox);
  void on_key_request_bytes(reactor::TcpStream& stream, Bytes bytes);
  void hand_over_lifeline(reactor::TcpStream& stream);
  void end_exchange(reactor::TcpStream& stream);
  void report_closed(const reactor::TcpStream& stream, std::string_view why, bool refused = false);
  [[nodiscard]] reactor::TcpStream* stream_of(swim::StreamId id);

  reactor::Loop& loop_;
  Handler& handler_;
  KeyDesk key_desk_;
  reactor::StreamPool pool_;
  std::vector<Slot> slots_;  // A slot has the same index as its stream in `pool_`.
  OutboundLifelines outbound_lifelines_;
  InboundLifelines inbound_lifelines_;
  // Points to the stream whose bytes the handler is processing, or is null.
  const reactor::TcpStream* reading_ = nullptr;
  std::uint64_t bytes_in_ = 0;
  std::uint64_t bytes_out_ = 0;
};

}  // namespace shoal::app
