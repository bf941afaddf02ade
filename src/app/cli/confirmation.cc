#include "app/cli/confirmation.h"

#include "cli/steer/consent_text.h"
#include "config/text.h"
#include "reactor/process/terminal.h"

namespace shoal::app {
namespace {

// The prompt times out because a CI job may have an unattended terminal, and because the server list grows stale.
constexpr Duration kConsentWait = 1min;

}  // namespace

bool may_need_consent(const cli::SteerOptions& command) {
  return command.wish != "ready" && !command.says_yes && reactor::can_ask_at_terminal();
}

std::optional<cli::Outcome> ask_for_consent(const cli::SteerOptions& command, const std::vector<admin::Server>& servers,
                                            const std::vector<std::string>& tasks) {
  if (!may_need_consent(command)) return std::nullopt;
  const std::string question = cli::consent_question(command, servers, tasks);
  return question.empty() ? std::nullopt : ask_to_proceed(question);
}

std::optional<cli::Outcome> ask_to_proceed(const std::string& question) {
  const std::string answer = lowered(trimmed(reactor::ask_at_terminal(question, kConsentWait)));
  if (answer == "y" || answer == "yes") return std::nullopt;
  return cli::failed(cli::kExitFailed, "nothing was changed; --yes skips this question");
}

}  // namespace shoal::app
