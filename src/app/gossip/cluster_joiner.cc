#include "app/gossip/cluster_joiner.h"

#include <algorithm>
#include <string_view>

#include "base/hash.h"
#include "gossip/node_options.h"
#include "gossip/seed_hint.h"
#include "reactor/system.h"

namespace shoal::app {
namespace {

/// Once a node has found its cluster, it contacts a seed (an address in gossip.join) only while fewer than this many
/// TCP state exchanges are running. Otherwise, seeds behind a firewall that drops packets could tie up all 8 outbound
/// connections, which are also needed for exchanges with live members.
constexpr std::size_t kSeedJoinsInContact = 3;

gossip::JoinGate gate_of(const config::Config& config) {
  return gossip::JoinGate(config.role == config::Role::kSidecar && config.gossip.enabled ? config.gossip.join.size()
                                                                                         : 0);
}

/// Returns the token of a seed's lookup. Its lower half is the seed's index, and its upper half identifies the name,
/// because SIGHUP may put another seed at that index before the answer arrives.
std::uint64_t lookup_token(std::size_t index, const config::Seed& seed) {
  return hash64(as_bytes(seed.text)) << 32 | index;
}

}  // namespace

ClusterJoiner::ClusterJoiner(reactor::Loop& loop, const config::Config& config, Log& log, NodeRunner& runner,
                             GossipAddress& address, AdmissionDriver& admission, gossip::TroubleLog& troubles)
    : loop_(loop),
      config_(config),
      log_(log),
      runner_(runner),
      address_(address),
      admission_(admission),
      troubles_(troubles),
      gate_(gate_of(config)),
      resolver_(loop, [this](const reactor::Resolved& answer) { on_resolved(answer); }),
      timer_(loop, [this] { on_deadline(); }) {}

void ClusterJoiner::resolve_peers() {
  if (config_.gossip.enabled) {
    for (std::size_t i = 0; i < config_.gossip.join.size(); ++i) resolve_seed(i);
    return;
  }
  for (std::size_t i = 0; i < config_.etcd.endpoints.size(); ++i) {
    const config::EtcdEndpoint& endpoint = config_.etcd.endpoints[i];
    static_cast<void>(resolver_.resolve_host(i, endpoint.host, endpoint.port));
  }
}

void ClusterJoiner::start(std::vector<serf::SnapshotNode> remembered) {
  remembered_ = std::move(remembered);
  std::erase_if(remembered_, [this](const serf::SnapshotNode& known) { return !may_rejoin(known.endpoint); });
  Rng(reactor::entropy_u64()).shuffle(std::span(remembered_));
  rejoin_next();
  start_seeds();
}

void ClusterJoiner::start_alone() {
  seeds_ = std::make_unique<serf::Seeds>(serf::SeedOptions{.seeds = 0}, Rng(reactor::entropy_u64()));
  has_joined_ = true;
}

void ClusterJoiner::start_seeds() {
  seeds_ = std::make_unique<serf::Seeds>(gossip::seed_options(config_), Rng(reactor::entropy_u64()));
  seeds_->start(loop_.now());
  is_contact_stale_ = true;
  timer_.at(seeds_->next_deadline());
}

void ClusterJoiner::on_settings_changed() {
  if (!gate_.is_open()) gate_ = gate_of(config_);
  if (runner_.started() && config_.gossip.enabled) start_seeds();
}

void ClusterJoiner::on_deadline() {
  gate_.on_deadline(loop_.now());
  is_contact_stale_ = is_contact_stale_ || !seeds_->contact();
  serf::Seeds::Effects effects;
  seeds_->on_deadline(loop_.now(), effects);
  carry_out(effects);
}

void ClusterJoiner::carry_out(const serf::Seeds::Effects& effects) {
  for (const serf::SeedEffect& effect : effects) {
    switch (effect.kind) {
      case serf::SeedEffect::Kind::kResolve: resolve_seed(effect.seed); break;
      case serf::SeedEffect::Kind::kJoin: join_address(effect.to); break;
    }
  }
  arm();
}

void ClusterJoiner::resolve_seed(std::size_t index) {
  const config::Seed& seed = config_.gossip.join[index];
  const std::uint64_t token = lookup_token(index, seed);
  switch (seed.kind) {
    case config::Seed::Kind::kAddress:
      if (runner_.started()) join_seed(index, {&seed.address, 1});
      break;
    case config::Seed::Kind::kHost: static_cast<void>(resolver_.resolve_host(token, seed.host, seed.port)); break;
    case config::Seed::Kind::kSrv: static_cast<void>(resolver_.resolve_srv(token, seed.host)); break;
  }
}

void ClusterJoiner::on_resolved(const reactor::Resolved& answer) {
  const std::span<const Endpoint> endpoints(answer.endpoints.begin(), answer.endpoints.size());
  if (endpoints.empty() && resolver_.in_use() == 0) address_.on_none_resolved();
  if (!config_.gossip.enabled) {
    if (!endpoints.empty()) address_.on_resolved(endpoints);  // The etcd client logs failed lookups itself.
    return;
  }
  const std::size_t index = static_cast<std::uint32_t>(answer.token);
  if (index >= config_.gossip.join.size()) return;  // The seeds have changed during the lookup.
  const config::Seed& seed = config_.gossip.join[index];
  if (answer.token != lookup_token(index, seed)) return;
  troubles_.on_seed_looked_up(seed.text);
  if (endpoints.empty()) {
    if (runner_.started() && answer.is_absent) join_seed(index, {});
    if (runner_.started() && !answer.is_absent) gate_.on_lookup_failed(index);
    if (!has_joined_) troubles_.on_seed_unresolved(loop_.now(), seed.text, answer.error.view());
    return;
  }
  // The node cannot start until it has chosen its own address, which depends on the route to a seed. This call supplies
  // the seed's addresses, so the node has usually started by the next line.
  if (!runner_.started()) address_.on_resolved(endpoints);
  if (runner_.started()) join_seed(index, endpoints, answer.preferred);
}

void ClusterJoiner::join_seed(std::size_t seed, std::span<const Endpoint> addresses, std::size_t preferred) {
  admission_.on_seed(config_.gossip.join[seed].text, addresses);
  if (!gate_.is_open()) {
    std::vector<Endpoint> others(addresses.begin(), addresses.end());
    std::erase_if(others, [this](const Endpoint& address) { return !serf::is_worth_joining(address, runner_.node()); });
    const auto is_own = [this](const Endpoint& address) { return same_place(address, address_.advertised()); };
    if (std::any_of(addresses.begin(), addresses.end(), is_own)) gate_.on_own_address(loop_.now());
    gate_.on_resolved(seed, others);
    is_contact_stale_ = true;
  }
  serf::Seeds::Effects joins;
  seeds_->on_resolved(loop_.now(), seed, addresses, runner_.node(), joins, preferred);
  carry_out(joins);
}

void ClusterJoiner::join_address(const Endpoint& to) {
  const swim::Core& swim = runner_.node().swim();
  const bool has_room = !seeds_->contact() || swim.exchanges_under_way() < kSeedJoinsInContact;
  if (!has_room || swim.is_exchanging_with(to)) return;
  runner_.drive([&](serf::Node& core, Instant now, serf::Outbox& out) { core.join(now, to, out); });
}

bool ClusterJoiner::may_rejoin(const Endpoint& at) const {
  const bool is_out_of_reach = admission_.admission().is_for_this_host() && !at.addr.is_loopback();
  return !is_out_of_reach && !same_place(at, address_.advertised());
}

/// Tries to join the next member saved in the snapshot file. The members are tried in turn until a join succeeds.
void ClusterJoiner::rejoin_next() {
  rejoining_ = {};
  if (remembered_.empty()) {
    has_joined_ = has_joined_ || config_.gossip.join.empty();
    return;
  }
  const serf::SnapshotNode known = remembered_.back();
  remembered_.pop_back();
  rejoining_ = known.endpoint;
  runner_.drive([&](serf::Node& core, Instant now, serf::Outbox& out) {
    core.rejoin(now, known.name.view(), {known.endpoint, known.id}, out);
  });
}

void ClusterJoiner::seek(std::string_view name, const Endpoint& at) {
  if (!may_rejoin(at)) return;
  sought_.push_back(at);
  runner_.drive([&](serf::Node& core, Instant now, serf::Outbox& out) { core.rejoin(now, name, {at}, out); });
}

void ClusterJoiner::on_join(const serf::JoinEvent& join) {
  if (join.is_rejoin) std::erase_if(sought_, [&join](const Endpoint& at) { return same_place(at, join.to); });
  if (join.ok) remembered_.clear();
  if (join.ok && !join.is_rejoin) seeds_->on_joined(loop_.now(), join.to, runner_.node());
  if (join.tried && !join.is_rejoin && !gate_.is_open()) {
    const std::string_view error = join.error.empty() ? gossip::seed_reason::kHungUp : join.error.view();
    gate_.on_join(loop_.now(), join.to, join.ok ? "" : error);
    is_contact_stale_ = true;
  }
  strangers_.on_join(loop_.now(), join.to);
  if (join.is_rejoin && rejoining_.port != 0 && same_place(rejoining_, join.to)) {
    if (join.ok) log_.info("found the cluster again by the snapshot", {{"member", to_text(join.to)}});
    // Defer the next attempt, because it may fail at once and append to the event list that is being iterated.
    loop_.post([this] { rejoin_next(); });
  }
}

void ClusterJoiner::report_join(const serf::JoinEvent& join) {
  const serf::Node& node = runner_.node();
  if (!join.ok) return troubles_.on_join_failed(loop_.now(), join, has_joined_, node.swim().others_alive() == 0);
  troubles_.on_joined();
  if (!has_joined_) log_.info("joined", {{"seed", to_text(join.to)}, {"members", node.members().size()}});
  has_joined_ = true;
}

void ClusterJoiner::on_stranger(const serf::StrangerEvent& stranger) {
  // An unknown node has pinged us, and normally we exchange member lists with it. `is_for_another` means that the
  // sender, an older shoal or a plain serf agent, expected a node with a different name at our address. Such a sender
  // may belong to an unrelated cluster, so we ignore it while our seeds can still lead us to our own cluster. With no
  // seed left to try, we take the risk: we may be the cluster's seed, restarted under a new name, and these pings are
  // then our only quick way to find such members again.
  const bool has_nobody_to_join =
      config_.gossip.join.empty() || (config_.role == config::Role::kSidecar && gate_.is_open());
  if (stranger.is_for_another && !has_nobody_to_join) return;
  if (!strangers_.try_begin(loop_.now(), stranger.source, runner_.node().swim().options().timing.tcp_timeout)) return;
  runner_.drive([&](serf::Node& core, Instant now, serf::Outbox& out) {
    core.sync_with(now, stranger.name.view(), stranger.source, out);
  });
}

void ClusterJoiner::on_member_replaced() {
  seeds_->on_member_replaced(loop_.now());
  arm();
}

void ClusterJoiner::on_contact(const gossip::Contact& contact) {
  if (contact.has_settled_member) gate_.on_settled_member();
  // `gate_` opens once this node is sure that it has found its cluster. Until then, keep retrying the seeds at the fast
  // rate, even if peers are known.
  seeds_->on_contact(loop_.now(), contact.has_peer && gate_.is_open(), contact.members_alive);
  arm();
}

}  // namespace shoal::app
