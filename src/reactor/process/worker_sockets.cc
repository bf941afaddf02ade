#include "reactor/process/worker_sockets.h"

#include <sys/stat.h>
#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <charconv>
#include <cstdio>
#include <string_view>

#include "reactor/fields.h"
#include "reactor/process/process_info.h"

namespace shoal::reactor {
namespace {

constexpr std::string_view kSocketLink = "socket:[";
constexpr std::string_view kEpollLink = "anon_inode:[eventpoll]";

/// A line for each descriptor that it watches: "tfd: 3 events: 19 data: 3 pos:0 ino:1f2e sdev:8".
std::string epoll_of(pid_t pid, int fd) { return text_of(pid, ("fdinfo/" + std::to_string(fd)).c_str()); }

}  // namespace

WorkerSockets::WorkerSockets(const std::vector<pid_t>& processes) {
  for (const pid_t pid : processes) {
    const std::string descriptors = "/proc/" + std::to_string(pid) + "/fd";
    bool is_hidden = false;
    errno = 0;
    const bool listed = each_number_in(descriptors, [&](int fd) {
      char link[64];
      const ssize_t size = ::readlink((descriptors + "/" + std::to_string(fd)).c_str(), link, sizeof link - 1);
      if (size <= 0) {
        is_hidden = is_hidden || errno != ENOENT;  // ENOENT: closed meanwhile.
        return;
      }
      link[size] = '\0';
      if (std::string_view(link) == kEpollLink) epolls_.push_back(epoll_of(pid, fd));
      if (std::string_view(link).substr(0, kSocketLink.size()) != kSocketLink) return;
      std::uint64_t inode = 0;
      std::from_chars(link + kSocketLink.size(), link + size, inode);
      held_.push_back({pid, inode, fd});
    });
    const bool is_gone = !listed && (errno == ENOENT || errno == ESRCH);
    if (is_gone) continue;
    if (listed && !is_hidden) {
      seen_.push_back(pid);
    } else if (const auto user = user_of(pid)) {
      hidden_.push_back({pid, *user});
    }
  }
}

const WorkerSockets::Held* WorkerSockets::holder_of(std::uint64_t inode) const {
  const auto found = std::find_if(held_.begin(), held_.end(), [&](const Held& h) { return h.inode == inode; });
  return inode == 0 || found == held_.end() ? nullptr : &*found;
}

Holds WorkerSockets::holds(std::uint64_t inode) const {
  if (holder_of(inode) != nullptr) return Holds::kYes;
  return are_all_seen() ? Holds::kNo : Holds::kUnknown;
}

Holds WorkerSockets::holds(pid_t pid, std::uint64_t inode) const {
  const bool found =
      std::any_of(held_.begin(), held_.end(), [&](const Held& h) { return h.pid == pid && h.inode == inode; });
  if (found) return Holds::kYes;
  return std::find(seen_.begin(), seen_.end(), pid) != seen_.end() ? Holds::kNo : Holds::kUnknown;
}

bool WorkerSockets::is_polled(std::uint64_t inode) const {
  char word[32];
  std::snprintf(word, sizeof word, " ino:%llx ", static_cast<unsigned long long>(inode));
  return inode != 0 && std::any_of(epolls_.begin(), epolls_.end(),
                                   [&](const std::string& epoll) { return epoll.find(word) != std::string::npos; });
}

bool WorkerSockets::holds_alone(pid_t pid, std::uint64_t inode) const {
  if (holds(pid, inode) != Holds::kYes || seen_.size() < 2) return false;
  return std::all_of(seen_.begin(), seen_.end(), [&](pid_t p) { return p == pid || holds(p, inode) == Holds::kNo; });
}

pid_t WorkerSockets::listener_of(const TcpSocket& socket) const {
  if (const Held* const holder = holder_of(socket.inode)) return holder->pid;
  // Root's own are too many to guess.
  const auto maker = std::find_if(hidden_.begin(), hidden_.end(),
                                  [&](const Hidden& h) { return h.user != 0 && h.user == socket.user; });
  return maker == hidden_.end() ? 0 : maker->pid;
}

std::vector<ListeningSocket> WorkerSockets::listeners(std::uint64_t ours) const {
  std::vector<ListeningSocket> out;
  if (held_.empty() && hidden_.empty()) return out;
  const pid_t any = held_.empty() ? hidden_[0].pid : held_[0].pid;
  const std::string net = "/proc/" + std::to_string(any) + "/net";
  each_tcp_socket(net, [&](const TcpSocket& socket) {
    const pid_t owner = socket.listens && socket.inode != ours ? listener_of(socket) : 0;
    const Held* const held = holder_of(socket.inode);
    if (owner != 0) out.push_back({owner, socket.local, {}, held != nullptr ? held->descriptor : -1});
    return socket.listens;  // They come first.
  });
  return out.empty() ? unix_listeners(net) : out;
}

std::vector<ListeningSocket> WorkerSockets::unix_listeners(const std::string& net) const {
  constexpr unsigned kListens = 0x10000;  // The kernel's __SO_ACCEPTCON.
  std::vector<ListeningSocket> out;
  std::FILE* const file = std::fopen((net + "/unix").c_str(), "re");
  if (file == nullptr) return out;
  char line[512];
  while (std::fgets(line, sizeof line, file) != nullptr) {
    unsigned flags = 0;
    unsigned long inode = 0;
    // Number, references, protocol, flags, type, state, inode, path.
    std::string_view rest = line;
    skip_fields(rest, 3);
    const bool has_flags = read_number(take_word(rest), flags, 16);
    skip_fields(rest, 2);
    const bool has_inode = read_number(take_word(rest), inode);
    const std::string path(take_word(rest));
    if (!has_flags || !has_inode || path.empty()) continue;
    const Held* const owner = (flags & kListens) == 0 ? nullptr : holder_of(inode);
    if (owner != nullptr) out.push_back({owner->pid, {}, path});
  }
  std::fclose(file);
  return out;
}

std::uint64_t inode_of(int fd) {
  struct stat status {};
  return fd >= 0 && ::fstat(fd, &status) == 0 ? status.st_ino : 0;
}

}  // namespace shoal::reactor
