// Asking a running shoal: finding its control socket, and one request over it.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "admin/api.h"
#include "admin/routes.h"
#include "app/control/control_socket.h"
#include "base/result.h"
#include "base/time.h"
#include "config/load.h"

namespace shoal::app {

/// What went to the outside and what the process exits with. 0 done, 1 refused or not done everywhere, 64 usage, 69 no
/// shoal to ask, 75 no answer in time.
struct ControlOutcome {
  int exit_code = 0;
  std::string out;                  // For stdout; may be empty.
  std::vector<std::string> errors;  // For stderr, one line each.
};

/// Said of an answer that cannot be read.
inline constexpr const char* kNoShoalAnswers = "the program on this socket is not shoal, or an incompatible version";

inline constexpr int kExitFailed = 1;
inline constexpr int kExitTemporary = 75;  // No answer, or no verdict, in time.

/// For a command that has no loop of its own.
[[nodiscard]] Instant time_now();
/// Between two questions of a command, which has nothing else to do meanwhile.
void pause_command(Duration time);

/// With one line for stderr.
[[nodiscard]] ControlOutcome failed(int exit_code, std::string error);

/// The one socket to ask, or why there is none.
struct ControlChoice {
  std::string socket;
  std::optional<ControlOutcome> failure;
  std::vector<ControlPlace> candidates{};  // If it failed because several shoals match.
};
/// `any_member_will_do`: of several shoals in one cluster a sidecar is taken, else any. Of several without gossip the
/// one that is called `task`, else the only sidecar.
[[nodiscard]] ControlChoice choose_control_socket(const config::Loaded& loaded, bool any_member_will_do,
                                                  std::string_view task = {});

/// What it says of its cluster; nothing when it does not answer, or not soon.
[[nodiscard]] std::vector<admin::Member> members_at(const std::string& socket);
/// Whether these are the members of a shoal with `gossip.enabled = false`: itself, without a port.
[[nodiscard]] bool is_without_gossip(const std::vector<admin::Member>& members);

/// Those of all shoals that run here and fit the settings; where these name one, that one.
[[nodiscard]] std::vector<std::string> control_sockets_here(const config::Loaded& loaded);

/// The process that listens there; 0 if it cannot be seen from here.
[[nodiscard]] pid_t process_at(const std::string& socket);

/// HTTP's.
struct ControlReply {
  int status = 0;
  std::string body;
};
/// The error's code is ETIME when the connection was made and no answer came, else why there was no connection.
[[nodiscard]] Result<ControlReply> ask_control(const std::string& socket, const admin::Route& route,
                                               std::string_view body, std::uint64_t from, Duration wait);
/// A GET to several at the same time: all together take no longer than `wait`. In the order of `sockets`.
[[nodiscard]] std::vector<Result<ControlReply>> ask_each(const std::vector<std::string>& sockets,
                                                         admin::Operation operation, Duration wait);
/// For an error of either: 75 without an answer, 69 without a connection.
[[nodiscard]] int exit_code_without_reply(const Error& error);
/// Fails a command with that exit code and the error's message.
[[nodiscard]] ControlOutcome no_answer(const Error& error);

/// The body of a good answer to a GET. The error is as above, or in the words of the shoal.
[[nodiscard]] Result<std::string> ask_for(const std::string& socket, admin::Operation operation, std::uint64_t from = 0,
                                          Duration wait = 5s);
/// `ask_for` for several sockets at the same time. The results are in the order of `sockets`.
[[nodiscard]] std::vector<Result<std::string>> ask_each_for(const std::vector<std::string>& sockets,
                                                            admin::Operation operation, Duration wait = 5s);

/// The places that fit the settings, out of those that somebody may listen on.
[[nodiscard]] std::vector<ControlPlace> fitting_places(const std::vector<std::string>& sockets,
                                                       const config::Loaded& loaded);

/// Whether shoals are of one cluster, out of the members that each of them knows: they share a living one. REQUIRES:
/// not empty.
[[nodiscard]] bool is_one_cluster(const std::vector<std::vector<admin::Member>>& views);

}  // namespace shoal::app
