#include "app/cli/client/client.h"

#include <algorithm>
#include <cerrno>
#include <utility>

#include "admin/http_client.h"
#include "app/cli/client/shoal_choice.h"
#include "base/backoff.h"
#include "base/rng.h"

namespace shoal::app {
namespace {

/// A request for the member list gets this timeout. It is short because a command may ask each local shoal in turn,
/// and one of them may hang.
constexpr Duration kProbeTimeout = 1s;
/// fresh_cluster() waits at this pace. A sidecar renews its server list well within this time.
constexpr Pace kFreshListPace{2s, 50ms, 50ms};
constexpr int kExitSignalled = 128;

/// Returns "NAME ADDRESS PORT" for each member that `counts` accepts. A name alone does not identify a member, because
/// two clusters may use the same names.
std::set<std::string> identities_of(const std::vector<admin::Member>& members, bool (*counts)(const admin::Member&)) {
  std::set<std::string> identities;
  for (const admin::Member& member : members) {
    if (counts(member)) identities.insert(member.name + " " + member.addr + " " + std::to_string(member.port));
  }
  return identities;
}

/// Returns the exit code for a request that has got no response. `error.code` is an errno.
int exit_code_without_response(const Error& error) {
  if (error.kind == ErrorKind::kSilent) return cli::kExitTemporary;
  return error.kind == ErrorKind::kGarbled || error.code == EACCES ? cli::kExitFailed : kExitUnavailable;
}

}  // namespace

std::optional<cli::Outcome> Client::connect(std::string_view task) {
  if (!socket_.empty()) return std::nullopt;
  ControlChoice choice = choose_control_socket(*this, true, task);
  socket_ = first_socket_ = choice.socket;
  return std::move(choice.failure);
}

bool Client::reconnect() {
  if (is_pinned_) return false;
  const ControlChoice choice = choose_control_socket(*this, true);
  if (choice.failure || choice.socket == socket_) return false;
  if (can_recognise_cluster()) {
    const std::set<std::string> theirs = identities_of(at(choice.socket).members(), [](const auto&) { return true; });
    const auto is_known = [this](const std::string& identity) { return known_sidecars_.contains(identity); };
    if (std::none_of(theirs.begin(), theirs.end(), is_known)) return false;
  }
  socket_ = choice.socket;
  return true;
}

void Client::return_to_first_member() {
  if (!has_stand_in() || host.now() < next_return_at_) return;
  const auto is_alive = [](const admin::Member& member) { return member.status == admin::MemberState::kAlive; };
  if (const std::set<std::string> theirs = identities_of(at(first_socket_).members(), is_alive); !theirs.empty()) {
    // A member that has just restarted would report the tasks that it has not met yet as gone.
    const std::set<std::string> ours = identities_of(at(socket_).members(), is_alive);
    if (!ours.empty() && std::includes(theirs.begin(), theirs.end(), ours.begin(), ours.end())) socket_ = first_socket_;
  }
  next_return_at_ = host.now() + kProbeTimeout;
}

Error Client::denial(std::string message) const {
  if (!has_stand_in()) return {cli::kExitFailed, std::move(message), ErrorKind::kDenied};
  return useless_stand_in("may not change anything");
}

Error Client::useless_stand_in(std::string_view why) const {
  return {outage_exit_code_, first_socket_ + " does not answer, and the other shoals here " + std::string(why)};
}

Client Client::at(std::string socket) const {
  Client other = *this;
  other.socket_ = std::move(socket);
  other.is_pinned_ = true;
  return other;
}

std::vector<Result<cli::ControlReply>> Client::send_to_each(const std::vector<std::string>& sockets,
                                                            const Request& request, std::string_view body,
                                                            std::uint64_t from) {
  auto replies = host.send(sockets, admin::http_request(request.path.endpoint(), body, from), request.timeout);
  for (Result<cli::ControlReply>& reply : replies) {
    if (reply.ok()) continue;
    Error error = reply.error();
    error.code = exit_code_without_response(error);
    if (sockets.size() == 1 && sockets[0] == first_socket_) outage_exit_code_ = error.code;
    reply = std::move(error);
  }
  return replies;
}

cli::Outcome Client::tell(const Request& request, const TellReply& tell_reply, std::string_view body) {
  if (auto failure = connect()) return *std::move(failure);
  const Result<cli::ControlReply> reply = send_to_each({socket_}, request, body).front();
  return reply.ok() ? tell_reply(reply.value(), format) : cli::failed(reply.error());
}

Result<std::string> Client::body_of(const Result<cli::ControlReply>& reply) {
  if (!reply.ok()) return reply.error();
  if (reply.value().status == 200) return reply.value().body;
  return cli::error_in(reply.value());
}

Result<std::string> Client::call(const Request& request, std::string_view body, std::uint64_t from) {
  Result<std::string> answer = Error();
  static_cast<void>(poll({request.timeout, 10ms, 200ms}, [&] {
    return_to_first_member();
    answer = body_of(send_to_each({socket_}, request, body, from).front());
    return !request.retries_busy || answer.ok() || answer.error().kind != ErrorKind::kBusy;
  }));
  if (answer.ok() || answer.error().kind != ErrorKind::kDenied) return answer;
  return denial(answer.error().message);
}

std::vector<admin::Member> Client::members() {
  auto members = ask<std::vector<admin::Member>>(request::kMembers.within(kProbeTimeout));
  return members.ok() ? std::move(members.value()) : std::vector<admin::Member>();
}

Result<cli::ClusterSnapshot> Client::cluster(Duration timeout) {
  auto sidecars = ask<std::vector<admin::SidecarServers>>(request::kSurvey.within(timeout));
  if (!sidecars.ok()) return sidecars.error();
  auto members = ask<std::vector<admin::Member>>(request::kMembers.within(timeout));
  if (!members.ok()) return members.error();
  known_sidecars_.merge(identities_of(members.value(), [](const admin::Member& member) {
    return member.role() == MemberRole::kSidecar && member.port != 0;
  }));
  for (admin::SidecarServers& sidecar : sidecars.value()) cli::complete_servers(sidecar.servers, members.value());
  cli::ClusterSnapshot cluster{std::move(members.value()), {}};
  for (admin::SidecarServers& sidecar : sidecars.value()) {
    sidecar.is_absent ? cluster.absent_sidecars.push_back(sidecar.name)
                      : cluster.sidecars.push_back(std::move(sidecar));
  }
  return cluster;
}

Result<cli::ClusterSnapshot> Client::fresh_cluster(Duration timeout) {
  const Instant began = host.now();
  Result<cli::ClusterSnapshot> snapshot = Error();
  static_cast<void>(poll(kFreshListPace, [&] {
    snapshot = cluster(timeout);
    const auto is_stale = [passed = host.now() - began](const admin::SidecarServers& list) {
      return list.error.empty() && std::chrono::milliseconds(list.age_ms) > passed;
    };
    return !snapshot.ok() || std::none_of(snapshot->sidecars.begin(), snapshot->sidecars.end(), is_stale);
  }));
  return snapshot;
}

Result<admin::ClusterReport> Client::reports(const Request& request, std::string_view body) {
  Result<admin::ClusterReport> report = ask<admin::ClusterReport>(request, body);
  if (report.ok() && report->sidecars.empty() && !report->etcd_error.empty())
    return Error{kExitUnavailable, report->etcd_error};
  return report;
}

Result<admin::ClusterReport> Client::reports(std::string question) {
  return reports(request::kReports, to_json(admin::ReportsRequest{std::move(question)}));
}

Result<bool> Client::poll(const Pace& pace, const std::function<Result<bool>()>& is_done) {
  const Instant began = host.now();
  Instant worked_at = began;
  Rng rng(static_cast<std::uint64_t>(began.time_since_epoch().count()));
  DoublingWait pauses(pace.first_pause, pace.longest_pause);
  for (int attempts = 1;; ++attempts) {
    Result<bool> done = is_done();
    if (done.ok() && done.value()) return true;
    const Instant now = host.now();
    if (done.ok()) {
      worked_at = now;
    } else if (done.error().code == cli::kExitFailed || now - worked_at >= pace.outage_most) {
      return done;
    }
    if (auto error = interruption()) return *std::move(error);
    const Duration left = began + pace.limit - now;
    if (left <= Duration{} && attempts >= pace.attempts_least) return false;
    // Jitter keeps many waiting commands from polling in step. A fixed pause gets none, so --watch refreshes evenly.
    const Duration pause = pace.first_pause == pace.longest_pause ? pauses.take() : rng.jittered(pauses.take());
    host.pause(std::clamp(left, Duration{}, pause));
    if (auto error = interruption()) return *std::move(error);
    if (!done.ok()) reconnect();
  }
}

std::optional<Error> Client::interruption() {
  const int signal = host.signal();
  if (signal == 0) return std::nullopt;
  return Error{kExitSignalled + signal, "interrupted", ErrorKind::kInterrupted};
}

}  // namespace shoal::app
