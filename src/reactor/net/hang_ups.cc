#include "reactor/net/hang_ups.h"

#include <netinet/in.h>
#include <netinet/tcp.h>
#include <sys/epoll.h>
#include <sys/socket.h>

#include <algorithm>
#include <array>
#include <utility>

namespace shoal::reactor {
namespace {

// The kernel sends the next keep-alive probe within this time of the last reply. This is the 1 s interval plus an
// allowance for the kernel's timer rounding.
constexpr Duration kProbeSentWithin = 1080ms;
// A reply may take this much longer than the average round trip, so that jitter does not look like a lost probe.
constexpr Duration kProbeAnswerMargin = 20ms;

/// Enables TCP keep-alive, so that the connection fails two minutes after the peer's host disappears.
void keep_alive(int fd, bool often) {
  const auto set = [fd](int level, int option, int value) { ::setsockopt(fd, level, option, &value, sizeof value); };
  set(SOL_SOCKET, SO_KEEPALIVE, 1);
  set(IPPROTO_TCP, TCP_KEEPIDLE, often ? 1 : 60);
  set(IPPROTO_TCP, TCP_KEEPINTVL, often ? 1 : 15);
  set(IPPROTO_TCP, TCP_KEEPCNT, often ? 119 : 4);
}

}  // namespace

// The connections are in a private epoll instance. The event loop watches only that instance's descriptor, which
// becomes readable when any connection has an event.
HangUps::HangUps(Loop& loop, std::size_t capacity, Handler handler)
    : handler_(std::move(handler)),
      epoll_(
          loop, [](void* self, Watch::Ready) { static_cast<HangUps*>(self)->on_ready(); }, this),
      slots_(capacity) {
  OwnedFd fd(::epoll_create1(EPOLL_CLOEXEC));
  // If this fails, add() reports the failure later by returning 0.
  if (fd.open() && epoll_.open(std::move(fd)).ok()) epoll_.want(true, false);
}

HangUps::Id HangUps::add(OwnedFd fd, std::uint32_t whose, bool probes_often) {
  if (!epoll_.is_open() || !fd.open() || size_ == slots_.capacity()) return 0;
  std::uint32_t index = first_free_;
  if (index == kNone) {
    index = static_cast<std::uint32_t>(slots_.size());
    slots_.emplace_back();
  } else {
    first_free_ = slots_[index].whose;
  }
  Slot& slot = slots_[index];
  const Id id = (Id{++slot.uses} << 32) | index;
  epoll_event event{};
  event.events = EPOLLIN | EPOLLRDHUP;
  event.data.u64 = id;
  if (::epoll_ctl(epoll_.fd(), EPOLL_CTL_ADD, fd.get(), &event) != 0) {
    slot.whose = std::exchange(first_free_, index);
    return 0;
  }
  keep_alive(fd.get(), probes_often);
  slot.ask_at = probes_often ? Instant{} : kNever;
  slot.is_quiet = false;
  slot.fd = std::move(fd);
  slot.whose = whose;
  ++size_;
  return id;
}

void HangUps::each_quiet(Instant now, const std::function<void(Id, std::uint32_t, Instant)>& visit) {
  for (std::uint32_t index = 0; index < slots_.size(); ++index) {
    Slot& slot = slots_[index];
    if (now < slot.ask_at || !slot.fd.open()) continue;
    tcp_info info{};
    socklen_t size = sizeof info;
    // Some sandboxes do not support TCP_INFO. There, `info` stays zero and the connection is never reported as quiet.
    ::getsockopt(slot.fd.get(), IPPROTO_TCP, TCP_INFO, &info, &size);
    const Duration unheard = std::chrono::milliseconds(std::min(info.tcpi_last_ack_recv, info.tcpi_last_data_recv));
    const Instant probed_at = now - unheard + kProbeSentWithin;
    const Instant overdue_at = probed_at + std::chrono::microseconds(info.tcpi_rtt) + kProbeAnswerMargin;
    const bool is_quiet = info.tcpi_probes > 0 && now >= overdue_at;
    slot.ask_at = overdue_at;
    const bool was_quiet = std::exchange(slot.is_quiet, is_quiet);
    if (is_quiet || was_quiet) visit((Id{slot.uses} << 32) | index, slot.whose, is_quiet ? probed_at : kNever);
  }
}

HangUps::Slot* HangUps::find(Id id) {
  const auto index = static_cast<std::uint32_t>(id);
  if (index >= slots_.size()) return nullptr;
  Slot& slot = slots_[index];
  return slot.fd.open() && slot.uses == id >> 32 ? &slot : nullptr;
}

void HangUps::free_up(Slot& slot) {
  slot.fd.reset();  // Closing the descriptor also removes it from the epoll set.
  slot.whose = std::exchange(first_free_, static_cast<std::uint32_t>(&slot - &slots_[0]));
  --size_;
}

void HangUps::end(Id id) {
  if (Slot* const slot = find(id)) free_up(*slot);
}

void HangUps::on_ready() {
  std::array<epoll_event, 64> events;  // Any further events are handled in the next loop iteration.
  const int count = ::epoll_wait(epoll_.fd(), events.data(), static_cast<int>(events.size()), 0);
  for (int i = 0; i < count; ++i) {
    const Id id = events[static_cast<std::size_t>(i)].data.u64;
    Slot* const slot = find(id);
    if (slot == nullptr) continue;  // The handler for an earlier event has closed this connection.
    // Peers must not send data on these connections, so any event is treated as a hang-up.
    const std::uint32_t whose = slot->whose;
    free_up(*slot);
    handler_(id, whose);
  }
}

}  // namespace shoal::reactor
