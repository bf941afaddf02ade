#include "reactor/net/listener_events.h"

#include <linux/netlink.h>
#include <linux/rtnetlink.h>
#include <sys/inotify.h>
#include <sys/socket.h>
#include <unistd.h>

#include <array>
#include <string>
#include <utility>

namespace shoal::reactor {
namespace {

bool watch_for_input(Watch& watch, OwnedFd fd) {
  if (!fd.open() || !watch.open(std::move(fd)).ok()) return false;
  watch.want(true, false);
  return true;
}

void discard_events(Watch& watch, const std::function<void()>& then) {
  std::array<char, 4096> events;
  while (::read(watch.fd(), events.data(), events.size()) > 0) {
  }
  then();
}

}  // namespace

ListenerEvents::ListenerEvents(Loop& loop, std::function<void()> on_addresses, std::function<void()> on_closed)
    : on_addresses_(std::move(on_addresses)),
      on_closed_(std::move(on_closed)),
      addresses_(
          loop,
          [](void* context, Watch::Ready) {
            auto& self = *static_cast<ListenerEvents*>(context);
            discard_events(self.addresses_, self.on_addresses_);
          },
          this),
      closes_(
          loop,
          [](void* context, Watch::Ready) {
            auto& self = *static_cast<ListenerEvents*>(context);
            discard_events(self.closes_, self.on_closed_);
          },
          this) {}

bool ListenerEvents::watch_addresses() {
  OwnedFd fd(::socket(AF_NETLINK, SOCK_RAW | SOCK_CLOEXEC, NETLINK_ROUTE));
  sockaddr_nl groups{};
  groups.nl_family = AF_NETLINK;
  groups.nl_groups = RTMGRP_IPV4_IFADDR | RTMGRP_IPV6_IFADDR;
  return ::bind(fd.get(), reinterpret_cast<const sockaddr*>(&groups), sizeof groups) == 0 &&
         watch_for_input(addresses_, std::move(fd));
}

void ListenerEvents::watch_close(int listener) {
  if (!closes_.is_open() && !watch_for_input(closes_, OwnedFd(::inotify_init1(IN_CLOEXEC)))) return;
  const std::string path = "/proc/self/fd/" + std::to_string(listener);
  ::inotify_add_watch(closes_.fd(), path.c_str(), IN_CLOSE | IN_ONESHOT);
}

}  // namespace shoal::reactor
