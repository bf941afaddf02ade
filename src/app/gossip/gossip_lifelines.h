// Hands over lifelines, which are connections from a task to its sidecars that stay open (announce/lifelines.h).
//
// For the serf node, both ends of a lifeline are an ordinary query over a stream. Where that stream would be closed,
// its connection is taken out of the pool instead, because the pool's few slots are needed for exchanges.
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

/// Tracks the lifelines that a task is opening, by their slots in the pool of streams.
class OutboundLifelines {
 public:
  /// Receives the connection, which is not open if the attempt has failed.
  using Done = std::function<void(std::uint64_t number, reactor::OwnedFd connection)>;

  explicit OutboundLifelines(std::size_t slots) : numbers_(slots) {}
  void set_done(Done done) { done_ = std::move(done); }

  /// Marks the next stream that connects as the lifeline with this number, which is not 0.
  void begin_opening(std::uint64_t number) { opening_ = number; }
  void on_connecting(std::uint32_t slot) { numbers_[slot] = std::exchange(opening_, 0); }
  /// Reports a failure if no stream has begun to connect since begin_opening.
  void end_opening();

  [[nodiscard]] bool uses(std::uint32_t slot) const { return numbers_[slot] != 0; }
  /// Frees the slot, and returns the number of its lifeline for a call of hand_over.
  [[nodiscard]] std::uint64_t release(std::uint32_t slot) { return std::exchange(numbers_[slot], 0); }
  void hand_over(std::uint64_t number, reactor::OwnedFd connection) { done_(number, std::move(connection)); }
  /// Reports a failure if the slot's stream was meant to become a lifeline.
  void on_closed(std::uint32_t slot);

 private:
  std::vector<std::uint64_t> numbers_;  // A slot without a lifeline has 0.
  std::uint64_t opening_ = 0;
  Done done_;
};

/// Keeps the lifelines that reach a sidecar until their queries are delivered at the end of the turn.
class InboundLifelines {
 public:
  InboundLifelines(std::size_t capacity, bool is_enabled) : arrived_(capacity), is_enabled_(is_enabled) {}

  /// Takes the connection out of `stream`, and returns true, if the query that it has brought opens a lifeline.
  [[nodiscard]] bool keep(const serf::QueryEvent& query, reactor::TcpStream& stream);
  /// Returns the connection that has brought this query. It is not open if there is none.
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
