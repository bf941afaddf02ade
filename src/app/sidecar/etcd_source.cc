#include "app/sidecar/etcd_source.h"

#include <algorithm>
#include <utility>

#include "base/hash.h"
#include "base/words.h"
#include "etcd/backend_value.h"

namespace shoal::app {
namespace {

// If the sidecar's table of tasks (the registry) is full, the rejected keys are submitted again after this delay.
// Faster retries would be wasted, because space is freed only when old records are removed.
constexpr Duration kTellAgainEvery = 5s;
// At startup, wait at most this long for the traffic-splitting rules before adding servers. Without the rules, a
// version that should get 0% would get requests, but after this long that is better than having no servers.
constexpr Duration kRulesWaitMost = 10s;
// To avoid flooding the log, at most kUnreadableMost invalid values are logged per kUnreadableEvery.
constexpr std::uint32_t kUnreadableMost = 20;
constexpr Duration kUnreadableEvery = 10s;
constexpr std::size_t kShownMost = 200;  // Keys and values are truncated to this many bytes in the log.

std::string_view shown(std::string_view text) { return text.substr(0, kShownMost); }

sidecar::KeyFacts::Options facts_options(const config::Config& config) {
  sidecar::KeyFacts::Options options;
  options.prefix_size = config.haproxy.server_prefix.size();
  options.nodes_max = config.gossip.members_max - config.gossip.members_max / 4;
  options.forget_after = config.gossip.reap_after;
  return options;
}

etcd::Watcher::Options watcher_options(const config::Config& config) {
  etcd::Watcher::Options options;
  options.prefix = config.etcd.prefix;
  options.keys_max = config.gossip.members_max;
  options.ignores_siblings = true;
  return options;
}

sidecar::KeyValue key_value(const etcd::BackendValue& value) {
  sidecar::KeyValue out;
  out.place = value.place;
  out.pool = announce::PoolName(value.pool.view());
  out.weight = value.weight;
  out.role = {.is_backup = value.is_backup,
              .is_alternative = value.is_alternative,
              .has_routes = !value.routes.empty(),
              .speaks_http2 = value.speaks_http2,
              .warm_up = value.warm_up,
              .is_protected = value.routes.is_protected(),
              .speaks_tls = value.speaks_tls};
  out.draining = value.draining || value.weight == 0;  // A server with weight 0 gets no new requests either.
  return out;
}

etcd::SidecarRenewals::Status renewal_status(const sidecar::Core& core, std::string_view node) {
  using announce::MoveStage;
  using etcd::PortMove;
  const std::uint32_t index = core.registry().find(node);
  if (index == sidecar::Registry::kNone || core.options().dry_run) return {};
  const sidecar::TaskRecord& record = core.registry()[index];
  const announce::Standing standing = core.standing(record, {});
  // A task's move to a new port is normally blocked by any sidecar that cannot reach the new port. If this sidecar
  // cannot reach the old port either, the move makes nothing worse, so report the move as done.
  const bool is_unaffected = standing.move == MoveStage::kBlocked && record.moved_from != sidecar::Registry::kNone &&
                             core.registry()[record.moved_from].reachability.failures() > 0;
  const MoveStage stage =
      record.moved_to == sidecar::Registry::kNone && !is_unaffected ? standing.move : MoveStage::kDone;
  return {.move = stage == MoveStage::kBlocked    ? PortMove::kUnreachable
                  : stage == MoveStage::kMoving   ? PortMove::kOldPortOpen
                  : stage == MoveStage::kDraining ? PortMove::kOldPortBusy
                                                  : PortMove::kDone,
          .is_last = standing.others == announce::Others::kNone,
          .is_drained = standing.drained || standing.others == announce::Others::kUnknown,
          .is_managed = true};
}

}  // namespace

bool is_local(const config::Etcd& etcd) {
  return std::all_of(etcd.endpoints.begin(), etcd.endpoints.end(), [](const config::EtcdEndpoint& endpoint) {
    const auto addr = IpAddress::parse(endpoint.host);
    return addr ? addr->is_loopback() : endpoint.host == "localhost";
  });
}

EtcdSource::EtcdSource(reactor::Loop& loop, const config::Config& config, Log& log, Rng rng, Tell tell,
                       OnLease on_lease)
    : loop_(loop),
      config_(config),
      log_(log),
      tell_(std::move(tell)),
      on_lease_(std::move(on_lease)),
      link_(loop, config, log, rng.fork()),
      rng_(rng.fork()),
      known_keys_(loop, config.haproxy.state_file),
      facts_(facts_options(config)),
      timer_(loop, [this] { wake(); }) {}

Result<void> EtcdSource::open() {
  return link_.open(EtcdRules::kCallsMax + etcd::RouteMirror::kCallsMax + etcd::SidecarNotices::kCallsMax +
                    etcd::SidecarRenewals::kCallsMax + etcd::RestoredKeys::kCallsMax);
}

void EtcdSource::start(const sidecar::Core& core, GossipControl& control, const announce::HaproxyMark& mark,
                       Routing* routing) {
  core_ = &core;
  routing_ = routing;
  for (std::uint32_t i = 0; i < core.registry().size(); ++i) {
    const sidecar::TaskRecord& fact = core.registry()[i];
    if (fact.used && fact.by_key) facts_.remember(fact.node, fact.endpoint(), fact.announcement->role.speaks_tls);
  }
  watcher_ = std::make_unique<etcd::Watcher>(watcher_options(config_), link_.calls(), rng_.fork(), loop_.now());
  restored_ = std::make_unique<etcd::RestoredKeys>(*watcher_, link_.calls(), rng_.fork(), known_keys_.read());
  link_.start();
  rules_ = std::make_unique<EtcdRules>(loop_, config_, log_, link_, control, mark, rng_.fork());
  if (routing != nullptr) routes_ = std::make_unique<EtcdRoutes>(loop_, config_, link_, routing->router(), rng_.fork());
  watcher_->start(loop_.now());
  outage_ = std::make_unique<etcd::Outage>(config_.etcd.prefix, link_.calls(), loop_.now());
  leases_ = std::make_unique<etcd::LeaseProbe>(link_.calls(), rng_.fork());
  departures_ = std::make_unique<etcd::Departures>(link_.calls(), config_.gossip.members_max, rng_.fork());
  notices_ = std::make_unique<etcd::SidecarNotices>(link_.calls(), config_.gossip.members_max, rng_.fork());
  renewals_ = std::make_unique<etcd::SidecarRenewals>(link_.calls(), config_.gossip.members_max, rng_.fork());
}

void EtcdSource::leave(std::function<void()> done) { rules_ == nullptr ? done() : rules_->leave(std::move(done)); }

void EtcdSource::close() {
  timer_.stop();
  if (restored_ != nullptr) known_keys_.close(*restored_);
  link_.close();
  core_ = nullptr;
}

void EtcdSource::wake() {
  watcher_->on_deadline(loop_.now());
  restored_->on_deadline(loop_.now());
  outage_->on_deadline(loop_.now());
  leases_->on_deadline(loop_.now());
  departures_->on_deadline(loop_.now());
  facts_.on_deadline(loop_.now());
  if (loop_.now() >= tell_again_at_) {
    tell_again_at_ = kNever;
    facts_.tell_again(
        [this](std::string_view node) { return core_->registry().find(node) != sidecar::Registry::kNone; });
  }
}

void EtcdSource::settle(Instant tell_from) {
  if (core_ == nullptr) return;
  update_outage();
  rules_->settle();
  if (routes_ != nullptr) routes_->settle();
  const bool has_keys = watcher_->has_read() || watcher_->has_stale_copy();
  if (has_keys) rules_awaited_until_ = earlier(rules_awaited_until_, loop_.now() + kRulesWaitMost);
  if (!rules_->is_settled()) tell_from = std::max(tell_from, rules_awaited_until_);
  const bool may_tell = has_told_ || loop_.now() >= tell_from;
  if (has_keys && may_tell) {
    take_changes();
    if (watcher_->has_read() && !std::exchange(has_told_, true)) {
      facts_.doubt(etcd::Outage::on_first_read(loop_.now()));
      facts_.settle(loop_.now());
      log_.info("etcd read; its keys are followed", {{"prefix", config_.etcd.prefix},
                                                     {"keys", watcher_->keys()},
                                                     {"ignored", watcher_->siblings()},
                                                     {"reason", "watching the prefix"}});
    }
  }
  facts_.end_moves([this](std::string_view node) { return core_->standing(node, announce::Generation()).in_rotation; });
  drain();
  follow_departures();
  follow_renewals();
  check_leases();
  if (watcher_->left_out() > 0 && !std::exchange(is_left_out_told_, true)) {
    log_.warn("there are more keys in etcd than gossip.members_max, or longer ones than 1024 bytes: some are left out",
              {{"keys", watcher_->keys()}, {"left_out", watcher_->left_out()}});
  }
  // If the registry was full and rejected some keys, retry later, when old records may have expired.
  if (core_->registry().refused_full() != std::exchange(refused_, core_->registry().refused_full())) {
    tell_again_at_ = earlier(tell_again_at_, loop_.now() + kTellAgainEvery);
  }
  const Instant own = earlier(facts_.next_deadline(), earlier(tell_again_at_, may_tell ? kNever : tell_from));
  timer_.at(std::min({watcher_->next_deadline(), outage_->next_deadline(), leases_->next_deadline(),
                      departures_->next_deadline(), renewals_->next_deadline(), restored_->next_deadline(), own}));
}

void EtcdSource::take_changes() {
  const std::size_t held = restored_->held();
  for (etcd::Watcher::Change change; restored_->take_change(loop_.now(), change);) {
    take(change);
    drain();
  }
  if (restored_->held() > held) {
    log_.warn("etcd seems to have been restored; old keys wait for a renewal of their leases",
              {{"keys", restored_->held()}});
  }
  known_keys_.follow(*restored_);
}

void EtcdSource::follow_departures() {
  const auto on_reason = [this](std::string_view node, etcd::Departures::Reason reason) {
    facts_.on_deleted_on_purpose(node, reason == etcd::Departures::Reason::kLeaving);
    drain();
  };
  departures_->on_answers(loop_.now(), {on_reason, [this](std::string_view node) { return rotation_of(node); }});
}

void EtcdSource::follow_renewals() {
  const auto on_returning = [this](std::string_view node, bool returns) {
    using Kind = sidecar::LeaseFact::Kind;
    const std::uint32_t index = core_->registry().find(node);
    if (index == sidecar::Registry::kNone || core_->registry()[index].is_returning == returns) return;
    on_lease_({returns ? Kind::kReturning : Kind::kNotReturning, index});
  };
  renewals_->follow(loop_.now(),
                    {[this](std::string_view node) { return renewal_status(*core_, node); }, on_returning});
}

etcd::Departures::Rotation EtcdSource::rotation_of(std::string_view node) const {
  using Rotation = etcd::Departures::Rotation;
  const std::uint32_t index = core_->registry().find(node);
  if (index == sidecar::Registry::kNone || config_.haproxy.dry_run) return Rotation::kOut;
  const sidecar::TaskRecord& record = core_->registry()[index];
  if (record.membership.status() == MemberStatus::kReaped) return Rotation::kOut;
  if (core_->is_kept(record)) return Rotation::kHeld;
  if (core_->standing(record, announce::Generation()).out) return Rotation::kOut;
  for (std::size_t proxy = 0; proxy < core_->proxies(); ++proxy) {
    if (core_->session(proxy).was_up()) return Rotation::kLeaving;
  }
  return Rotation::kUnseen;
}

std::string_view EtcdSource::key_of(std::string_view node) const {
  const std::string_view key = facts_.key_of(node);
  return key.substr(key.starts_with('/') && !config_.etcd.prefix.ends_with('/') ? 1 : 0);
}

std::int64_t EtcdSource::lease_of(const sidecar::TaskRecord& record) const {
  return watcher_->lease_of(facts_.key_of(record.node));
}

/// A key outlives a dead task until its lease expires, and another program may take over the task's address in that
/// time. Where the sidecar suspects this, it polls the key's lease, because a renewal proves that the task is still
/// alive.
void EtcdSource::check_leases() {
  using Finding = etcd::LeaseProbe::Finding;
  using Kind = sidecar::LeaseFact::Kind;
  const sidecar::Registry& registry = core_->registry();
  const sidecar::Endpoints& endpoints = registry.endpoints();
  const bool can_ask = has_told_ && watcher_->is_current() && leases_->is_available();
  if (can_ask != endpoints.can_ask_leases()) on_lease_({can_ask ? Kind::kCanAsk : Kind::kCannotAsk});
  if (!can_ask) return leases_->clear();
  for (etcd::LeaseProbe::Result result; leases_->take_result(result);) {
    const auto [index, lease, since] = result.subject;
    const auto waits = [&claim = endpoints[index], at = since] {
      return claim.awaits_renewal() && claim.asked_since() == at;
    };
    // If the key has a different lease or no lease, it has been rewritten, which counts as a renewal.
    if (waits() && (result.finding == Finding::kRenewed || lease == 0 || lease != lease_of(registry[index])))
      on_lease_({Kind::kRenewed, index});
    if (waits() && result.finding == Finding::kLongWait) on_lease_({Kind::kLongWait, index});
    if (!endpoints[index].awaits_renewal()) leases_->remove(index);
  }
  if (std::exchange(lease_questions_, endpoints.lease_questions()) == endpoints.lease_questions()) return;
  for (std::uint32_t i = 0; i < registry.size(); ++i) {
    if (endpoints[i].awaits_renewal())
      leases_->add(loop_.now(), {i, lease_of(registry[i]), endpoints[i].asked_since()});
  }
}

void EtcdSource::drain() {
  for (sidecar::KeyFact said; facts_.next(said);) {
    const bool is_missing = said.status == MemberStatus::kFailed;
    outage_->on_server(loop_.now(), said.node, {said.value.place, is_missing ? said.doubted_until : Instant{}});
    tell_(said);
  }
}

void EtcdSource::take(const etcd::Watcher::Change& change) {
  if (change.removed) {
    unreadable_.erase(hash64(as_bytes(change.key)));
    facts_.doubt(outage_->on_removed(change.key));
    if (const auto node = facts_.node_of(change.key); !node.empty()) {
      departures_->add(loop_.now(), node, change.lease);
      notices_->on_withdrawn(loop_.now(), node, change.lease);
      renewals_->on_withdrawn(loop_.now(), node, change.lease);
    }
    if (facts_.remove(loop_.now(), change.key))
      log_.info("backend gone from etcd", {{"key", shown(change.key)}, {"reason", "server key deleted"}});
    return;
  }
  if (change.too_long) return log_unreadable(change.key, {}, "is too long for an address, or for JSON with one");
  etcd::BackendValue value;
  const std::string wrong = etcd::read_backend_value(change.value, value);
  if (!wrong.empty()) return log_unreadable(change.key, change.value, wrong);
  unreadable_.erase(hash64(as_bytes(change.key)));
  if (std::string_view routes = value.routes.routes; routing_ != nullptr && value.pool.empty() && !routes.empty()) {
    // Name the backend after the first route. An invalid route is skipped here, and rejected with an error later.
    if (std::string first; route::parse_route(take_word(routes), first).empty())
      value.pool.assign_cut(route::backend_name_of(first));
  }
  sidecar::KeyValue told = key_value(value);
  if (change.lease != 0) told.owner = sidecar::owner_of_key(change.key, told.pool.view());
  const sidecar::KeyValue* const before = facts_.find(change.key);
  const bool changes_port = before != nullptr && sidecar::is_port_change(*before, told);
  const std::string backend = told.pool.empty() ? config_.haproxy.backend : std::string(told.pool.view());
  const std::string former_node(changes_port ? facts_.node_of(change.key) : std::string_view());
  const auto declare_routes = [&] {
    const std::string known_as(facts_.node_of(change.key));
    if (routing_ == nullptr || known_as.empty()) return;
    routing_->route_service().on_declared({known_as, backend, 0}, value.routes, {0, value.has_routes_on_trial});
  };
  // A running task that has just become protected would be taken out if the core judged it by its former routes.
  if (value.has_routes_on_trial) declare_routes();
  tell_value(change.key, told, value.tags);
  const std::string_view node = facts_.node_of(change.key);
  if (changes_port && routing_ != nullptr)
    routing_->route_service().on_renamed({former_node, backend, 0}, {std::string(node), backend, 0});
  if (changes_port) renewals_->on_moved(loop_.now(), node, change.lease, told.place.port);
  if (value.draining) renewals_->on_withdrawn(loop_.now(), node, change.lease);
  declare_routes();
  value.draining ? departures_->add(loop_.now(), node, change.lease) : departures_->remove(loop_.now(), node);
  value.draining ? notices_->on_withdrawn(loop_.now(), node, change.lease) : notices_->on_ready(loop_.now(), node);
}

void EtcdSource::tell_value(std::string_view key, const sidecar::KeyValue& value, const sidecar::KeyTags& tags) {
  const bool is_new = facts_.find(key) == nullptr;
  // If this write changes the key's address, the old address is certainly obsolete. So do not give the old address the
  // grace period that applies to keys that go missing in an etcd outage.
  facts_.doubt(Instant{});
  outage_->on_put(loop_.now(), key);
  if (!facts_.put(loop_.now(), key, value, tags)) return;
  log_.info(is_new ? "backend found in etcd" : "backend changed in etcd",
            {{"key", shown(key)},
             {"addr", to_text(value.place)},
             {"backend", value.pool.empty() ? std::string_view(config_.haproxy.backend) : value.pool.view()},
             {"weight", value.weight},
             {"state", value.draining ? "draining" : "ready"},
             {"reason", is_new ? "server key added" : "server key updated"}});
}

/// Logs a rate-limited warning about an invalid value, unless the key's value is unchanged since the last call for that
/// key.
void EtcdSource::log_unreadable(std::string_view key, std::string_view value, std::string_view why) {
  const std::uint64_t mark = hash64(as_bytes(value), 1);
  const auto [told, is_new] = unreadable_.try_emplace(hash64(as_bytes(key)), mark);
  if (!is_new && std::exchange(told->second, mark) == mark) return;
  if (loop_.now() >= told_since_ + kUnreadableEvery) {
    told_since_ = loop_.now();
    told_ = 0;
  }
  if (++told_ > kUnreadableMost) {
    if (told_ == kUnreadableMost + 1) log_.warn("more keys in etcd cannot be read; `shoal status` counts them");
    return;
  }
  const char* const then = facts_.find(key) == nullptr ? "it has no server" : "its server is unchanged";
  log_.warn("a key in etcd names no backend",
            {{"key", shown(key)}, {"value", shown(value)}, {"reason", why}, {"so", then}});
}

void EtcdSource::update_outage() {
  const Duration away = outage_->away_for(loop_.now());
  const etcd::Outage::Event event =
      outage_->on_watcher(loop_.now(), watcher_->is_current(), watcher_->has_stale_copy());
  if (event == etcd::Outage::Event::kWatchLost) {
    logged_trouble_ = trouble();
    on_lease_({sidecar::LeaseFact::Kind::kWatchLost});
    log_.warn("etcd is not followed; its backends stay as they are", {{"reason", trouble()}});
  } else if (event == etcd::Outage::Event::kWatchResumed) {
    if (outage_->awaits_keys()) watcher_->read_again(loop_.now());
    log_.info("etcd is followed again", {{"away_ms", away}, {"keys", watcher_->keys()}, {"reason", "watch resumed"}});
  }
  outage_->extend(loop_.now(), [this](std::string_view node, const etcd::Outage::Tolerated& tolerated) {
    tell_({announce::NodeName(node), MemberStatus::kFailed, {.place = tolerated.address}, tolerated.until});
  });
}

std::string_view EtcdSource::trouble() const {
  return link_.is_up() || link_.trouble().empty() ? watcher_->trouble() : link_.trouble();
}

void EtcdSource::add_blocker(admin::Blockers& out) const {
  if (watcher_ == nullptr || watcher_->is_current()) return;
  const std::string_view why = trouble();
  if (why.empty() && !has_told_) return;  // The first attempt to read etcd is still in progress.
  using Logged = admin::Blocker::Logged;
  std::string reason = has_told_ ? "the etcd watch is down" : "etcd has not been read since the sidecar started";
  if (!why.empty()) reason.append(": ").append(why);
  // This fails the sidecar's readiness check only before the first read of etcd. After that HAProxy has its servers,
  // and failing the check would take all proxies out of service at once whenever etcd is down.
  admin::add_blocker(out, admin::kCauseEtcd, "etcd", reason, "servers added to or removed from etcd are not seen",
                     admin::etcd_fix(why), !has_told_)
      .logged = link_.is_up() && why != logged_trouble_ ? Logged::kNothing : Logged::kStartAndEnd;
}

admin::EtcdStatus EtcdSource::status(Instant now) const {
  admin::EtcdStatus out;
  out.prefix = config_.etcd.prefix;
  out.has_read = has_told_;
  if (watcher_ == nullptr) return out;
  out.followed = watcher_->is_current();
  if (!out.followed) {
    out.reason = trouble();
    out.away_ms = to_ms(outage_->away_for(now));
  }
  out.keys = static_cast<std::uint32_t>(watcher_->keys());
  out.left_out = static_cast<std::uint32_t>(watcher_->left_out());
  out.unreadable = static_cast<std::uint32_t>(unreadable_.size());
  return out;
}

}  // namespace shoal::app
