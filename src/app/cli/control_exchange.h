// Asking a running shoal: finding its control socket, and one request over it.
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
#include "cli/control_answer.h"
#include "cli/outcome.h"
#include "config/load.h"

namespace shoal::app {

/// For a command that has no loop of its own.
[[nodiscard]] Instant time_now();
/// Between two questions of a command, which has nothing else to do meanwhile.
void pause_command(Duration time);

/// The one socket to ask, or why there is none.
struct ControlChoice {
  std::string socket;
  std::optional<cli::Outcome> failure;
  std::vector<ControlPlace> candidates{};  // If it failed because several shoals match.
};
/// `any_member_will_do`: of several shoals in one cluster a sidecar is taken, else any. Of several without gossip the
/// one that is called `task`, else the only sidecar.
[[nodiscard]] ControlChoice choose_control_socket(const config::Loaded& loaded, bool any_member_will_do,
                                                  std::string_view task = {});

/// What it says of its cluster; nothing when it does not answer, or not soon.
[[nodiscard]] std::vector<admin::Member> members_at(const std::string& socket);

/// Those of all shoals that run here and fit the settings; where these name one, that one.
[[nodiscard]] std::vector<std::string> control_sockets_here(const config::Loaded& loaded);

/// Returns the shoals at default places that this user may not ask, because they belong to another user.
[[nodiscard]] std::vector<ControlPlace> other_users_places(const config::Loaded& loaded);

/// The process that listens there; 0 if it cannot be seen from here.
[[nodiscard]] pid_t process_at(const std::string& socket);

/// The error's code is ETIME when the connection was made and no answer came, else why there was no connection.
[[nodiscard]] Result<cli::ControlReply> ask_control(const std::string& socket, admin::ApiPath path,
                                                    std::string_view body, std::uint64_t from, Duration wait);
/// A GET to several at the same time: all together take no longer than `wait`. In the order of `sockets`.
[[nodiscard]] std::vector<Result<cli::ControlReply>> ask_each(const std::vector<std::string>& sockets,
                                                              admin::ApiPath path, Duration wait);
/// For an error of either: 75 without an answer, 69 without a connection.
[[nodiscard]] int exit_code_without_reply(const Error& error);
/// Fails a command with that exit code and the error's message.
[[nodiscard]] cli::Outcome no_answer(const Error& error);

/// The body of a good answer to a GET. The error is as above, or in the words of the shoal.
[[nodiscard]] Result<std::string> ask_for(const std::string& socket, admin::ApiPath path, std::uint64_t from = 0,
                                          Duration wait = 5s);
/// `ask_for` for several sockets at the same time. The results are in the order of `sockets`.
[[nodiscard]] std::vector<Result<std::string>> ask_each_for(const std::vector<std::string>& sockets,
                                                            admin::ApiPath path, Duration wait = 5s);

/// The places that fit the settings, out of those that somebody may listen on.
[[nodiscard]] std::vector<ControlPlace> fitting_places(const std::vector<std::string>& sockets,
                                                       const config::Loaded& loaded);

}  // namespace shoal::app
