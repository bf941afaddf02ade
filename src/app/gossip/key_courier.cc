#include "app/gossip/key_courier.h"

#include <utility>

namespace shoal::app {
namespace {

constexpr Duration kErrandTimeout = 4s;  // This allows for two lost SYNs.

}  // namespace

KeyCourier::KeyCourier(reactor::Loop& loop, Done done)
    : loop_(loop), done_(std::move(done)), pool_(loop, *this, kErrandsMax), timer_(loop, [this] { on_deadline(); }) {}

void KeyCourier::send(trust::KeyFollower::Fetch fetch) {
  const reactor::TcpStream* const stream = pool_.connect(fetch.from);
  if (stream == nullptr) return;
  fetch.request = trust::key_fetch_frame(fetch.request);
  errands_.at(stream->index()) = {std::move(fetch), {}, loop_.now() + kErrandTimeout};
  timer_.at(earlier(timer_.deadline(), loop_.now() + kErrandTimeout));
}

void KeyCourier::on_connected(reactor::TcpStream& stream) {
  stream.write(as_bytes(errands_.at(stream.index()).fetch.request));
}

void KeyCourier::on_bytes(reactor::TcpStream& stream, Bytes bytes) {
  std::string& received = errands_.at(stream.index()).received;
  if (trust::message_in_frame(received.append(as_text(bytes)))) finish(stream);
}

void KeyCourier::finish(reactor::TcpStream& stream) {
  stream.close();
  const Errand errand = std::exchange(errands_.at(stream.index()), {});
  done_(errand.fetch, trust::message_in_frame(errand.received).value_or(""));
}

void KeyCourier::on_deadline() {
  Instant next = kNever;
  for (std::uint32_t i = 0; i < kErrandsMax; ++i) {
    if (errands_.at(i).until <= loop_.now()) finish(pool_.at(i));
    next = earlier(next, errands_.at(i).until);
  }
  timer_.at(next);
}

}  // namespace shoal::app
