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

}  // namespace

cli::Outcome host_status(Client& client, const std::vector<ControlPlace>& shoals, Duration timeout) {
  const std::vector<std::string> sockets = sidecars_first(shoals);
  const std::vector<Result<cli::ControlReply>> replies = client.send_to_each(sockets, {"/v1/status", timeout});
  cli::Outcome out;
  for (std::size_t i = 0; i < sockets.size(); ++i) {
    const cli::Outcome one =
        replies[i].ok() ? cli::tell_status(replies[i].value(), client.format) : cli::failed(replies[i].error());
    if (out.exit_code == 0) out.exit_code = one.exit_code;
    for (const std::string& error : one.errors) {
      // The error of a failed connection already names the socket.
      out.errors.push_back(plain_text(replies[i].ok() ? sockets[i] + ": " + error : error));
    }
    if (!client.format.json && !one.out.empty()) {
      out.out.append(out.out.empty() ? "==> " : "\n==> ").append(plain_text(sockets[i])).append(" <==\n");
    }
    out.out.append(one.out);
  }
  return out;
}

}  // namespace shoal::app
