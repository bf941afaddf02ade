#include "haproxy/advice/hand_over_socket.h"

#include "base/hash.h"
#include "haproxy/words.h"

namespace shoal::haproxy {

SocketDirectory::SocketDirectory(const Configuration& config, std::string_view other_socket) {
  const ConfigLine* const pidfile = config.find_global("pidfile");
  // A path such as "$RUN_DIR/admin.sock" starts with a variable that we could not resolve. Assume that it is absolute.
  const bool is_absolute = other_socket.starts_with('/') || other_socket.starts_with('$');
  if (is_absolute && other_socket.find('/') != std::string_view::npos) {
    path = other_socket.substr(0, other_socket.rfind('/'));
  } else if (pidfile != nullptr && pidfile->word(1).starts_with('/')) {
    path = pidfile->word(1).substr(0, pidfile->word(1).rfind('/'));
  } else if (config.chroot() != nullptr && config.chroot()->word(1) != "/") {
    path = "/var/run";  // An HAProxy that uses `chroot` starts as root, so it can write here.
  } else {
    // Unlike /tmp, /dev/shm is writable in a read-only container, and systemd neither hides nor cleans it.
    path = "/dev/shm";
    note =
        "the file names no directory that HAProxy writes to, so its sockets are in /dev/shm; on a host with other "
        "users, or for a sidecar in another container, move them to a directory of HAProxy's own";
  }
}

HandOverSocket::HandOverSocket(const ConfigReview& review, std::string_view name) {
  // This is less than the kernel's limit, because HAProxy first binds to the path plus a temporary suffix.
  constexpr std::size_t kSocketPathMax = 97;
  const ConfigLine* const chroot = review.config.chroot();
  const ConfigLine* const unix_bind = review.config.find_global("unix-bind");
  const std::string_view prefix = unix_bind == nullptr ? "" : word_after(*unix_bind, "prefix");
  std::string_view root = chroot == nullptr ? "" : chroot->word(1);
  while (root.ends_with('/')) root.remove_suffix(1);

  // Two HAProxies on one host may share a directory, but never a runtime socket. Hashing the runtime socket's address
  // into the file name therefore keeps their new sockets apart.
  std::string_view own = review.stats_sockets.empty() ? "" : review.stats_sockets.front()->word(2);
  for (const ConfigLine* line : review.stats_sockets) {
    if (socket_path(own).empty() && !socket_path(line->word(2)).empty()) own = line->word(2);
  }
  const auto file_name = [&](std::string_view readable) {
    const std::string number = std::to_string(hash64(as_bytes(concat({own, " ", name}))) % 100'000'000);
    return concat({"/handover-", readable, readable.empty() ? "" : "-", number, ".sock"});
  };
  const SocketDirectory usual(review.config, socket_path(own));
  const std::string directory = !root.empty() ? std::string(root) : !prefix.empty() ? std::string(prefix) : usual.path;
  if (root.empty() && prefix.empty()) note = usual.note;
  const std::string file = file_name(directory.size() + file_name(name).size() <= kSocketPathMax ? name : "");
  // Fall back to an abstract socket if no path would work. With `chroot auto`, HAProxy's root is an empty, unnamed
  // directory, so it can reach no socket file.
  if (is_one_of(root, "auto opportunistic") || !concat({directory, "/"}).starts_with(prefix) ||
      directory.size() + file.size() > kSocketPathMax) {
    bind = server = "abns@" + file_name("").substr(1);
    note =
        "no path can be reached here, and any process in HAProxy's network namespace can connect to an abns@ socket "
        "and choose a backend";
    return;
  }
  bind = config_word("unix@" + (directory + file).substr(prefix.size()));
  server = config_word("unix@" + (root.empty() ? directory + file : file));
  rights = " mode 600";
  const ConfigLine* user = review.config.find_global("user");
  if (user == nullptr) user = review.config.find_global("uid");
  if (user != nullptr) rights += concat({" ", user->word(0), " ", config_word(user->word(1))});
}

}  // namespace shoal::haproxy
