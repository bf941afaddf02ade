// Asks a running shoal one question, and turns the reply into the outcome of a command.
#pragma once

#include <functional>
#include <optional>
#include <string>
#include <string_view>

#include "admin/endpoints.h"
#include "base/time.h"
#include "cli/show/control_answer.h"
#include "cli/outcome.h"
#include "config/load.h"

namespace shoal::app {

struct ControlQuestion {
  admin::ApiPath path;
  std::string body{};
  /// By default the command waits a little longer than the shoal may take to answer.
  std::optional<Duration> timeout{};
};

/// cli/show/control_answer.h has functions of this type.
using TellReply = std::function<cli::Outcome(const cli::ControlReply&, cli::Format)>;

/// Calls `tell` with the reply. If none comes, the outcome says why.
[[nodiscard]] cli::Outcome ask_once(const std::string& socket, const ControlQuestion& question, cli::Format format,
                                    const TellReply& tell);

/// What a command gets that asks a running shoal.
struct ControlClient {
  const config::Loaded& loaded;  // These settings say which shoal to ask.
  cli::Format format{};
  bool has_observer = false;  // The control socket is that of an observer, which asks the cluster from outside.

  /// Asks any member of the cluster. Where shoals run without gossip, it prefers the one that is called `task`.
  [[nodiscard]] cli::Outcome ask(const ControlQuestion& question, const TellReply& tell,
                                 std::string_view task = {}) const;
};

}  // namespace shoal::app
