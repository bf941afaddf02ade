#include "sim/trust/proxy.h"

#include <algorithm>
#include <utility>

#include "trust/rights.h"
#include "wire/messages.h"

namespace shoal::test::tokens {
namespace {

HostOptions haproxy_options(HaproxyVersion version) {
  HostOptions out;
  out.version = version;
  out.configure = [](HaproxyProcess& process) {
    for (const char* const backend : {"web", "api", "rogue"}) process.add_pool(backend, true);
  };
  return out;
}

sidecar::Options sidecar_options() {
  sidecar::Options out;
  out.sockets.push_back(FixedString<128>("/run/haproxy.sock"));
  out.registry.members_max = out.registry.tombstones_max = kMembersMax;
  out.registry.default_pool = kDefaultBackend;
  // The floor would keep servers in rotation that the sidecar believes to be dead, and so hide a successful attack.
  out.policy.removal_floor = 0;
  out.policy.forget_after = kReapAfter;
  out.policy.requires_tokens = true;
  out.session.reply_bytes_max = 1U << 18U;
  // Nobody else changes HAProxy here, and polling it would take most of the simulator's time.
  out.reconcile_interval = out.session.watch_interval = out.session.probe_interval = 30s;
  return out;
}

}  // namespace

// ---- the machine

Machine::Machine(Stage& stage, std::size_t index, HaproxyVersion version)
    : number(index),
      haproxy(stage.network.timeline, stage.rng.fork(), haproxy_options(version), *this, *this),
      stage_(stage) {
  haproxy.start();
}

void Machine::on_connected(std::uint64_t connection) {
  if (proxy == nullptr) return;
  proxy->on_stream(connection, false,
                   [&](auto& core, auto stream, auto& out) { core.on_connected(stage_.now(), 0, stream, out); });
}

void Machine::on_connect_failed(std::uint64_t connection) {
  if (proxy == nullptr) return;
  proxy->on_stream(connection, true, [&](auto& core, auto stream, auto& out) {
    core.on_connect_failed(stage_.now(), 0, stream, "Connection refused", true, out);
  });
}

void Machine::on_bytes(std::uint64_t connection, std::string_view bytes) {
  if (proxy == nullptr) return;
  proxy->on_stream(connection, false, [&](auto& core, auto stream, auto& out) {
    core.on_bytes(stage_.now(), 0, stream, as_bytes(bytes), out);
  });
}

void Machine::on_closed(std::uint64_t connection) {
  if (proxy == nullptr) return;
  proxy->on_stream(connection, true,
                   [&](auto& core, auto stream, auto& out) { core.on_closed(stage_.now(), 0, stream, out); });
}

void Machine::on_change(HaproxyProcess& process, Hand, const ModelPool& pool, const ModelServer*,
                        const ModelServer* after) {
  stage_.judge.on_haproxy_change(number, process, pool, after);
}

// ---- starting and stopping

Proxy::Proxy(Stage& stage, Machine& machine, std::string name)
    : Node(stage, std::move(name), proxy_address(machine.number)), machine_(machine) {
  machine.proxy = this;
  const sidecar::Options options = sidecar_options();
  sidecar_ = std::make_unique<sidecar::Sidecar>(options, sidecar::TalkOptions{}, stage.rng.fork(), now());
  out_ = std::make_unique<sidecar::SidecarOutbox>(1, options.session, sidecar::TalkOptions{});
  routes_ = std::make_unique<Routes>(stage, machine.number, sidecar_->core(), machine.route_file);
  routes_->set_permits([this](trust::TokenId token) { return permit_of(ledger_, token); });
  sidecar_->tell_core(*out_, [this](auto& core, auto&) { core.set_route_judge(*routes_); });
  holders_ = std::make_unique<sidecar::TokenHolders>(
      sidecar_->core().registry(),
      sidecar::TokenHolders::Hooks{
          .is_member = [this](std::string_view node) { return guard_->members().get(node) != nullptr; },
          .is_revoked = [this](trust::TokenId token) { return ledger_.is_revoked(token); },
          .tell_sidecar = [this](const sidecar::Member& member) { tell_member(member); }});
  SHOAL_ASSERT(machine.ledger_file.empty() || ledger_.load(machine.ledger_file, unix_seconds()).value() == 0);
  start({.role = trust::Options::Role::kProxy,
         .credential = trust::credential_for(kRootSecret, trust::proxy_grant()),
         .roots = {std::string(kRootSecret)},
         .reports_only = stage.plant == Plant::kProxyOnlyReports,
         .default_backend = std::string(kDefaultBackend)},
        stage.plant == Plant::kEntropyRepeats ? machine.number : stage.rng.next(),
        encode_tags({{"role", "sidecar"}, {"shoal", "3"}}),
        stage.proxies == 1 ? std::nullopt : std::optional(proxy_address(1 - machine.number)));
  stage.network.trace(this->name() + " reads " + machine.state_file);
  const auto saved = sidecar::last_pool_from_json(machine.state_file, kMembersMax).value_or(sidecar::LastPool{});
  tell_core([&](auto& core, auto&) { core.restore_tenures(now(), saved.tenures); });
  for (const sidecar::LastServer& server : saved.servers) {
    tell_core([&](auto& core, auto& out) { core.remember(now(), server, out); });
  }
  after(4s, [this] { tell_core([this](auto& core, auto& out) { core.on_cluster_ready(now(), out); }); });
}

void Proxy::stop() {
  guard_->leave();
  after(300ms, [this] { kill(); });
}

void Proxy::kill() {
  if (stage_.plant != Plant::kLedgerIsNotSaved) machine_.ledger_file = ledger_.file_text();
  sidecar::LastPool pool;
  sidecar_->core().each_wanted([&pool](const sidecar::LastServer& server) { pool.servers.push_back(server); });
  pool.tenures = sidecar_->core().registry().endpoints().tenures().saved(now());
  machine_.route_file = routes_->router().table().rows();
  if (machine_.has_state_file) machine_.state_file = to_json(pool);
  for (const std::uint64_t connection : connections_) {
    if (connection != 0) machine_.haproxy.close(connection);
  }
  machine_.proxy = nullptr;
  Node::kill();
}

// ---- tokens

void Proxy::revoke(const trust::Grant& grant) {
  stage_.network.trace(name() + " revokes " + trust::id_text(grant.id));
  ledger_.put(grant, unix_seconds());
  guard_->on_ledger_changed(now());
  settle();
}

void Proxy::permit_key_change() {
  guard_->permit_key_change(as_bytes(kTruePermit));
  after(1s, [this] { guard_->permit_key_change({}); });
}

trust::TokenId Proxy::token_of(std::string_view member) const {
  const trust::Peer* const peer = guard_->roster().named(member);
  return peer == nullptr ? 0 : peer->identity.grant.id;
}

std::optional<trust::TokenId> Proxy::token_of_server(std::string_view node) const {
  return holders_->token_of_server(node);
}

bool Proxy::fills_half_of_servers(trust::TokenId token) const {
  return sidecar_->core().registry().quota().is_used_up(token);
}

void Proxy::check_not_revoked(std::string_view member) {
  if (!ledger_.is_revoked(token_of(member))) return;
  stage_.judge.fail(kRevocationFails, name() + " takes an announcement of " + std::string(member));
}

/// The id of the rogue's call says which model and which victim its request was made from.
void Proxy::on_call(const serf::QueryEvent& query) {
  const Result<trust::Grant> grant = guard_->grant_of(query.ref);
  const std::optional<announce::CallRequest> call = announce::decode_call_request(query.payload.view());
  if (!grant.ok() || !call) return;
  const TaskFacts& victim = stage_.judge.tasks[call->call / kCallModels.size()];
  const auto backends = [&victim](std::string_view) { return std::vector{victim.backend}; };
  const std::string refusal =
      trust::refusal_of_request(grant.value(), *admin::find_endpoint(call->path), call->body, {backends, backends});
  if (!refusal.empty() && stage_.plant != Plant::kCallsAreNotChecked) return;
  const CallEffect effect = kCallModels[call->call % kCallModels.size()].effect;
  if (effect != CallEffect::kNone) stage_.judge.fail(kExceedsToken, "the call " + call->path + " " + call->body);
  carry_out_call(effect, victim);
}

void Proxy::carry_out_call(CallEffect effect, const TaskFacts& victim) {
  switch (effect) {
    case CallEffect::kNone: return;
    case CallEffect::kTakesTaskOut:
      if (sidecar_->core().registry().find(victim.name) == sidecar::Registry::kNone) return;
      return tell_core([&](auto& core, auto& out) { core.on_wish(now(), victim.name, announce::Wish::kMaint, out); });
    case CallEffect::kClosesBackend:
      return void(routes_->router().set_maintenance(stage_.unix_ms(), victim.backend, ""));
    case CallEffect::kRemovesRoute:
      return void(routes_->router().remove_route(stage_.unix_ms(), victim.route.substr(0, victim.route.find(' '))));
    case CallEffect::kMakesTaskLeave: return hear_rumour(victim.name, {{victim.gossip, {}, serf::Status::kLeft}});
    case CallEffect::kChangesCluster: return stage_.judge.fail(kClusterIsChanged, "at " + name());
  }
}

// ---- gossip

void Proxy::settle() {
  Node::settle();
  holders_->poll(ledger_.revocations(), sidecar_->core().has_read_all_tables());
  const bool forgets = stage_.plant == Plant::kPortsAreForgotten;
  if (std::exchange(revocations_seen_, ledger_.revocations()) != ledger_.revocations() || forgets) {
    const auto is_over = [&](trust::TokenId token) { return forgets || ledger_.is_revoked(token); };
    tell_core([&](auto& core, auto& out) { core.end_tenures(now(), is_over, out); });
  }
  const std::vector<std::uint32_t> records = routes_->poll();
  if (!records.empty()) tell_core([&](auto& core, auto& out) { core.on_routes_changed(now(), records, out); });
}

void Proxy::tell_member(const sidecar::Member& member) {
  sidecar_->on_member(now(), member, *out_);
  carry_out();
}

void Proxy::on_member(std::string_view member_name, const serf::Member* member) {
  sidecar::Member said;
  said.name = member_name;
  said.status = status_of(member);
  if (member == nullptr) return stage_.plant == Plant::kSidecarIgnoresFailures ? void() : tell_member(said);
  stage_.judge.on_member_at_proxy(*member, token_of(member_name));
  if (stage_.plant == Plant::kSidecarIgnoresFailures && said.status != MemberStatus::kAlive) return;
  said.gossip = member->endpoint();
  said.is_shoal = !wire::tag_value(member->meta(), "shoal").empty();
  said.is_task = member->role() == MemberRole::kTask;
  said.token = stage_.plant == Plant::kSidecarIgnoresTokens ? 0 : token_of(member_name);
  tell_member(said);
  const announce::Wish wish = announce::wish_of(wire::tag_value(member->meta(), announce::kWishTag));
  tell_core([&](auto& core, auto& out) { core.on_wish(now(), member_name, wish, out); });
}

void Proxy::on_rumour(std::string_view member_name) {
  if (stage_.plant != Plant::kProxyBelievesGossip || token_of(member_name) == 0) return;
  on_member(member_name, gossip().get(member_name));
}

void Proxy::on_query(std::uint64_t ref, const serf::QueryEvent& query, bool is_forged) {
  if (is_forged) stage_.judge.on_forged_query(query.name, query.payload.view(), token_of(query.source));
  if (is_forged && query.name == announce::kCallQuery) on_call(query);
  if (query.name == announce::kAnnounceQuery) {
    check_not_revoked(query.source);
    routes_->on_announcement(query.source, query.payload.view(), token_of(query.source));
  }
  if (query.name == announce::kReadmitQuery &&
      sidecar_->core().registry().find(query.source) != sidecar::Registry::kNone) {
    tell_core([&](auto& core, auto& out) { core.end_ejections(now(), query.source, out); });
  }
  if (query.name != announce::kAnnounceQuery && query.name != announce::kDepartQuery) return;
  sidecar_->on_query(now(), {ref, query.name, query.source, query.ref.reply_to, query.payload.view()}, *out_);
  carry_out();
}

void Proxy::on_response(std::uint64_t token, const serf::ResponseEvent& response, bool is_forged) {
  if (is_forged) stage_.judge.on_forged_announcement(response.payload.view(), token_of(response.from));
  check_not_revoked(response.from);
  routes_->on_announcement(response.from, response.payload.view(), token_of(response.from));
  sidecar_->on_solicit_answer(now(), token, response.from, response.payload.view(), *out_);
  carry_out();
}

// ---- the sidecar's effects

void Proxy::on_core_deadline() {
  sidecar_->on_deadline(now(), *out_);
  carry_out();
}

void Proxy::tell_core(const std::function<void(sidecar::Core&, sidecar::Outbox&)>& input) {
  sidecar_->tell_core(*out_, input);
  carry_out();
}

void Proxy::carry_out() {
  talk_to_haproxy(out_->haproxy.session(0));
  for (const sidecar::Event& event : out_->haproxy.events) {
    if (event.text.empty()) continue;
    stage_.network.trace(name() + " logs of " + std::string(event.server.view()) + ": " +
                         std::string(event.text.view()));
  }
  for (const sidecar::Connect& wanted : out_->haproxy.connects) probe(wanted);
  for (const sidecar::TaskEffect& effect : out_->tasks.effects()) {
    if (const auto* response = std::get_if<sidecar::Answer>(&effect)) {
      answer(response->query_ref, response->payload);
    } else if (const auto* solicit = std::get_if<sidecar::Solicit>(&effect)) {
      ask({solicit->token, solicit->node, solicit->to, announce::kSolicitQuery, solicit->payload}, solicit->route);
    }
  }
  out_->clear();
}

void Proxy::probe(const sidecar::Connect& wanted) {
  after(1ms, [this, wanted] {
    bool is_open = stage_.rogue_listens;
    for (const TaskFacts& task : stage_.judge.tasks) {
      if (wanted.place == task.gossip) is_open = stage_.network.is_bound(task.gossip);
      if (wanted.place == Endpoint{task.gossip.addr, task.port}) is_open = task.runs;
    }
    const auto result = is_open ? sidecar::ConnectResult::kConnected : sidecar::ConnectResult::kRefused;
    tell_core([&](auto& core, auto& out) { core.on_connect_result(now(), wanted.id, result, out); });
  });
}

void Proxy::talk_to_haproxy(haproxy::SessionOutbox& out) {
  for (std::size_t i = 0; i < haproxy::kStreams; ++i) {
    if (out.wants_close(static_cast<haproxy::Stream>(i)) && connections_[i] != 0) {
      machine_.haproxy.close(std::exchange(connections_[i], 0));
    }
  }
  if (const auto to = out.hands_over()) connections_[static_cast<std::size_t>(*to)] = std::exchange(connections_[0], 0);
  for (std::size_t i = 0; i < haproxy::kStreams; ++i) {
    const auto stream = static_cast<haproxy::Stream>(i);
    if (out.wants_connect(stream)) connections_[i] = machine_.haproxy.connect();
    if (!out.to_write(stream).empty()) machine_.haproxy.write(connections_[i], as_text(out.to_write(stream)));
  }
}

void Proxy::on_stream(std::uint64_t connection, bool is_end, const StreamInput& input) {
  const auto found = std::find(connections_.begin(), connections_.end(), connection);
  if (found == connections_.end()) return;
  if (is_end) *found = 0;
  const auto stream = static_cast<haproxy::Stream>(found - connections_.begin());
  tell_core([&](auto& core, auto& out) { input(core, stream, out); });
  settle();
}

}  // namespace shoal::test::tokens
