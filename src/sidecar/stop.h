// Stop is the state machine for shutting down the sidecar beside HAProxy. Servers may still come and go while HAProxy
// serves requests, so a sidecar that is told to stop normally keeps working until HAProxy exits or the shutdown timeout
// expires.
#pragma once

#include <cstddef>
#include <cstdint>

namespace shoal::sidecar {

class Stop final {
 public:
  enum class Event : std::uint8_t {
    kAsked,        // A stop was requested while HAProxy is running, and the timeout allows waiting for HAProxy.
    kAskedAtOnce,  // A fast stop was requested, or a normal stop with no running HAProxy or no time to wait.
    kAlone,        // The last HAProxy has exited.
    kTimeIsUp,
    kLeft,  // The sidecar has left the gossip cluster.
    kCount,
  };
  enum class Act : std::uint8_t { kNothing, kServeOn, kLeave, kEnd };

  [[nodiscard]] Act happen(Event event);
  [[nodiscard]] bool is_asked() const { return state_ != State::kRunning; }
  [[nodiscard]] bool is_leaving() const { return state_ == State::kLeaving || state_ == State::kEnded; }

 private:
  enum class State : std::uint8_t { kRunning, kServing, kLeaving, kEnded, kCount };
  struct Cell {
    State next;
    Act act;
  };
  struct Table;

  State state_ = State::kRunning;
};

}  // namespace shoal::sidecar
