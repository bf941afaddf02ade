#include "app/command_context.h"

#include <utility>

#include "app/cli/client/shoal_choice.h"
#include "app/cli/client/system_host.h"
#include "app/cli/output.h"
#include "app/command_settings.h"
#include "app/common/process.h"
#include "app/common/process_limits.h"
#include "app/observer/observer.h"

namespace shoal::app {
namespace {

/// Starts the observer, which queries a cluster without joining it. The observer is needed if the command line names a
/// cluster, or if the settings name a cluster and no shoal runs on this host.
Observer::Failure observe_if_needed(const cli::Invocation& invocation, config::Loaded& loaded, Observer& observer) {
  if (invocation.command->scope != cli::Scope::kCluster) return {};
  const cli::Reach reach = invocation.reach.value_or(invocation.command->reach);
  if (names_cluster(loaded)) return observer.start(loaded, reach);
  if (!falls_back_to_cluster(loaded)) return {};
  Observer::Failure failure = observer.start(loaded, reach);
  if (failure.exit_code == 0) return {};
  // Report first that no shoal runs on this host, and then why the cluster could not be queried.
  SystemHost host;
  Client client(host, loaded);
  if (const auto none = choose_control_socket(client, true).failure) {
    failure.errors.insert(failure.errors.begin(), none->errors.begin(), none->errors.end());
  }
  return {kExitUnavailable, std::move(failure.errors)};
}

}  // namespace

cli::Format CommandContext::format() const { return {invocation_.json, shows_colours()}; }

config::Loaded CommandContext::load_settings(std::span<const std::string> environment) {
  return load_command_settings(invocation_, environment, start_.input);
}

int CommandContext::with_client(const std::function<cli::Outcome(Client&)>& ask, std::span<const std::string> notes) {
  config::Loaded loaded = load_settings();
  if (!ensure_descriptors(kDescriptorsToAsk)) return kExitSystemLimit;
  if (!loaded.errors.empty()) return fail_with(loaded);
  for (const std::string& note : notes) print_problem("", "note: " + note);
  Observer observer;
  const Observer::Failure failure = observe_if_needed(invocation_, loaded, observer);
  if (failure.exit_code != 0) {
    print_errors(failure.errors);
    return failure.exit_code;
  }
  SystemHost host;
  Client client(host, loaded, format(), observer.is_started());
  return print_outcome(ask(client));
}

bool falls_back_to_cluster(const config::Loaded& loaded) {
  SystemHost host;
  return loaded.config.control.kind == config::Control::Kind::kAuto && knows_cluster(loaded.config) &&
         control_sockets_here(host, loaded).empty();
}

}  // namespace shoal::app
