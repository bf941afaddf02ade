// Client is how every command talks to a running shoal. It chooses the control socket, turns each failure into an exit
// code and a message, and polls:
//
//   if (auto failure = client.connect()) return *failure;
//   const Result<admin::RouteList> list = client.ask<admin::RouteList>(request::kRoutes);
//   if (!list.ok()) return cli::failed(list.error());
//
// In every error that a Client returns, Error::code is the command's exit code.
#pragma once

#include <cstdint>
#include <functional>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <vector>

#include "app/cli/client/host.h"
#include "app/cli/client/requests.h"
#include "cli/client/pace.h"
#include "cli/outcome.h"
#include "cli/tasks/task_table.h"
#include "config/load.h"

namespace shoal::app {

inline constexpr Duration kForever = 24h * 365 * 100;

using cli::Pace;

/// cli/show/control_answer.h has functions of this type.
using TellReply = std::function<cli::Outcome(const cli::ControlReply&, cli::Format)>;

class Client {
 public:
  /// `settings` say which shoal to ask. `observes` is true if they name the socket of an observer, which is a helper
  /// process that asks a cluster from outside.
  Client(Host& its_host, const config::Loaded& settings, cli::Format its_format = {}, bool observes = false)
      : host(its_host), loaded(settings), format(its_format), has_observer(observes) {}

  Host& host;
  const config::Loaded& loaded;
  const cli::Format format;
  const bool has_observer;

  /// Chooses any member of the cluster on this host, unless the client has one. Where shoals run without gossip, it
  /// prefers the one that is called `task`. Returns the command's outcome if there is none to choose.
  [[nodiscard]] std::optional<cli::Outcome> connect(std::string_view task = {});
  /// Chooses again, after a request has failed. Returns true if the client now has another member. That member only
  /// stands in until the first one is back, because with tokens it may lack the first one's rights.
  bool reconnect();
  /// Returns true if cluster() has seen sidecars in gossip. reconnect() then passes over a shoal that knows none of
  /// them.
  [[nodiscard]] bool can_recognise_cluster() const { return !known_sidecars_.empty(); }
  /// Returns true while the client asks another gossip member in place of the one that connect() chose.
  [[nodiscard]] bool has_stand_in() const { return !is_pinned_ && socket_ != first_socket_ && can_recognise_cluster(); }
  /// Returns the error for a stand-in that cannot serve the command. Its exit code is that of the first member's
  /// failure.
  [[nodiscard]] Error useless_stand_in(std::string_view why) const;
  /// Returns the error for a request that was denied. If a stand-in was denied, the first member may still have the
  /// right, so the error is that of useless_stand_in(), which poll() retries.
  [[nodiscard]] Error denial(std::string message) const;
  /// Returns a client that asks only the shoal at `socket`.
  [[nodiscard]] Client at(std::string socket) const;
  [[nodiscard]] const std::string& socket() const { return socket_; }

  /// Connects, sends one request, and lets `tell` make the outcome from the response, whatever its status is.
  [[nodiscard]] cli::Outcome tell(const Request& request, const TellReply& tell_reply, std::string_view body = {});

  /// Returns the body of a successful response. `from` is the first log event to return, for /v1/events.
  /// REQUIRES: the client has a socket. That also holds for the functions below.
  [[nodiscard]] Result<std::string> call(const Request& request, std::string_view body = {}, std::uint64_t from = 0);
  template <typename Answer>
  [[nodiscard]] Result<Answer> ask(const Request& request, std::string_view body = {}, std::uint64_t from = 0) {
    return parsed<Answer>(call(request, body, from));
  }
  /// Asks all `sockets` concurrently, and returns the results in the same order. The client needs no socket of its own.
  template <typename Answer>
  [[nodiscard]] std::vector<Result<Answer>> ask_each(const std::vector<std::string>& sockets, const Request& request) {
    std::vector<Result<Answer>> answers;
    for (const auto& reply : send_to_each(sockets, request)) answers.push_back(parsed<Answer>(body_of(reply)));
    return answers;
  }
  [[nodiscard]] std::vector<Result<cli::ControlReply>> send_to_each(const std::vector<std::string>& sockets,
                                                                    const Request& request, std::string_view body = {},
                                                                    std::uint64_t from = 0);

  /// Returns the member list, or an empty list if the shoal does not respond within a second.
  [[nodiscard]] std::vector<admin::Member> members();
  [[nodiscard]] Result<cli::ClusterSnapshot> cluster(Duration timeout = request::kSurvey.timeout);
  /// Repeats cluster() for up to 2 s, until every server list is newer than this call. Sidecars cache their lists
  /// briefly, so a single request might miss the effect of the preceding command.
  [[nodiscard]] Result<cli::ClusterSnapshot> fresh_cluster(Duration timeout = request::kSurvey.timeout);
  /// Collects every sidecar's report. `request` is kReports or kMaintenance.
  [[nodiscard]] Result<admin::ClusterReport> reports(const Request& request, std::string_view body);
  /// Collects every sidecar's answer to `question`, through the observer.
  [[nodiscard]] Result<admin::ClusterReport> reports(std::string question);

  /// Calls `is_done` until it returns true. Returns false if the time is up first. Returns an error if `is_done` fails
  /// for longer than `pace.outage_most`, or if interruption() reports a signal.
  [[nodiscard]] Result<bool> poll(const Pace& pace, const std::function<Result<bool>()>& is_done);
  /// Returns the error "interrupted" if SIGINT, SIGTERM or SIGHUP has arrived since Host::defer_signals() was called.
  [[nodiscard]] std::optional<Error> interruption();

 private:
  void return_to_first_member();
  [[nodiscard]] static Result<std::string> body_of(const Result<cli::ControlReply>& reply);
  template <typename Answer>
  [[nodiscard]] static Result<Answer> parsed(const Result<std::string>& body) {
    if (!body.ok()) return body.error();
    Answer answer{};
    if (from_json(body.value(), answer)) return answer;
    return cli::error_in({200, {}});
  }

  std::string socket_;
  std::string first_socket_;                 // connect() has chosen this socket.
  int outage_exit_code_ = kExitUnavailable;  // This tells whether that socket was last absent or silent.
  Instant next_return_at_{};
  bool is_pinned_ = false;
  std::set<std::string> known_sidecars_;
};

}  // namespace shoal::app
