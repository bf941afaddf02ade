// Detaches lifelines from gossip's connection pool. A lifeline is a TCP connection that a `shoal task` process keeps
// open to a sidecar beside HAProxy, so that the sidecar notices at once when the task dies (see announce/lifelines.h).
//
// A lifeline starts as an ordinary serf query over TCP. After the query, both ends take the connection out of the pool
// instead of closing it. It cannot stay in the pool, whose few slots are needed for gossip.
#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <utility>
#include <vector>

#include "base/containers.h"
#include "reactor/fd.h"
#include "reactor/net/tcp_stream.h"
#include "serf/outbox.h"

namespace shoal::app {

/// Tracks the lifelines that a task is opening, indexed by their slots in the connection pool.
class OutboundLifelines {
 public:
  /// Receives a lifeline's socket, or an invalid descriptor if connecting failed.
  using Done = std::function<void(std::uint64_t number, reactor::OwnedFd connection)>;

  explicit OutboundLifelines(std::size_t slots) : numbers_(slots) {}
  void set_done(Done done) { done_ = std::move(done); }

  /// Marks the next outgoing connection as a lifeline. `number` identifies the lifeline, and must not be 0.
  void begin_opening(std::uint64_t number) { opening_ = number; }
  void on_connecting(std::uint32_t slot) { numbers_[slot] = std::exchange(opening_, 0); }
  /// Reports a failure if no stream has begun to connect since begin_opening.
  void end_opening();

  [[nodiscard]] bool uses(std::uint32_t slot) const { return numbers_[slot] != 0; }
  /// Frees the slot, and returns its lifeline's number, which the caller must then pass to hand_over.
  [[nodiscard]] std::uint64_t release(std::uint32_t slot) { return std::exchange(numbers_[slot], 0); }
  void hand_over(std::uint64_t number, reactor::OwnedFd connection) { done_(number, std::move(connection)); }
  /// Reports a failure if the slot's stream was meant to become a lifeline.
  void on_closed(std::uint32_t slot);

 private:
  std::vector<std::uint64_t> numbers_;  // Holds each slot's lifeline number, or 0 if it has no lifeline.
  std::uint64_t opening_ = 0;
  Done done_;
};

/// Holds the lifelines that a sidecar has accepted, until their queries are handled at the end of the event loop
/// iteration.
class InboundLifelines {
 public:
  InboundLifelines(std::size_t capacity, bool is_enabled) : arrived_(capacity), is_enabled_(is_enabled) {}

  /// If `query` opens a lifeline, takes ownership of the socket of `stream` and returns true, unless this object is
  /// disabled or full.
  [[nodiscard]] bool keep(const serf::QueryEvent& query, reactor::TcpStream& stream);
  /// Returns the socket on which `query` arrived, or an invalid descriptor if that socket was not kept.
  [[nodiscard]] reactor::OwnedFd take(const serf::QueryRef& query);
  void close_untaken() { arrived_.clear(); }

 private:
  struct Arrival {
    serf::LamportTime ltime = 0;
    std::uint32_t id = 0;
    reactor::OwnedFd connection;
  };
  FixedVector<Arrival> arrived_;
  bool is_enabled_;
};

}  // namespace shoal::app
