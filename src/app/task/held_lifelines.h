// HeldLifelines owns the lifelines of a `shoal task` process. A lifeline is an idle TCP connection to the sidecar
// beside an HAProxy. The kernel closes it when the task dies, so the sidecar notices at once. announce::Lifelines
// decides when and where to connect, and GossipDriver opens the connections.
#pragma once

#include <cstdint>
#include <string_view>

#include "announce/lifelines.h"
#include "app/gossip/gossip_driver.h"
#include "reactor/net/hang_ups.h"

namespace shoal::app {

class HeldLifelines {
 public:
  HeldLifelines(reactor::Loop& loop, GossipDriver& gossip, Rng rng);

  void offer(std::string_view sidecar, const Endpoint& at);
  void withdraw(std::string_view sidecar);

 private:
  struct Held {
    std::uint64_t number = 0;  // This identifies the connection in `lines_`.
    reactor::HangUps::Id connection = 0;
  };
  void close_an_unwanted_one();
  void on_deadline();
  void on_opened(std::uint64_t number, reactor::OwnedFd connection);
  void on_end(reactor::HangUps::Id connection);
  void arm() { timer_.at(lines_.next_deadline()); }

  reactor::Loop& loop_;
  GossipDriver& gossip_;
  announce::Lifelines lines_;
  FixedVector<Held> held_{announce::Lifelines::kMost};
  reactor::HangUps hang_ups_;
  reactor::Timer timer_;
};

}  // namespace shoal::app
