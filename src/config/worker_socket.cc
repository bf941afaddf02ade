#include "config/worker_socket.h"

#include <algorithm>

#include "base/words.h"
#include "config/placeholders.h"
#include "config/text.h"

namespace shoal::config {
namespace {

/// Returns true if a command-line argument suggests that the worker uses an inherited socket. Examples are `{fd}`,
/// `--fd 3`, `fd://3`, `LISTEN_FDS`, `--systemd` and `--socket-activation`. The "fd" in /dev/fd/1 or in a commit hash
/// does not count.
bool speaks_of_descriptor(std::string_view word) {
  const std::string lower = lowered(word);
  for (std::string_view rest = lower; !rest.empty();) {
    const std::string_view part = take_word(rest, " -_=:${}\"'");
    if (part == "fd" || part == "fds" || part == "activation" || part == "activated") return true;
  }
  return names_fd(word) || lower.find("--systemd") != std::string::npos;
}

}  // namespace

bool may_ignore_socket(const Config& config) {
  const Worker& worker = config.worker;
  const bool needs_queue = worker.backlog_wait > Duration{} || config.task.adaptive_weight;
  return worker.socket == WorkerSocket::kAuto && !needs_queue &&
         std::none_of(worker.command.begin(), worker.command.end(), &speaks_of_descriptor) &&
         std::none_of(worker.env.begin(), worker.env.end(), &names_fd);
}

bool tells_port_to_bind(const Worker& worker) {
  const auto tells = [](const std::string& word) {
    return names_port_to_bind(word) || word.find("SHOAL_PORT") != std::string::npos;
  };
  return std::any_of(worker.command.begin(), worker.command.end(), tells) ||
         std::any_of(worker.env.begin(), worker.env.end(), tells);
}

void settle_worker_socket(Loaded& loaded) {
  Worker& worker = loaded.config.worker;
  worker.forwards_hup_by_choice = worker.on_hup == OnHup::kForward;
  if (worker.gets_socket()) return;
  const bool is_in_command = std::any_of(worker.command.begin(), worker.command.end(), &names_fd);
  if (is_in_command || std::any_of(worker.env.begin(), worker.env.end(), &names_fd)) {
    loaded.refuse(
        is_in_command ? "worker.command" : "worker.env",
        "has {fd}, but with this worker.socket the worker gets no descriptor; write {port}, which it binds itself, "
        "or set worker.socket = \"pass\"");
  }
  if (loaded.value_of("worker.on_hup") == nullptr) worker.on_hup = OnHup::kForward;
  if (worker.backlog_wait > Duration{}) {
    loaded.refuse(
        "worker.backlog_wait",
        "needs worker.socket = \"pass\": the worker's own socket closes when it exits, so connections cannot wait "
        "there");
  }
}

}  // namespace shoal::config
