// Which sockets a worker has, as /proc shows it: where it listens, for one that seems not to come up, to tell its
// operator why; whether it could accept on the socket that it was given; and whether it was this worker that accepted a
// connection. Reads a few files for each of its processes: called rarely.
#pragma once

#include <sys/types.h>

#include <cstdint>
#include <string>
#include <vector>

#include "base/endpoint.h"
#include "reactor/net/tcp_table.h"

namespace shoal::reactor {

enum class Holds : std::uint8_t {
  kNo,
  kYes,
  kUnknown,  // /proc is not mounted, or some of the processes are another user's.
};

struct ListeningSocket {
  pid_t pid = 0;
  Endpoint at;
  std::string path;     // Of a unix socket, which has no `at`.
  int descriptor = -1;  // In that process, of a TCP socket; -1 where it is hidden.
};

/// What some processes had open at one moment.
class WorkerSockets {
 public:
  /// `processes`: see family_of.
  explicit WorkerSockets(const std::vector<pid_t>& processes);

  /// Some process has this socket open.
  [[nodiscard]] Holds holds(std::uint64_t inode) const;
  /// This process has it.
  [[nodiscard]] Holds holds(pid_t pid, std::uint64_t inode) const;
  /// This process has it, and none of the others, of which there are some.
  [[nodiscard]] bool holds_alone(pid_t pid, std::uint64_t inode) const;
  /// Some process waits for this socket with epoll, as most servers do. Who uses poll or select, or a blocking call,
  /// does not show it.
  [[nodiscard]] bool is_polled(std::uint64_t inode) const;
  /// None of them hides what it has.
  [[nodiscard]] bool are_all_seen() const { return !seen_.empty() && hidden_.empty(); }
  /// The TCP sockets on which they listen, each once, except the one with the inode `ours` (0 = none); where there are
  /// none, the unix sockets. Of a process that hides what it has: those that its user has made.
  [[nodiscard]] std::vector<ListeningSocket> listeners(std::uint64_t ours) const;
  /// Returns the unix sockets on which they listen. `net` is /proc/PID/net of one of them.
  [[nodiscard]] std::vector<ListeningSocket> unix_listeners(const std::string& net) const;

 private:
  struct Held {
    pid_t pid = 0;
    std::uint64_t inode = 0;
    int descriptor = -1;
  };
  [[nodiscard]] const Held* holder_of(std::uint64_t inode) const;
  [[nodiscard]] pid_t listener_of(const TcpSocket& socket) const;

  std::vector<Held> held_;
  std::vector<std::string> epolls_;  // What /proc says of each epoll instance.
  std::vector<pid_t> seen_;
  struct Hidden {
    pid_t pid = 0;
    uid_t user = 0;
  };
  std::vector<Hidden> hidden_;  // Another user's: their descriptors cannot be read.
};

/// Of a socket's descriptor, as /proc/PID/fd names it; 0 where there is none.
[[nodiscard]] std::uint64_t inode_of(int fd);

}  // namespace shoal::reactor
