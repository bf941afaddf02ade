#include "config/worker_socket.h"

#include <algorithm>

#include "config/placeholders.h"
#include "config/text.h"

namespace shoal::config {
namespace {

/// `--fd 3`, `fd://3`, `LISTEN_FDS`, `--systemd`, `--socket-activation`: a word for a server that inherits its socket.
bool speaks_of_descriptor(std::string_view word) {
  const std::string lower = lowered(word);
  return lower.find("fd") != std::string::npos || lower.find("systemd") != std::string::npos ||
         lower.find("activat") != std::string::npos;
}

/// A server that binds its port itself cannot while shoal listens there for it. A worker may want {port} for other
/// ends, so nothing is said where the command also speaks of a descriptor, or where the operator has chosen `pass`.
void check_port_to_bind(Loaded& loaded) {
  const std::vector<std::string>& words = loaded.config.worker.command;
  if (loaded.is_given("worker.socket") || std::none_of(words.begin(), words.end(), &names_port_to_bind)) return;
  if (std::any_of(words.begin(), words.end(), &speaks_of_descriptor)) return;
  loaded.warn(
      "worker.command",
      "has {port}, but shoal listens there itself and passes the socket as descriptor 3: a server that binds the "
      "port fails with \"Address already in use\". Set worker.socket = \"reserve\" for such a server. If it uses "
      "the descriptor, set worker.socket = \"pass\" to silence this warning");
}

}  // namespace

void settle_worker_socket(Loaded& loaded) {
  Worker& worker = loaded.config.worker;
  worker.forwards_hup_by_choice = worker.on_hup == OnHup::kForward;
  if (worker.gets_socket()) return check_port_to_bind(loaded);
  if (std::any_of(worker.command.begin(), worker.command.end(), &names_fd)) {
    loaded.refuse(
        "worker.command",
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
