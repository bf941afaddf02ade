// Chooses addresses for the UNIX sockets that `shoal doctor` adds to haproxy.cfg, taking `chroot`, `user` and
// `unix-bind` into account. After a reload, the old HAProxy process forwards requests to the new process through a
// "hand-over" socket.
#pragma once

#include <string>
#include <string_view>

#include "haproxy/advice/config_review.h"

namespace shoal::haproxy {

/// Finds a directory in which HAProxy can create a socket even without root privileges, which it lacks in its official
/// container image.
struct SocketDirectory {
  /// `other_socket` is the path of a socket already in the configuration, whose directory is preferred. It may be
  /// empty.
  SocketDirectory(const Configuration& config, std::string_view other_socket);

  std::string path;
  std::string_view note;  // This holds a warning for the user about the directory, or is empty.
};

struct HandOverSocket {
  /// `name` makes the socket unique within the configuration. It is empty for the socket that all HTTP backends share.
  HandOverSocket(const ConfigReview& review, std::string_view name);

  std::string bind;       // The `bind` line listens on this address.
  std::string server;     // The `server` line connects to this address, which is relative to the chroot.
  std::string rights;     // These permissions are appended to the `bind` line, as in " mode 600".
  std::string_view note;  // This holds a warning for the user about the socket, or is empty.
};

}  // namespace shoal::haproxy
