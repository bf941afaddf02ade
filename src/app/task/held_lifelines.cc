#include "app/task/held_lifelines.h"

#include <utility>

namespace shoal::app {

HeldLifelines::HeldLifelines(reactor::Loop& loop, GossipDriver& gossip, Rng rng)
    : loop_(loop),
      gossip_(gossip),
      lines_(rng),
      hang_ups_(loop, announce::Lifelines::kMost, [this](reactor::HangUps::Id id, std::uint32_t) { on_end(id); }),
      timer_(loop, [this] { on_deadline(); }) {
  gossip_.set_lifeline_done(
      [this](std::uint64_t number, reactor::OwnedFd connection) { on_opened(number, std::move(connection)); });
}

void HeldLifelines::offer(std::string_view sidecar, const Endpoint& at) {
  lines_.offer(loop_.now(), sidecar, at);
  arm();
}

void HeldLifelines::withdraw(std::string_view sidecar) {
  lines_.withdraw(sidecar);
  arm();
}

/// Makes room by closing one connection to a sidecar that was passed to withdraw(). Such connections otherwise stay
/// open until the sidecar closes them or TCP keep-alive fails.
void HeldLifelines::close_an_unwanted_one() {
  for (std::size_t i = 0; i < held_.size(); ++i) {
    if (lines_.is_wanted(held_[i].number)) continue;
    hang_ups_.end(held_[i].connection);
    held_.swap_erase(i);
    return;
  }
}

void HeldLifelines::on_deadline() {
  announce::Lifelines::Outbox out;
  lines_.on_deadline(loop_.now(), out);
  for (const announce::Lifelines::Open& open : out) gossip_.open_lifeline(open.number, open.sidecar, open.to);
  arm();
}

void HeldLifelines::on_opened(std::uint64_t number, reactor::OwnedFd connection) {
  if (held_.full() && connection.open()) close_an_unwanted_one();
  const reactor::HangUps::Id id = held_.full() ? 0 : hang_ups_.add(std::move(connection), 0);
  if (id != 0) {
    held_.push_back({number, id});
    lines_.on_open(loop_.now(), number);
  } else {
    lines_.on_end(loop_.now(), number);
  }
  arm();
}

void HeldLifelines::on_end(reactor::HangUps::Id connection) {
  for (std::size_t i = 0; i < held_.size(); ++i) {
    if (held_[i].connection != connection) continue;
    lines_.on_end(loop_.now(), held_[i].number);
    held_.swap_erase(i);
    break;
  }
  arm();
}

}  // namespace shoal::app
