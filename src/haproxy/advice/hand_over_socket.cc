#include "haproxy/advice/hand_over_socket.h"

#include "base/hash.h"

namespace shoal::haproxy {

HandOverSocket::HandOverSocket(const ConfigReview& review, std::string_view name) {
  constexpr std::size_t kSocketPathMax = 97;  // HAProxy binds under a longer name first.
  const ConfigLine* const chroot = review.config.find_global("chroot");
  const ConfigLine* const unix_bind = review.config.find_global("unix-bind");
  const std::string_view prefix = unix_bind == nullptr ? "" : word_after(*unix_bind, "prefix");
  std::string_view root = chroot == nullptr ? "" : chroot->word(1);
  while (root.ends_with('/')) root.remove_suffix(1);

  // Two HAProxies on one host may share a directory, but not a runtime socket.
  std::string_view own = review.stats_sockets.empty() ? "" : review.stats_sockets.front()->word(2);
  for (const ConfigLine* line : review.stats_sockets) {
    if (socket_path(own).empty() && !socket_path(line->word(2)).empty()) own = line->word(2);
  }
  const auto file_name = [&](std::string_view readable) {
    const std::string number = std::to_string(hash64(as_bytes(concat({own, " ", name}))) % 100'000'000);
    return concat({"/handover-", readable, readable.empty() ? "" : "-", number, ".sock"});
  };
  const std::string_view path = socket_path(own);
  const std::string directory = !root.empty()     ? std::string(root)
                                : !prefix.empty() ? std::string(prefix)
                                : path.find('/') == std::string_view::npos
                                    ? "/var/run"
                                    : std::string(path.substr(0, path.rfind('/')));
  const std::string file = file_name(directory.size() + file_name(name).size() <= kSocketPathMax ? name : "");
  // `chroot auto` is an empty directory without a name.
  if (root == "auto" || !concat({directory, "/"}).starts_with(prefix) ||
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
