#include "app/control/servers_api.h"

#include <algorithm>
#include <memory>
#include <string>
#include <utility>

#include "admin/api_error.h"

namespace shoal::app {

ServersApi::ServersApi(reactor::Loop& loop, const config::Config& config, GossipDriver& gossip, QueryClient& queries,
                       StatusDesk& status, ServersResponder& responder, const ShareService& shares,
                       admin::ApiDispatcher& api)
    : loop_(loop),
      config_(config),
      gossip_(gossip),
      status_(status),
      responder_(responder),
      shares_(shares),
      one_sidecar_(loop, queries),
      all_sidecars_(loop, queries) {
  api.handle("/v1/servers", [this](const admin::ApiRequest&, admin::ApiReply reply) {
    config_.role == config::Role::kTask ? ask_one_sidecar(reply) : list_own(reply);
  });
  api.handle("/v1/survey", [this](const admin::ApiRequest&, admin::ApiReply reply) {
    survey([reply](const ServersSurvey::Lists& lists) { reply.json(admin::to_json(lists)); });
  });
}

void ServersApi::ask_all_sidecars(ServersSurvey::Done done) { all_sidecars_.begin(sidecars_to_ask(), std::move(done)); }

void ServersApi::list_own(admin::ApiReply reply) {
  status_.list_servers([this, reply](std::vector<admin::Server> servers) {
    if (config_.role == config::Role::kTask && gossip_.started()) {
      for (admin::Server& server : servers) server.node = gossip_.node().name();  // A task lists only itself.
    }
    reply.json(to_json(servers));
  });
}

std::vector<const serf::Member*> ServersApi::sidecars_to_ask() const {
  std::vector<const serf::Member*> out;
  for (std::size_t i = 0; gossip_.started() && i < gossip_.members().slots().size(); ++i) {
    const serf::Member& member = gossip_.members()[gossip_.members().slots()[i]];
    const bool is_here = member.status == serf::Status::kAlive && member.role() == MemberRole::kSidecar;
    if (!is_here || member.name.view() == gossip_.node().name()) continue;
    if (runs_shoal(member)) out.push_back(&member);
  }
  return out;
}

/// Fetches the list from one sidecar, because only sidecars know all servers. If there is none or it does not respond,
/// a task lists only its own servers, in the state that the sidecars last reported.
void ServersApi::ask_one_sidecar(admin::ApiReply reply) {
  const std::vector<const serf::Member*> sidecars = sidecars_to_ask();
  const auto without_sidecar = [this, reply] {
    if (!gossip_.is_observer()) return list_own(reply);
    // An observer only queries the cluster for a CLI command (--join), so it has no servers of its own to fall back on.
    // Fail, because an empty list would suggest that all servers are gone.
    reply.fail(504, "no sidecar returned its servers; check their status (`shoal members`) and version");
  };
  if (sidecars.empty() && gossip_.is_observer() && shares_.store() != nullptr) {
    return shares_.store()->ask_servers({}, [this, reply, without_sidecar](const RuleStore::Lists& found) {
      for (const admin::SidecarServers& list : found.sidecars) {
        if (list.error.empty()) return reply.json(to_json(list.servers));
      }
      if (gossip_.is_on()) return without_sidecar();
      reply.fail(504, found.error.empty() ? "no sidecar returned its servers through etcd" : found.error);
    });
  }
  if (sidecars.empty()) return without_sidecar();
  one_sidecar_.begin({sidecars.back()}, [reply, without_sidecar](const ServersSurvey::Servers& servers) {
    servers ? reply.json(to_json(*servers)) : without_sidecar();
  });
}

/// Holds the state of one survey. Sidecars are queried through gossip and etcd in parallel. If this node is
/// a sidecar, it adds its own list after both have finished.
struct ServersApi::SurveyRound {
  OnSurvey done;
  int pending = 0;
  ServersSurvey::Lists lists;
  Instant aged_at{};  // Each list's `age_ms` was last updated at this time.
  admin::Haproxies haproxies{};
};

void ServersApi::survey(OnSurvey done) {
  const bool is_sidecar = config_.role == config::Role::kSidecar;
  RuleStore* const store = shares_.store();
  const auto round = std::make_shared<SurveyRound>(SurveyRound{std::move(done)});
  round->pending = 2 + (store != nullptr ? 1 : 0) + (is_sidecar ? 1 : 0);
  const auto add = [this, round, is_sidecar](const ServersSurvey::Lists& lists) {
    add_to_survey(*round, lists);
    if (!is_sidecar || round->pending != 1) return;
    responder_.renew([this, round] { add_to_survey(*round, {responder_.own_list()}); });
  };
  shares_.haproxies().list([round, add](const admin::Haproxies& haproxies) {
    round->haproxies = haproxies;
    add({});
  });
  const std::vector<const serf::Member*> members = sidecars_to_ask();
  if (store != nullptr) {
    std::vector<std::string> skipped;
    if (is_sidecar) skipped.emplace_back(gossip_.name());
    for (const serf::Member* const member : members) skipped.emplace_back(member->name.view());
    store->ask_servers(std::move(skipped), [this, add](RuleStore::Lists found) {
      // If gossip is enabled, ignore etcd errors. Gossip reaches the sidecars too, so the operator may never have given
      // shoal's etcd account the permission for this query.
      if (!found.error.empty() && !gossip_.is_on()) found.sidecars.push_back({"*", found.error, {}, 0, {}});
      add(found.sidecars);
    });
  }
  all_sidecars_.begin_each(members, add);
}

void ServersApi::add_to_survey(SurveyRound& round, const ServersSurvey::Lists& lists) {
  const Duration passed = loop_.now() - std::exchange(round.aged_at, loop_.now());
  for (admin::SidecarServers& list : round.lists) list.age_ms += static_cast<std::uint32_t>(to_ms(passed));
  round.lists.insert(round.lists.end(), lists.begin(), lists.end());
  if (--round.pending == 0) answer_survey(round.done, std::move(round.lists), round.haproxies);
}

/// Calls `done`, after adding an error entry for each live or absent sidecar that is missing from `lists`.
void ServersApi::answer_survey(const OnSurvey& done, ServersSurvey::Lists lists, const admin::Haproxies& haproxies) {
  const serf::Members& members = gossip_.members();
  for (const Slot slot : members.slots()) {
    const serf::Member& member = members[slot];
    if (member.status != serf::Status::kAlive || member.role() != MemberRole::kSidecar) continue;
    const auto is_its = [&member](const admin::SidecarServers& list) { return list.name == member.name.view(); };
    if (std::any_of(lists.begin(), lists.end(), is_its)) continue;
    admin::SidecarServers& list = lists.emplace_back();
    list.name = member.name.view();
    list.error = runs_shoal(member) ? "not queried: it has just joined, or there are more than 32 sidecars"
                                    : admin::kMemberTooOld;
  }
  for (const std::string& name : haproxies.missing_from(lists)) {
    lists.push_back({name, admin::absence_text(name), {}, 0, {}, true});
  }
  const auto is_etcds = [](const admin::SidecarServers& list) { return list.name == "*"; };
  if (!haproxies.error.empty() && std::none_of(lists.begin(), lists.end(), is_etcds)) {
    lists.push_back({"*", haproxies.error, {}, 0, {}});
  }
  done(std::move(lists));
}

}  // namespace shoal::app
