// Finds the control socket of a running shoal, and sends requests to it.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "admin/api.h"
#include "admin/endpoints.h"
#include "app/control/control_socket.h"
#include "base/result.h"
#include "base/time.h"
#include "cli/outcome.h"
#include "cli/show/control_answer.h"
#include "config/load.h"

namespace shoal::app {

/// Returns the monotonic time, for commands that have no event loop.
[[nodiscard]] Instant time_now();
void pause_command(Duration time);

/// ControlChoice holds either the chosen control socket or the reason why no socket was chosen.
struct ControlChoice {
  std::string socket;
  std::optional<cli::Outcome> failure;
  std::vector<ControlPlace> candidates{};  // If the choice failed because several shoals match, this lists them.
};
/// Chooses the local shoal that a command talks to. Several matches are an error unless `any_member_will_do` is set.
/// With that flag:
/// - If the matches form one cluster, any of them is chosen, preferably a sidecar.
/// - If they run without gossip, the shoal named `task` is chosen, or else the only sidecar.
[[nodiscard]] ControlChoice choose_control_socket(const config::Loaded& loaded, bool any_member_will_do,
                                                  std::string_view task = {});

/// Returns the member list of the shoal at `socket`, or an empty list if it does not respond within a second.
[[nodiscard]] std::vector<admin::Member> members_at(const std::string& socket);

/// Returns the control socket that the settings name, or else the sockets of all local shoals that match the settings.
[[nodiscard]] std::vector<std::string> control_sockets_here(const config::Loaded& loaded);

/// Returns the control sockets in the default locations that are inaccessible because they belong to another user.
[[nodiscard]] std::vector<ControlPlace> other_users_places(const config::Loaded& loaded);

/// Returns the pid of the process that listens on `socket`, or 0 if it is unreachable or in another pid namespace.
[[nodiscard]] pid_t process_at(const std::string& socket);

/// Sends one request. `from` is the first log event to return, for /v1/events. Error::code is ETIME if the connection
/// succeeded but no complete response arrived. Any other code is the reason why the request could not be sent.
[[nodiscard]] Result<cli::ControlReply> ask_control(const std::string& socket, admin::ApiPath path,
                                                    std::string_view body, std::uint64_t from, Duration wait);
/// Sends a GET to all `sockets` concurrently, taking at most `wait` in total. The results are in the order of
/// `sockets`.
[[nodiscard]] std::vector<Result<cli::ControlReply>> ask_each(const std::vector<std::string>& sockets,
                                                              admin::ApiPath path, Duration wait);
/// Returns the exit code for an error from ask_control() or ask_each(): 75 if no response arrived, and 69 if the
/// connection failed.
[[nodiscard]] int exit_code_without_reply(const Error& error);
/// Returns a failed outcome with the error's message and the code from exit_code_without_reply().
[[nodiscard]] cli::Outcome no_answer(const Error& error);

/// Sends a GET and returns the body of a 200 response. For another status, the error holds the response's error
/// message. Transport errors are the same as for ask_control().
[[nodiscard]] Result<std::string> ask_for(const std::string& socket, admin::ApiPath path, std::uint64_t from = 0,
                                          Duration wait = 5s);
/// Performs ask_for() on several sockets concurrently. The results are in the order of `sockets`.
[[nodiscard]] std::vector<Result<std::string>> ask_each_for(const std::vector<std::string>& sockets,
                                                            admin::ApiPath path, Duration wait = 5s);

/// Returns the entries of `sockets` that match the role and port in the settings, judging by the role and port in each
/// socket's name. It does not connect to them.
[[nodiscard]] std::vector<ControlPlace> fitting_places(const std::vector<std::string>& sockets,
                                                       const config::Loaded& loaded);

}  // namespace shoal::app
