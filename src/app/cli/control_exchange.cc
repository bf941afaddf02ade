#include "app/cli/control_exchange.h"

#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <functional>
#include <memory>
#include <utility>

#include "admin/api_error.h"
#include "admin/http_client.h"
#include "app/common/process.h"
#include "cli/client/member_views.h"
#include "config/exit_codes.h"
#include "config/text.h"
#include "config/values.h"
#include "reactor/loop.h"
#include "reactor/net/client_stream.h"
#include "reactor/net/unix_names.h"
#include "reactor/system.h"

namespace shoal::app {
namespace {

/// Local shoals are probed one after another, so a hung process must not delay the command for long.
constexpr Duration kLookWait = 1s;
// A local shoal without peers gets this long to join, because a script may run a command right after `shoal task &`. If
// the shoal never joins, the command's error is delayed by this time.
constexpr Duration kJoinWait = 2s;
constexpr Duration kJoinPoll = 50ms;

/// Returns true if we trust an abstract socket owned by `uid`. The check is needed because any user can bind an
/// abstract name. If we run as root, we also trust systemd's DynamicUser uids, because they change at each start and
/// the operator cannot run a command as such a user.
bool may_be_asked(uid_t uid) {
  return reactor::is_trusted_uid(uid) || (::geteuid() == 0 && reactor::is_dynamic_user(uid));
}

/// Exchange performs one request on its own connection. It ends when the response arrives, the connection closes or the
/// timeout expires. Several exchanges can share an event loop.
class Exchange final : private reactor::ClientStreamHandler {
 public:
  /// `done` is called once after each successful begin(), and never from within begin().
  Exchange(reactor::Loop& loop, Duration wait, std::function<void()> done)
      : loop_(loop), wait_(wait), done_(std::move(done)), stream_(loop_, *this), timer_(loop_, [this] {
          end("no answer in " + config::duration_text(wait_) + "; the process is busy or hung");
        }) {}

  Result<void> begin(const std::string& socket, const std::string& request) {
    socket_ = socket;
    if (Result<void> connected = connect(socket); !connected.ok()) return connected;
    if (!stream_.write(as_bytes(request))) return Error{EMSGSIZE, "the request is too long"};
    timer_.at(loop_.now() + wait_);
    return {};
  }

  /// Returns the response, or the error ETIME if no complete response arrived. REQUIRES: `done` has been called.
  [[nodiscard]] Result<cli::ControlReply> reply() const {
    if (response_.state() != admin::HttpResponseParser::State::kComplete) return Error{ETIME, socket_ + ": " + error_};
    return cli::ControlReply{response_.status(), response_.body()};
  }

  /// Returns true if the connected peer is visible in our pid namespace, which suggests that it runs in our container.
  [[nodiscard]] bool sees_peer() const { return peer() != 0; }
  [[nodiscard]] pid_t peer() const {
    const Result<pid_t> pid = stream_.peer_pid();
    return pid.ok() ? pid.value() : 0;
  }

  /// Connects to `socket`. Rejects an abstract socket of an untrusted user, because a request may contain a gossip key.
  Result<void> connect(const std::string& socket) {
    if (Result<void> connected = stream_.connect(socket); !connected.ok()) return connected;
    const Result<uid_t> uid = stream_.peer_uid();
    if (socket[0] == '@' && (!uid.ok() || !may_be_asked(uid.value()))) {
      stream_.close();
      return Error{EACCES, socket + " belongs to another user; run this command as the user that shoal runs as"};
    }
    return {};
  }

 private:
  void on_bytes(Bytes bytes) override {
    switch (response_.on_bytes(bytes)) {
      case admin::HttpResponseParser::State::kReading: return;
      case admin::HttpResponseParser::State::kComplete: return end({});
      case admin::HttpResponseParser::State::kFailed: return end("the program on this socket is not shoal");
    }
  }
  void on_closed(const Error&) override { end("it closed the connection without an answer"); }
  void end(std::string error) {
    error_ = std::move(error);
    timer_.stop();
    stream_.close();
    done_();
  }

