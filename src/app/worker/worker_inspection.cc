#include "app/worker/worker_inspection.h"

#include <algorithm>
#include <string_view>
#include <vector>

#include "base/words.h"
#include "reactor/fs/file.h"
#include "reactor/fs/stall_guard.h"
#include "reactor/net/listener.h"
#include "reactor/process/process_info.h"
#include "reactor/process/worker_sockets.h"

namespace shoal::app {
namespace {

using reactor::Holds;
using reactor::ListeningSocket;

/// Returns the worker's listening sockets, except for the socket on which it is expected to listen.
std::vector<ListeningSocket> other_listeners(const reactor::WorkerSockets& sockets, const WatchedWorker& worker) {
  std::vector<ListeningSocket> out = sockets.listeners(reactor::inode_of(worker.listener_fd));
  const auto is_expected = [&](const ListeningSocket& s) { return s.path.empty() && s.at.port == worker.port.port; };
  // If the worker has the right port, its other ports do not explain why it is not ready.
  if (worker.listener_fd < 0 && std::erase_if(out, is_expected) > 0 && !worker.has_offer) out.clear();
  return out;
}

/// Returns true if a launcher, such as a wrapper script, seems to have inherited shoal's socket without passing it on
/// to the real server. The real server is taken to be the owner of the first socket in `elsewhere`, the worker's other
/// listeners. If there are none, this guesses true if the main process has the socket and has children that all lack
/// it.
bool is_closed_by_launcher(const reactor::WorkerSockets& sockets, const WatchedWorker& worker,
                           const std::vector<ListeningSocket>& elsewhere) {
  const std::uint64_t ours = reactor::inode_of(worker.listener_fd);
  return elsewhere.empty() ? sockets.holds_alone(worker.family.leader, ours)
                           : sockets.holds(elsewhere[0].pid, ours) == Holds::kNo;
}

/// Returns true if the worker should listen on IPv6 but has bound only IPv4 addresses, such as 0.0.0.0.
bool listens_for_ipv4_alone(const reactor::WorkerSockets& sockets, const WatchedWorker& worker) {
  if (worker.listener_fd >= 0 || worker.port.addr.is_v4()) return false;
  std::vector<ListeningSocket> all = sockets.listeners(0);
  std::erase_if(all, [&](const ListeningSocket& s) { return !s.path.empty() || s.at.port != worker.port.port; });
  return !all.empty() && std::all_of(all.begin(), all.end(), [](const auto& s) { return s.at.addr.is_v4(); });
}

/// These two limits bound the time spent searching the files named on the worker's command line.
constexpr std::uint64_t kScriptBytesMax = 1U << 20;
constexpr std::size_t kArgumentsMax = 8;

bool file_mentions(const std::string& path, std::uint64_t bytes_max, std::initializer_list<std::string_view> words) {
  return reactor::guarded_value(path, false, [&] {
    // This avoids opening devices and FIFOs, which have size 0.
    if (reactor::mark_of(path).size_bytes == 0) return false;
    bool is_found = false;
    std::string text;
    static_cast<void>(reactor::read_file_pieces(path, bytes_max, [&](Bytes piece) {
      constexpr std::size_t kOverlap = 32;  // Keep the end of the previous piece, because a match may span two pieces.
      text.erase(0, text.size() - std::min(text.size(), kOverlap)).append(as_text(piece));
      for (const std::string_view word : words) is_found = is_found || text.find(word) != std::string::npos;
    }));
    return is_found;
  });
}

}  // namespace

bool has_code_for_passed_socket(pid_t pid) {
  // The search blocks the event loop, so limit how much of the executable is read.
  constexpr std::uint64_t kProgramBytesMax = 32U << 20;
  const std::initializer_list<std::string_view> signs = {"SHOAL_LISTENER_FD", "LISTEN_FDS", "fileno=3", "fromfd(3",
                                                         "for_fd(3",          "fd: 3",      "fd:3"};
  const std::string folder = "/proc/" + std::to_string(pid);
  const std::string arguments = reactor::text_of(pid, "cmdline");
  for (const std::string_view sign : signs) {
    if (arguments.find(sign) != std::string::npos) return true;
  }
  std::string_view rest = arguments;
  take_until(rest, '\0');
  for (std::size_t i = 0; i < kArgumentsMax && !rest.empty(); ++i) {
    std::string path(take_until(rest, '\0'));
    if (!path.starts_with('/')) path.insert(0, folder + "/cwd/");
    if (file_mentions(path, kScriptBytesMax, signs)) return true;
  }
  // Do not search the executable for LISTEN_FDS. General-purpose servers and runtimes contain that string whether or
  // not they are configured to use it.
  return file_mentions(folder + "/exe", kProgramBytesMax, {"SHOAL_LISTENER_FD"});
}

bool looks_like_server(const std::vector<pid_t>& processes, int passed_fd) {
  if (!reactor::WorkerSockets(processes).listeners(reactor::inode_of(passed_fd)).empty()) return true;
  constexpr std::size_t kSearchedMax = 4;
  const auto searched = std::span(processes).first(std::min(processes.size(), kSearchedMax));
  return std::any_of(searched.begin(), searched.end(), &has_code_for_passed_socket);
}

bool has_code_without_reuseaddr(std::span<const std::string> command, const std::string& directory) {
  const auto mentions = [&](std::initializer_list<std::string_view> signs) {
    for (const std::string& word : command.first(std::min(command.size(), kArgumentsMax))) {
      const auto is_in_word = [&word](std::string_view sign) { return word.find(sign) != std::string::npos; };
      if (std::any_of(signs.begin(), signs.end(), is_in_word)) return true;
      std::string path = word;
      if (!path.starts_with('/') && !directory.empty()) path.insert(0, directory + "/");
      if (file_mentions(path, kScriptBytesMax, signs)) return true;
    }
    return false;
  };
  return mentions({"TCPServer((", ".bind(("}) && mentions({"\"PORT\"", "'PORT'", "{port}"}) &&
         !mentions({".SO_REUSEADDR", "allow_reuse_address"});
}

task::Doubt doubt_about(const WatchedWorker& worker) {
  const reactor::WorkerSockets sockets(worker.family.processes());
  if (worker.listener_fd < 0) {
    const std::vector<ListeningSocket> all = sockets.listeners(0);
    const bool listens =
        std::any_of(all.begin(), all.end(), [&](const ListeningSocket& s) { return s.at.port == worker.port.port; });
    return listens || !sockets.are_all_seen() ? task::Doubt::kNone : task::Doubt::kSure;
  }
  const auto queue = reactor::accept_queue(worker.listener_fd);
  if (queue && queue->depth > queue->limit) return task::Doubt::kSure;
  if (sockets.holds(reactor::inode_of(worker.listener_fd)) == Holds::kNo) return task::Doubt::kSure;
  const bool waits = sockets.is_polled(reactor::inode_of(worker.listener_fd));
  return waits || !sockets.are_all_seen() ? task::Doubt::kNone : task::Doubt::kIdle;
}

status::ListenerSurvey survey_listeners(const WatchedWorker& worker) {
  const reactor::WorkerSockets sockets(worker.family.processes());
  const std::vector<ListeningSocket> others = other_listeners(sockets, worker);
  status::ListenerSurvey survey;
  for (const ListeningSocket& other : others) {
    survey.elsewhere.push_back(other.path.empty() ? std::string(to_text(other.at).view()) : other.path);
  }
  if (!others.empty()) survey.pid = others[0].pid;
  survey.has_tcp_port = !others.empty() && others[0].path.empty();
  survey.is_ipv4_only = listens_for_ipv4_alone(sockets, worker);
  survey.is_closed_by_launcher = worker.listener_fd >= 0 && is_closed_by_launcher(sockets, worker, others);
  return survey;
}

}  // namespace shoal::app
