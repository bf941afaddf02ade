#include "app/cli/host_status.h"

#include <algorithm>
#include <string>

#include "cli/control_text.h"
#include "cli/show/control_answer.h"

namespace shoal::app {
namespace {

std::vector<std::string> sidecars_first(const std::vector<ControlPlace>& shoals) {
  std::vector<std::string> sockets;
  for (const bool wants_sidecar : {true, false}) {
    const auto first = static_cast<std::ptrdiff_t>(sockets.size());
    for (const ControlPlace& one : shoals) {
      if ((one.role == "sidecar") == wants_sidecar) sockets.push_back(one.socket);
    }
    std::sort(sockets.begin() + first, sockets.end());
  }
  return sockets;
}

/// Returns what `shoal status` would print for this one process.
cli::Outcome status_of_one(cli::Format format, const Result<cli::ControlReply>& reply) {
  if (!reply.ok()) return no_answer(reply.error());
  return cli::tell_status(reply.value(), format);
}

}  // namespace

cli::Outcome host_status(cli::Format format, const std::vector<ControlPlace>& shoals, Duration timeout) {
  const std::vector<std::string> sockets = sidecars_first(shoals);
  const std::vector<Result<cli::ControlReply>> replies = ask_each(sockets, "/v1/status", timeout);
  cli::Outcome out;
  for (std::size_t i = 0; i < sockets.size(); ++i) {
    const cli::Outcome one = status_of_one(format, replies[i]);
    if (out.exit_code == 0) out.exit_code = one.exit_code;
    for (const std::string& error : one.errors) {
      const bool names_socket = error.find(sockets[i]) != std::string::npos;
      out.errors.push_back(plain_text(names_socket ? error : sockets[i] + ": " + error));
    }
    if (!format.json && !one.out.empty()) {
      out.out.append(out.out.empty() ? "==> " : "\n==> ").append(plain_text(sockets[i])).append(" <==\n");
    }
    out.out.append(one.out);
  }
  return out;
}

}  // namespace shoal::app