  reactor::Loop& loop_;
  Duration wait_;
  std::function<void()> done_;
  reactor::ClientStream stream_;
  reactor::Timer timer_;
  admin::HttpResponseParser response_;
  std::string socket_;
  std::string error_;
};

Result<std::string> body_of(const Result<cli::ControlReply>& reply) {
  if (!reply.ok()) return reply.error();
  if (reply.value().status == 200) return reply.value().body;
  const auto why = std::optional(admin::error_from_json(reply.value().status, reply.value().body).message);
  return Error{0, why.value_or("it answered " + std::to_string(reply.value().status) + " without a reason")};
}

/// Keeps only the shoals that are visible in our pid namespace (`seen[i]`), if there are any. Other containers' sockets
/// can appear in `places`, because containers may share /run/shoal or a network namespace with its abstract sockets.
void keep_nearest(std::vector<ControlPlace>& places, const std::vector<bool>& seen) {
  if (std::find(seen.begin(), seen.end(), true) == seen.end()) return;
  std::vector<ControlPlace> near;
  for (std::size_t i = 0; i < places.size(); ++i) {
    if (seen[i]) near.push_back(places[i]);
  }
  places = std::move(near);
}

/// Chooses among shoals that run without gossip, where a task knows only itself and a sidecar knows all servers.
/// `views[i]` is the member list of `places[i]`. Returns the index of the only shoal that lists `task`, or else of the
/// only sidecar. Returns `views.size()` if there is no unique choice.
std::size_t choose_without_gossip(const std::vector<std::vector<admin::Member>>& views,
                                  const std::vector<ControlPlace>& places, std::string_view task) {
  std::size_t knowing = 0;
  std::size_t chosen = 0;
  for (std::size_t i = 0; i < views.size(); ++i) {
    const auto is_named = [task](const admin::Member& member) { return member.name == task; };
    if (std::none_of(views[i].begin(), views[i].end(), is_named)) continue;
    ++knowing;
    chosen = i;
  }
  if (knowing > 0) return knowing == 1 && cli::is_without_gossip(views[chosen]) ? chosen : views.size();
  const bool has_one_sidecar = places[0].role == "sidecar" && (places.size() == 1 || places[1].role != "sidecar");
  return has_one_sidecar && std::all_of(views.begin(), views.end(), cli::is_without_gossip) ? 0 : views.size();
}

bool has_not_joined(const std::vector<admin::Member>& view) {
  return view.size() == 1 && !cli::is_without_gossip(view);
}

/// Chooses a local shoal for a request that any cluster member can serve. Returns nullopt if none responds, or if the
/// shoals do not form one cluster and there is no unique choice.
std::optional<ControlPlace> any_member(std::vector<ControlPlace> places, std::string_view task) {
  // Prefer sidecars, because they outlive tasks.
  std::stable_partition(places.begin(), places.end(), [](const ControlPlace& p) { return p.role == "sidecar"; });
  const Instant deadline = time_now() + kJoinWait;
  while (true) {
    std::vector<std::vector<admin::Member>> views;
    std::vector<ControlPlace> answering;
    for (const ControlPlace& place : places) {
      std::vector<admin::Member> members = members_at(place.socket);
      if (members.empty()) continue;
      views.push_back(std::move(members));
      answering.push_back(place);
    }
    if (views.empty()) return std::nullopt;
    const std::size_t chosen = cli::is_one_cluster(views) ? 0 : choose_without_gossip(views, answering, task);
    if (chosen < answering.size()) return answering[chosen];
    if (std::none_of(views.begin(), views.end(), has_not_joined) || time_now() >= deadline) return {};
    pause_command(kJoinPoll);
  }
}

/// Returns the reachable shoals that listen in the default locations and match the settings. Connection errors are
/// appended to `refused`, and sockets that we lack permission for to `denied`.
std::vector<ControlPlace> running_here(const config::Loaded& loaded, std::vector<std::string>& refused,
                                       std::vector<ControlPlace>* denied = nullptr) {
  std::vector<std::string> sockets = reactor::sockets_in(std::string(kControlDirectory));
  const std::vector<std::string> abstract = reactor::listening_abstract_names("@shoal/");
  sockets.insert(sockets.end(), abstract.begin(), abstract.end());
  std::vector<ControlPlace> alive;
  std::vector<bool> seen;
  reactor::Loop loop;
  for (const ControlPlace& place : fitting_places(sockets, loaded)) {
    Exchange exchange(loop, kLookWait, [] {});
    const Result<void> connected = exchange.connect(place.socket);
    if (denied != nullptr && !connected.ok() && connected.error().code == EACCES) denied->push_back(place);
    if (connected.ok()) {
      alive.push_back(place);
      seen.push_back(exchange.sees_peer());
    }
    // Do not report stale socket files left by dead processes.
    else if (connected.error().code != ECONNREFUSED && connected.error().code != ENOENT)
      refused.push_back(connected.error().message);
  }
  keep_nearest(alive, seen);
  return alive;
}

}  // namespace

Instant time_now() { return reactor::Loop().now(); }

void pause_command(Duration time) {
  reactor::Loop loop;
  reactor::Timer timer(loop, [&loop] { loop.stop(); });
  timer.at(loop.now() + time);
  loop.run();
}

std::vector<admin::Member> members_at(const std::string& socket) {
  const auto body = ask_for(socket, "/v1/members", 0, kLookWait);
  std::vector<admin::Member> members;
  const bool is_told = body.ok() && admin::from_json(body.value(), members);
  return is_told ? members : std::vector<admin::Member>();
}

ControlChoice choose_control_socket(const config::Loaded& loaded, bool any_member_will_do, std::string_view task) {
  const config::Control& control = loaded.config.control;
  switch (control.kind) {
    case config::Control::Kind::kOff:
      return {{},
              cli::failed(kExitUnavailable,
                          "control.socket is off in these settings, so commands cannot reach that shoal")};
    case config::Control::Kind::kSocket: return {control.socket, {}};
    case config::Control::Kind::kAuto: break;
  }
  std::vector<std::string> refused;
  std::vector<ControlPlace> denied;
  const std::vector<ControlPlace> alive = running_here(loaded, refused, &denied);
  if (alive.size() == 1) return {alive[0].socket, {}};
  if (any_member_will_do && !alive.empty()) {
    if (const auto place = any_member(alive, task)) return {place->socket, {}};
  }
  if (alive.empty()) {
    cli::Outcome none =
        cli::failed(kExitUnavailable,
                    "no shoal runs here (looked in /run/shoal and for @shoal/...); name its socket with "
                    "--control-socket, or its settings with -c");
    if (!denied.empty()) {
      none.errors = {
          "the shoal on this host belongs to another user; run this command as that user, with sudo or `sudo -u USER`"};
    }
    none.errors.insert(none.errors.begin(), refused.begin(), refused.end());
    return {{}, none};
  }
  cli::Outcome several = cli::failed(
      config::kExitUsage, any_member_will_do
                              ? "several shoals run here, and not all in one cluster; name one with --control-socket:"
                              : "several shoals run here; name one with --control-socket:");
  for (const ControlPlace& place : alive)
    several.errors.push_back("  " + place.socket + "  (" + place.role + ", port " + std::to_string(place.gossip_port) +
                             ")");
  return {{}, several, alive};
}

std::vector<std::string> control_sockets_here(const config::Loaded& loaded) {
  const config::Control& control = loaded.config.control;
  if (control.kind == config::Control::Kind::kSocket) return {control.socket};
  std::vector<std::string> out, refused;
  if (control.kind == config::Control::Kind::kOff) return out;
  for (const ControlPlace& place : running_here(loaded, refused)) out.push_back(place.socket);
  return out;
}

std::vector<ControlPlace> other_users_places(const config::Loaded& loaded) {
  std::vector<std::string> refused;
  std::vector<ControlPlace> denied;
  if (loaded.config.control.kind == config::Control::Kind::kAuto) running_here(loaded, refused, &denied);
  return denied;
}

Result<cli::ControlReply> ask_control(const std::string& socket, admin::ApiPath path, std::string_view body,
                                      std::uint64_t from, Duration wait) {
  reactor::Loop loop;
  Exchange exchange(loop, wait, [&loop] { loop.stop(); });
  const Result<void> begun = exchange.begin(socket, admin::http_request(path.endpoint(), body, from));
  if (!begun.ok()) return begun.error();
  loop.run();
  return exchange.reply();
}

Result<std::string> ask_for(const std::string& socket, admin::ApiPath path, std::uint64_t from, Duration wait) {
  return body_of(ask_control(socket, path, {}, from, wait));
}

std::vector<Result<std::string>> ask_each_for(const std::vector<std::string>& sockets, admin::ApiPath path,
                                              Duration wait) {
  std::vector<Result<std::string>> bodies;
  for (const Result<cli::ControlReply>& reply : ask_each(sockets, path, wait)) bodies.push_back(body_of(reply));
  return bodies;
}

int exit_code_without_reply(const Error& error) { return error.code == ETIME ? cli::kExitTemporary : kExitUnavailable; }

cli::Outcome no_answer(const Error& error) { return cli::failed(exit_code_without_reply(error), error.message); }

std::vector<Result<cli::ControlReply>> ask_each(const std::vector<std::string>& sockets, admin::ApiPath path,
                                                Duration wait) {
  reactor::Loop loop;
  std::size_t waits = 0;
  std::vector<std::unique_ptr<Exchange>> exchanges;
  std::vector<Result<void>> begun;
  for (const std::string& socket : sockets) {
    exchanges.push_back(std::make_unique<Exchange>(loop, wait, [&] {
      if (--waits == 0) loop.stop();
    }));
    begun.push_back(exchanges.back()->begin(socket, admin::http_request(path.endpoint(), {}, 0)));
    waits += begun.back().ok() ? 1 : 0;
  }
  if (waits > 0) loop.run();
  std::vector<Result<cli::ControlReply>> out;
  for (std::size_t i = 0; i < sockets.size(); ++i) {
    out.push_back(begun[i].ok() ? exchanges[i]->reply() : Result<cli::ControlReply>(begun[i].error()));
  }
  return out;
}

std::vector<ControlPlace> fitting_places(const std::vector<std::string>& sockets, const config::Loaded& loaded) {
  // Filter by gossip port only if the user set it. Otherwise the port is unknown, because a shoal that finds the
  // default port in use takes the next free port.
  std::uint16_t port = 0;  // The value 0 matches any port.
  for (const config::Given& value : loaded.values) {
    if (value.setting->key == "gossip.bind" && value.origin.kind != config::Origin::Kind::kDefault)
      port = loaded.config.gossip.bind.port.value_or(0);
  }
  if (!loaded.config.gossip.enabled) {
    const bool is_task = loaded.config.role == config::Role::kTask;
    port = is_task ? loaded.config.task.listen.port : 0;
  }
  std::vector<ControlPlace> out;
  for (const std::string& socket : sockets) {
    auto place = parse_control_socket(socket);
    if (!place) continue;
    if (loaded.config.role && place->role != config::to_text(*loaded.config.role)) continue;
    if (port != 0 && place->gossip_port != port) continue;
    out.push_back(std::move(*place));
  }
  return out;
}

pid_t process_at(const std::string& socket) {
  reactor::Loop loop;
  Exchange exchange(loop, kLookWait, [] {});
  return exchange.connect(socket).ok() ? exchange.peer() : 0;
}

}  // namespace shoal::app
