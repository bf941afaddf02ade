#include "app/cli/control_client.h"

#include "app/cli/control_exchange.h"
#include "app/control/control_server.h"

namespace shoal::app {

cli::Outcome ask_once(const std::string& socket, const ControlQuestion& question, cli::Format format,
                      const TellReply& tell) {
  const Duration timeout = question.timeout.value_or(ControlServer::kAnswerMost + 3s);
  const auto reply = ask_control(socket, question.path, question.body, 0, timeout);
  return reply.ok() ? tell(reply.value(), format) : no_answer(reply.error());
}

cli::Outcome ControlClient::ask(const ControlQuestion& question, const TellReply& tell, std::string_view task) const {
  const ControlChoice choice = choose_control_socket(loaded, true, task);
  return choice.failure ? *choice.failure : ask_once(choice.socket, question, format, tell);
}

}  // namespace shoal::app
