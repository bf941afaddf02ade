#include "app/control/gossip_control.h"

#include <unistd.h>

#include <algorithm>
#include <array>
#include <memory>
#include <string>
#include <utility>

#include "admin/page.h"
#include "app/control/metrics.h"
#include "cli/task_names.h"
#include "config/private_ranges.h"
#include "config/settings.h"
#include "reactor/system.h"

namespace shoal::app {
namespace {

/// A task's own life has few events; a sidecar tells of all tasks, some five lines each.
constexpr std::size_t kEventBytesOfTask = 64 * 1024;
constexpr std::size_t kEventBytesOfSidecar = 1024 * 1024;
/// From this version of the tag `shoal` on a sidecar answers the query `servers`.
constexpr std::uint32_t kTellsServers = 2;
constexpr std::uint32_t kTakesWeights = 3;  // And a task takes a weight with `steer`.
constexpr std::array<Duration, 3> kSteerWaits = {1s, 1s, 3s};
constexpr std::size_t kSteersPendingMax = 8;
/// The status desk gets this in the place of a connection's ref when the findings are for the report teller.
constexpr std::uint64_t kRefOfReports = UINT64_MAX;
static_assert(kSteersPendingMax + 1 + ServersSurvey::kSidecarsMax <= announce::DirectQueries::kPendingMax);

admin::Member told(const serf::Node& node, const serf::Member& member) {
  admin::Member out;
  if (const auto round_trip = node.round_trip(member.name.view())) {
    const std::int64_t us = std::chrono::duration_cast<std::chrono::microseconds>(*round_trip).count();
    out.rtt_us = static_cast<std::uint32_t>(std::min<std::int64_t>(us, UINT32_MAX));
  }
  out.name = std::string(member.name.view());
  out.addr = std::string(to_text(member.endpoint().addr).view());
  out.port = member.endpoint().port;
  out.status.decode(serf::to_text(member.status));
  static_cast<void>(wire::for_each_tag(
      member.meta(), [&out](std::string_view key, std::string_view value) { out.tags.emplace_back(key, value); }));
  const swim::Versions v = member.versions();
  out.protocol = {v[0], v[1], v[2]};
  out.delegate = {v[3], v[4], v[5]};
  return out;
}

admin::KeysAnswer told(const serf::KeyTally& tally) {
  admin::KeysAnswer out;
  out.nodes = static_cast<std::uint32_t>(tally.nodes());
  out.answered = static_cast<std::uint32_t>(tally.answered());
  for (const serf::KeyCount& count : tally.keys()) {
    out.keys.push_back({std::string(count.key.view()), count.nodes, count.primary});
  }
  for (const serf::KeyMessage& message : tally.messages()) {
    out.errors.push_back({std::string(message.node.view()), std::string(message.text.view())});
  }
  return out;
}

std::vector<std::string_view> member_names(const serf::Members& members) {
  std::vector<std::string_view> out;
  for (const Slot slot : members.slots()) out.push_back(members[slot].name.view());
  return out;
}

std::vector<admin::FailedSidecar> failed_sidecars(const serf::Members& members, Instant now) {
  std::vector<admin::FailedSidecar> out;
  for (const Slot slot : members.slots()) {
    const serf::Member& member = members[slot];
    if (member.status != serf::Status::kFailed || member.role() != MemberRole::kSidecar) continue;
    out.push_back({std::string(member.name.view()), to_ms(now - member.gone_since)});
  }
  return out;
}

}  // namespace

GossipControl::GossipControl(reactor::Loop& loop, const config::Config& config, Log& log, GossipDriver& gossip,
                             RoleView& view, SteerSelf steer_self)
    : loop_(loop),
      started_(loop.now()),
      started_ms_(reactor::wall_clock_ms()),
      config_(config),
      log_(log),
      events_(config.role == config::Role::kTask ? kEventBytesOfTask : kEventBytesOfSidecar),
      gossip_(gossip),
      server_(loop, log, *this),
      view_(view, gossip, config.role == config::Role::kTask),
      desk_(loop, view_,
            {[this](std::uint64_t ref, const admin::Health& health) { server_.answer(ref, health); },
             [this](std::uint64_t ref, const admin::Status& status) { answer_status(ref, status); },
             [this](std::uint64_t ref, const std::vector<admin::Server>& servers) { answer_servers(ref, servers); },
             [this](std::uint64_t ref, std::vector<admin::Finding> found) {
               gossip_.find_trouble(found);
               StallReport::find_trouble(found);
               for (admin::Finding& finding : found) finding.node = gossip_.name();
               if (ref != kRefOfReports) return server_.answer(ref, found);
               report_teller_.on_findings(std::move(found), failed_sidecars(gossip_.node().members(), loop_.now()));
             }}),
      queries_(loop, gossip),
      servers_teller_(loop, gossip, view_),
      report_teller_(loop, log, view_, [this] { desk_.ask(kRefOfReports, admin::Operation::kFindings); }),
      list_survey_(loop, queries_),
      name_survey_(loop, queries_),
      steer_self_(std::move(steer_self)),
      shares_(loop, config, log, gossip, view_, server_),
      stalls_(loop, log) {
  loop.at_end_of_turn([this] {
    if (gossip_.started()) stalls_.poll();
  });
  log.set_keeper([](void* self, std::string_view json) { static_cast<GossipControl*>(self)->events_.add(json); }, this);
}

Result<void> GossipControl::open(std::uint16_t number) {
  const std::uint16_t port = gossip_.is_on() ? gossip_.bound_port() : number;
  const auto opened = server_.open(config_.control, config::to_text(*config_.role), port);
  return opened.ok() && config_.http.bind ? server_.open_http(*config_.http.bind) : opened;
}

void GossipControl::on_control(const ControlRequest& request) {
  const bool is_for_desk =
      request.operation == admin::Operation::kHealth || request.operation == admin::Operation::kReady ||
      request.operation == admin::Operation::kStatus || request.operation == admin::Operation::kServers ||
      request.operation == admin::Operation::kFindings;
  const bool is_task = config_.role == config::Role::kTask;
  if (request.operation == admin::Operation::kServers && is_task) return ask_for_servers(request.ref);
  if (is_for_desk) return desk_.ask(request.ref, request.operation);
  if (request.operation == admin::Operation::kJoined) return server_.answer(request.ref, view_.joined());
  if (request.operation == admin::Operation::kEvents) {
    return server_.answer(request.ref, events_.to_json(request.from), admin::Content::kJson);
  }
  if (request.operation == admin::Operation::kMetrics) return answer_metrics(request.ref);
  if (request.operation == admin::Operation::kPage) {
    return server_.answer(request.ref, admin::page(), admin::Content::kPage);
  }
  if (!gossip_.started()) return server_.fail(request.ref, 503, "gossip has not started yet; try again in a moment");
  if (request.operation == admin::Operation::kShares || request.operation == admin::Operation::kShare) {
    return shares_.on_control(request);
  }
  if (request.operation == admin::Operation::kSurvey) return survey(request.ref);
  if (request.operation == admin::Operation::kReports) return ask_for_reports(request);
  if (request.operation == admin::Operation::kRoutes || request.operation == admin::Operation::kRouteRemove) {
    return answer_about_routes(request);
  }
  const bool is_for_others =
      request.operation != admin::Operation::kMembers && request.operation != admin::Operation::kSteer;
  if (is_for_others && !gossip_.is_on()) return server_.fail(request.ref, 409, GossipDriver::kOffText);
  switch (request.operation) {
    case admin::Operation::kHealth:
    case admin::Operation::kReady:
    case admin::Operation::kJoined:
    case admin::Operation::kStatus:
    case admin::Operation::kServers:
    case admin::Operation::kEvents:
    case admin::Operation::kMetrics:
    case admin::Operation::kPage:
    case admin::Operation::kSurvey:
    case admin::Operation::kShares:
    case admin::Operation::kShare:
    case admin::Operation::kRoutes:
    case admin::Operation::kRouteRemove:
    case admin::Operation::kReports:
    case admin::Operation::kFindings: break;  // Answered above.
    case admin::Operation::kMembers: return server_.answer(request.ref, members());
    case admin::Operation::kKeysList: return change_keys(request, serf::KeyOperation::kList);
    case admin::Operation::kKeysInstall: return change_keys(request, serf::KeyOperation::kInstall);
    case admin::Operation::kKeysUse: return change_keys(request, serf::KeyOperation::kUse);
    case admin::Operation::kKeysRemove: return change_keys(request, serf::KeyOperation::kRemove);
    case admin::Operation::kForceLeave:
      if (gossip_.node().members().get(request.name) == nullptr) {
        return server_.fail(request.ref, 404,
                            cli::unknown_name_error(request.name, member_names(gossip_.node().members())));
      }
      if (!gossip_.force_leave(request.name, request.prune)) {
        return server_.fail(request.ref, 409, "a node cannot force itself to leave; stop it with SIGTERM instead");
      }
      return server_.done(request.ref);
    case admin::Operation::kEvent:
      if (!gossip_.user_event(request.name, request.payload, request.coalesce)) {
        return server_.fail(request.ref, 400,
                            "an event is limited to 512 bytes, which leaves about 470 for its name and payload");
      }
      return server_.done(request.ref);
    case admin::Operation::kSteer: return steer(request);
  }
  SHOAL_UNREACHABLE();
}

void GossipControl::answer_about_routes(const ControlRequest& request) {
  const std::optional<admin::RouteList> routes = view_.routes();
  if (!routes) {
    return server_.fail(request.ref, 409,
                        "this shoal keeps no routes; run the command where `shoal proxy` runs, or a sidecar with "
                        "haproxy.route_map, or name a member of their cluster with --join");
  }
  if (request.operation == admin::Operation::kRoutes) {
    return server_.answer(request.ref, admin::to_json(*routes), admin::Content::kJson);
  }
  const std::string wrong = view_.remove_route(request.name);
  wrong.empty() ? server_.done(request.ref) : server_.fail(request.ref, 409, wrong);
}

void GossipControl::ask_for_reports(const ControlRequest& request) {
  if (!ask_sidecars_) return server_.fail(request.ref, 409, "only a command with --join collects reports");
  ask_sidecars_(request.name, [this, ref = request.ref](const admin::ClusterReport& report) {
    server_.answer(ref, to_json(report), admin::Content::kJson);
  });
}

void GossipControl::tell_report(std::uint64_t ref, const serf::QueryEvent& query,
                                const announce::ReportRequest& request) {
  if (config_.role != config::Role::kSidecar || !shares_.is_allowed(query)) return;
  // The answer goes to this address, so a forged one gains nothing.
  const Endpoint& asker = query.ref.reply_to;
  const bool is_trusted = config_.gossip.has_key() || !config::is_public(asker.addr);
  report_teller_.prepare(request, to_text(asker).view(), is_trusted, [this, ref, request] {
    std::array<std::uint8_t, announce::kServersBytesMax> memory{};
    gossip_.answer(ref, encode(report_teller_.part(request, announce::ReportPart::kGossipBytesMax), memory));
  });
}

void GossipControl::steer(const ControlRequest& request) {
  const std::uint64_t ref = request.ref;
  announce::Steering wish;
  wish.wish = announce::wish_of(request.wish);  // "ready" is none.
  wish.stop = request.stop;
  wish.weight = request.weight;
  // A node's name works without any sidecar.
  if (gossip_.node().members().get(request.name) != nullptr) return steer_node(ref, request.name, wish);
  const cli::SteerCommand command{std::string(request.wish), std::string(request.name), request.stop, request.weight};
  name_survey_.begin(sidecars_to_ask(), [this, ref, wish, command](const ServersSurvey::Servers& of_sidecars) {
    std::vector<admin::Server> servers = of_sidecars.value_or(std::vector<admin::Server>());
    for (admin::Server& own : view_.servers(loop_.now())) {
      if (config_.role == config::Role::kTask) own.node = gossip_.node().name();
      servers.push_back(std::move(own));
    }
    const cli::ResolvedTask task = cli::resolve_task(command.name, member_names(gossip_.node().members()), servers);
    if (!task.node.empty()) return steer_node(ref, task.node, wish);
    std::string error = task.http_status == 404 ? cli::etcd_server_error(command, servers) : "";
    if (error.empty() && !gossip_.is_on()) {
      const bool is_task = config_.role == config::Role::kTask;
      error = cli::unknown_without_gossip_error(command, is_task ? gossip_.node().name() : "", servers);
    }
    server_.fail(ref, task.http_status, error.empty() ? task.error : error);
  });
}

void GossipControl::steer_node(std::uint64_t ref, std::string_view node, const announce::Steering& wish) {
  const serf::Member* const member = gossip_.node().members().get(node);
  if (member == nullptr || member->status != serf::Status::kAlive) {
    return server_.fail(ref, 409, "this member is not alive; `shoal members` shows its status");
  }
  if (member->role() != MemberRole::kTask) {
    return server_.fail(ref, 409, "this member is not a task; `shoal members` shows the role of each");
  }
  if (wire::tag_value(member->meta(), kShoalTag).empty()) {
    return server_.fail(ref, 409, "this task's version of shoal cannot do this; use HAProxy's socket");
  }
  if (wish.weight > 0 && shoal_version(wire::tag_value(member->meta(), kShoalTag)) < kTakesWeights) {
    return server_.fail(ref, 409, "this task's shoal is too old to change its weight; restart it with --weight");
  }
  if (member->name.view() == gossip_.node().name()) {
    const std::string wrong = steer_self_(wish);
    return wrong.empty() ? server_.done(ref) : server_.fail(ref, 409, wrong);
  }
  std::array<std::uint8_t, announce::kPayloadBytesMax> memory;
  const announce::DirectQueries::Request request{member->name.view(), member->endpoint(), announce::kSteerQuery,
                                                 announce::encode(wish, memory), kSteerWaits};
  const auto done = [this, ref](std::optional<Bytes> payload) { on_steer_response(ref, payload); };
  if (steers_pending_ == kSteersPendingMax || !queries_.start(request, done)) {
    return server_.fail(ref, 503, "too many pending commands; try again in a few seconds");
  }
  ++steers_pending_;
}

void GossipControl::on_steer_response(std::uint64_t ref, std::optional<Bytes> payload) {
  --steers_pending_;
  if (!payload) {
    return server_.fail(ref, 504, "the task does not answer; check its status (`shoal members`) and its version");
  }
  const auto answer = announce::decode_steering_answer(*payload);
  if (!answer) return server_.fail(ref, 409, "malformed response from the task; check its version of shoal");
  answer->accepted ? server_.done(ref) : server_.fail(ref, 409, answer->reason_text.view());
}

void GossipControl::change_keys(const ControlRequest& request, serf::KeyOperation operation) {
  const std::uint64_t ref = request.ref;
  const bool begun = gossip_.key_operation(
      operation, request.key, [this, ref](const serf::KeyTally& tally) { server_.answer(ref, told(tally)); });
  if (!begun) server_.fail(ref, 409, "another key operation is in progress; try again in a few seconds");
}

void GossipControl::answer_status(std::uint64_t ref, const admin::Status& of_role) {
  admin::Status out = of_role;
  out.name = gossip_.name();
  out.role = std::string(config::to_text(*config_.role));
  out.version = SHOAL_VERSION;
  out.pid = ::getpid();
  out.uptime_ms = to_ms(loop_.now() - started_);
  if (gossip_.started()) {
    const serf::Members& members = gossip_.node().members();
    const auto count = [&](serf::Status status) { return static_cast<std::uint32_t>(members.count(status)); };
    if (gossip_.is_on()) out.address = std::string(to_text(gossip_.advertise()).view());
    out.members = static_cast<std::uint32_t>(members.size());
    out.alive = count(serf::Status::kAlive);
    out.leaving = count(serf::Status::kLeaving);
    out.left = count(serf::Status::kLeft);
    out.failed = count(serf::Status::kFailed);
  }
  server_.answer(ref, out);
}

bool GossipControl::on_query(std::uint64_t ref, const serf::QueryEvent& query) {
  if (query.name == announce::kSharesQuery) {
    const auto request = announce::decode_report_request(query.payload.view());
    if (request) tell_report(ref, query, *request);
    if (request) return true;
  }
  if (query.name != announce::kServersQuery) return shares_.on_query(ref, query);
  if (config_.role == config::Role::kSidecar) servers_teller_.on_query(ref, query.payload.view());
  return true;
}

std::vector<const serf::Member*> GossipControl::sidecars_to_ask() const {
  std::vector<const serf::Member*> out;
  for (std::size_t i = 0; gossip_.started() && i < gossip_.node().members().slots().size(); ++i) {
    const serf::Member& member = gossip_.node().members()[gossip_.node().members().slots()[i]];
    const bool is_here = member.status == serf::Status::kAlive && member.role() == MemberRole::kSidecar;
    if (!is_here || member.name.view() == gossip_.node().name()) continue;
    if (shoal_version(wire::tag_value(member.meta(), kShoalTag)) >= kTellsServers) out.push_back(&member);
  }
  return out;
}

/// A sidecar knows all of them. Where none tells, a task has what each sidecar has answered about itself.
void GossipControl::ask_for_servers(std::uint64_t ref) {
  const std::vector<const serf::Member*> sidecars = sidecars_to_ask();
  const auto without_sidecar = [this, ref] {
    if (!gossip_.is_observer()) return desk_.ask(ref, admin::Operation::kServers);
    // An empty list would say that all servers are gone.
    server_.fail(ref, 504, "no sidecar returned its servers; check their status (`shoal members`) and version");
  };
  if (sidecars.empty() && gossip_.is_observer() && shares_.store() != nullptr) {
    return shares_.store()->ask_servers({}, [this, ref, without_sidecar](const RuleStore::Lists& found) {
      for (const admin::SidecarServers& list : found.sidecars) {
        if (list.error.empty()) return server_.answer(ref, list.servers);
      }
      if (gossip_.is_on()) return without_sidecar();
      server_.fail(ref, 504, found.error.empty() ? "no sidecar returned its servers through etcd" : found.error);
    });
  }
  if (sidecars.empty()) return without_sidecar();
  list_survey_.begin({sidecars.back()}, [this, ref, without_sidecar](const ServersSurvey::Servers& servers) {
    servers ? server_.answer(ref, *servers) : without_sidecar();
  });
}

/// Gossip and etcd are asked side by side, and a sidecar lists its own servers last.
struct GossipControl::SurveyRound {
  std::uint64_t ref = 0;
  int pending = 0;
  ServersSurvey::Lists lists;
  Instant aged_at{};  // Their `age_ms` are as of then.
};

void GossipControl::survey(std::uint64_t ref) {
  const bool is_sidecar = config_.role == config::Role::kSidecar;
  RuleStore* const store = shares_.store();
  const auto round = std::make_shared<SurveyRound>();
  round->ref = ref;
  round->pending = 1 + (store != nullptr ? 1 : 0) + (is_sidecar ? 1 : 0);
  const auto add = [this, round, is_sidecar](const ServersSurvey::Lists& lists) {
    add_to_survey(*round, lists);
    if (!is_sidecar || round->pending != 1) return;
    servers_teller_.renew([this, round] { add_to_survey(*round, {servers_teller_.own_list()}); });
  };
  const std::vector<const serf::Member*> members = sidecars_to_ask();
  if (store != nullptr) {
    std::vector<std::string> skipped;
    if (is_sidecar) skipped.emplace_back(gossip_.name());
    for (const serf::Member* const member : members) skipped.emplace_back(member->name.view());
    store->ask_servers(std::move(skipped), [this, add](RuleStore::Lists found) {
      // Beside gossip, etcd's user need not have the permission.
      if (!found.error.empty() && !gossip_.is_on()) found.sidecars.push_back({"*", found.error, {}, 0, {}});
      add(found.sidecars);
    });
  }
  name_survey_.begin_each(members, add);
}

void GossipControl::add_to_survey(SurveyRound& round, const ServersSurvey::Lists& lists) {
  const Duration passed = loop_.now() - std::exchange(round.aged_at, loop_.now());
  for (admin::SidecarServers& list : round.lists) list.age_ms += static_cast<std::uint32_t>(to_ms(passed));
  round.lists.insert(round.lists.end(), lists.begin(), lists.end());
  if (--round.pending == 0) answer_survey(round.ref, std::move(round.lists));
}

/// Every living sidecar is in the answer, with its list or with an error.
void GossipControl::answer_survey(std::uint64_t ref, ServersSurvey::Lists lists) {
  const serf::Members& members = gossip_.node().members();
  for (const Slot slot : members.slots()) {
    const serf::Member& member = members[slot];
    if (member.status != serf::Status::kAlive || member.role() != MemberRole::kSidecar) continue;
    const auto is_its = [&member](const admin::SidecarServers& list) { return list.name == member.name.view(); };
    if (std::any_of(lists.begin(), lists.end(), is_its)) continue;
    const bool is_old = shoal_version(wire::tag_value(member.meta(), kShoalTag)) < kTellsServers;
    admin::SidecarServers& list = lists.emplace_back();
    list.name = member.name.view();
    list.error = is_old ? "it is too old to list its servers"
                        : "not queried: it has just joined, or there are more than 32 sidecars";
  }
  server_.answer(ref, admin::to_json(lists), admin::Content::kJson);
}

/// A task's rows are about itself.
void GossipControl::answer_servers(std::uint64_t ref, std::vector<admin::Server> servers) {
  const bool is_task = config_.role == config::Role::kTask;
  for (admin::Server& server : servers) {
    if (is_task && gossip_.started()) server.node = gossip_.node().name();
  }
  server_.answer(ref, servers);
}

void GossipControl::answer_metrics(std::uint64_t ref) {
  admin::Exposition out;
  measure_process(out, config::to_text(*config_.role), SHOAL_VERSION, started_ms_);
  if (gossip_.started()) measure_gossip(out, gossip_);
  view_.measure(loop_.now(), out);
  server_.answer(ref, out.text(), admin::Content::kMetrics);
}

std::vector<admin::Member> GossipControl::members() const {
  std::vector<admin::Member> out;
  const serf::Members& members = gossip_.node().members();
  for (const Slot slot : members.slots()) {
    if (gossip_.is_observer() && gossip_.is_on() && members[slot].name == gossip_.name()) continue;
    out.push_back(told(gossip_.node(), members[slot]));
  }
  return out;
}

}  // namespace shoal::app
