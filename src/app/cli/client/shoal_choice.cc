#include "app/cli/client/shoal_choice.h"

#include <algorithm>
#include <utility>

#include "cli/client/member_views.h"
#include "config/exit_codes.h"
#include "config/values.h"

namespace shoal::app {
namespace {

// A local shoal without peers gets this long to join, because a script may run a command right after `shoal task &`. If
// the shoal never joins, the command's error is delayed by this time.
constexpr Pace kJoinPace{2s, 50ms, 50ms};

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

struct AnyMember {
  std::optional<ControlPlace> place;
  bool sees_several_clusters = false;  // Only gossip can show this.
};

/// Chooses a local shoal for a request that any cluster member can serve. The result has no place if none responds, or
/// if the shoals do not form one cluster and there is no unique choice.
AnyMember any_member(Client& client, std::vector<ControlPlace> places, std::string_view task) {
  // Prefer sidecars, because they outlive tasks.
  std::stable_partition(places.begin(), places.end(), [](const ControlPlace& p) { return p.role == "sidecar"; });
  AnyMember member;
  static_cast<void>(client.poll(kJoinPace, [&] {
    std::vector<std::vector<admin::Member>> views;
    std::vector<ControlPlace> answering;
    for (const ControlPlace& place : places) {
      std::vector<admin::Member> members = client.at(place.socket).members();
      if (members.empty()) continue;
      views.push_back(std::move(members));
      answering.push_back(place);
    }
    if (views.empty()) return true;
    const std::size_t chosen = cli::is_one_cluster(views) ? 0 : choose_without_gossip(views, answering, task);
    if (chosen < answering.size()) member.place = answering[chosen];
    member.sees_several_clusters = !std::all_of(views.begin(), views.end(), cli::is_without_gossip);
    return member.place || std::none_of(views.begin(), views.end(), has_not_joined);
  }));
  return member;
}

}  // namespace

ControlChoice choose_control_socket(Client& client, bool any_member_will_do, std::string_view task) {
  const config::Control& control = client.loaded.config.control;
  switch (control.kind) {
    case config::Control::Kind::kOff:
      return {{},
              cli::failed(kExitUnavailable,
                          "control.socket is off in these settings, so commands cannot reach that shoal")};
    case config::Control::Kind::kSocket: return {control.socket, {}};
    case config::Control::Kind::kAuto: break;
  }
  const LocalShoals found = client.host.find_shoals(client.loaded);
  const std::vector<ControlPlace>& alive = found.running;
  if (alive.size() == 1) return {alive[0].socket, {}};
  const AnyMember member = any_member_will_do && !alive.empty() ? any_member(client, alive, task) : AnyMember{};
  if (member.place) return {member.place->socket, {}};
  if (alive.empty()) {
    cli::Outcome none =
        cli::failed(kExitUnavailable,
                    "no shoal runs here (looked in /run/shoal and for @shoal/...); name its socket with "
                    "--control-socket, or its settings with -c");
    if (!found.denied.empty()) {
      none.exit_code = cli::kExitFailed;
      none.errors = {
          "the shoal on this host belongs to another user; run this command as that user, with sudo or `sudo -u USER`"};
    }
    none.errors.insert(none.errors.begin(), found.errors.begin(), found.errors.end());
    return {{}, none};
  }
  cli::Outcome several = cli::failed(
      config::kExitUsage, member.sees_several_clusters
                              ? "several shoals run here, and not all in one cluster; name one with --control-socket:"
                              : "several shoals run here; name one with --control-socket:");
  for (const ControlPlace& place : alive)
    several.errors.push_back("  " + place.socket + "  (" + place.role + ", port " + std::to_string(place.gossip_port) +
                             ")");
  return {{}, several, alive};
}

std::vector<std::string> control_sockets_here(Host& host, const config::Loaded& loaded) {
  const config::Control& control = loaded.config.control;
  if (control.kind == config::Control::Kind::kSocket) return {control.socket};
  std::vector<std::string> out;
  if (control.kind == config::Control::Kind::kOff) return out;
  for (const ControlPlace& place : host.find_shoals(loaded).running) out.push_back(place.socket);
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

}  // namespace shoal::app
