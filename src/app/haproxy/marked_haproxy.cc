#include "app/haproxy/marked_haproxy.h"

#include <optional>

#include "reactor/fs/directory.h"
#include "reactor/net/tcp_table.h"
#include "reactor/process/process_info.h"

namespace shoal::app {

pid_t marked_holder_of(const config::Config& config, ino_t inode) {
  const std::string mark = haproxy_mark(config.haproxy.sockets[0].text);
  const std::string wanted = "socket:[" + std::to_string(inode) + "]";
  pid_t holder = 0;
  reactor::each_number_in("/proc", [&](int pid) {
    if (holder != 0 || !reactor::was_given_variable(pid, mark)) return;
    const std::string directory = "/proc/" + std::to_string(pid) + "/fd/";
    reactor::each_number_in(directory, [&](int fd) {
      if (holder == 0 && reactor::link_target(directory + std::to_string(fd)) == wanted) holder = pid;
    });
  });
  return holder;
}

pid_t master_without_socket(const config::Config& config) {
  const config::RuntimeSocket& socket = config.haproxy.sockets[0];
  if (!config.proxy.is_on) return 0;
  pid_t master = 0;
  // A HAProxy that is stopping has closed its ports, and a worker whose master has died has an unmarked parent.
  const auto look_at = [&](const reactor::PortListener& listener) {
    const pid_t holder = marked_holder_of(config, listener.inode);
    const pid_t parent = holder > 0 ? reactor::parent_of(holder) : 0;
    if (parent > 0 && reactor::was_given_variable(parent, haproxy_mark(socket.text))) master = parent;
  };
  for (const std::optional<Endpoint>& address : {config.proxy.http, config.proxy.https}) {
    if (address && master == 0) static_cast<void>(reactor::each_listener_at(address->port, look_at));
  }
  return master;
}

}  // namespace shoal::app
