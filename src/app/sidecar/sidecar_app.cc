#include "app/sidecar/sidecar_app.h"

#include <unistd.h>

#include <algorithm>
#include <array>
#include <csignal>
#include <memory>
#include <utility>

#include "app/common/local_log.h"
#include "app/common/process.h"
#include "app/common/render_reply.h"
#include "app/common/service_manager.h"
#include "app/control/gossip_control.h"
#include "app/control/rpc_server.h"
#include "app/gossip/cookie_secret.h"
#include "app/gossip/gossip_driver.h"
#include "app/haproxy/config_writer.h"
#include "app/haproxy/connect_result.h"
#include "app/haproxy/pool_file.h"
#include "app/haproxy/refusing_servers.h"
#include "app/haproxy/reload_hints.h"
#include "app/haproxy/runtime_streams.h"
#include "app/proxy/routing.h"
#include "app/sidecar/cloudwatch_publisher.h"
#include "app/sidecar/config_monitor.h"
#include "app/sidecar/etcd_source.h"
#include "app/sidecar/failure_notifier.h"
#include "app/sidecar/hang_probes.h"
#include "app/sidecar/haproxy_fate.h"
#include "app/sidecar/member_words.h"
#include "app/sidecar/own_tags.h"
#include "app/sidecar/reload_reporter.h"
#include "app/sidecar/saved_shares.h"
#include "app/sidecar/sidecar_options.h"
#include "app/sidecar/sidecar_view.h"
#include "app/sidecar/silence_monitor.h"
#include "app/sidecar/start_gate_driver.h"
#include "app/sidecar/token_follower.h"
#include "base/stop_time.h"
#include "config/exit_codes.h"
#include "gossip/member_status.h"
#include "reactor/descriptor_limit.h"
#include "reactor/net/connect_probe.h"
#include "reactor/net/hang_ups.h"
#include "reactor/signals.h"
#include "sidecar/gossip/token_holders.h"
#include "sidecar/sidecar.h"
#include "sidecar/stop.h"
#include "sidecar/table/backend_configs.h"
#include "status/sidecar/sidecar_log.h"

namespace shoal::app {
namespace {

using sidecar::Stop;

constexpr std::initializer_list<int> kSignals = {SIGTERM, SIGINT, SIGQUIT, SIGHUP, SIGUSR1, SIGUSR2, kQuitWithHaproxy};
constexpr Duration kLeaveMost = 2s;
constexpr std::size_t kQueriesMax = 4096;  // That wait for HAProxy; a storm's next ones are asked to come again.
/// From the join until gossip has told of all members, and most tasks have answered a solicit.
constexpr Duration kSettleAfterJoin = 4s;
/// Of the loop's watches and of what is open beside them.
constexpr std::size_t kOtherDescriptors = 512;
/// So long etcd's backends wait for gossip's at the start.
constexpr Duration kGossipFirst = 1s;

sidecar::TalkOptions talk_options(const config::Config& config, const Endpoint& advertise) {
  sidecar::TalkOptions options;
  options.queries_max = kQueriesMax;
  if (config.trust.is_on()) options.solicits_max *= 2;  // One token gets less than half of them.
  options.solicit_interval = config.sidecar.solicit_interval;
  options.allow_loopback = advertise.addr.is_loopback();
  options.takes_lifelines = config.gossip.enabled;
  return options;
}

/// One for each member, as far as this process may have descriptors for them.
std::size_t lifelines_max(const config::Config& config, Log& log) {
  const std::size_t limit = reactor::raise_descriptor_limit();
  const std::size_t room = limit - std::min(limit, kOtherDescriptors);
  if (room == 0 && config.gossip.enabled) {
    log.warn("the limit of open files is low",
             {{"limit", limit},
              {"reason", "no task can keep a connection open, so a killed task stays in rotation for seconds"},
              {"fix", "raise `ulimit -n` (systemd: LimitNOFILE) to 512 plus the number of tasks"}});
  }
  return std::min<std::size_t>(config.gossip.members_max, room);
}

class SidecarApp final : private GossipHandler, private RuntimeStreamsHandler, private ConfigMonitorHandler {
 public:
  SidecarApp(config::SettingsFile& settings, const config::Config& config)
      : settings_(settings),
        config_(config),
        process_log_(config.log),
        log_(process_log_.log()),
        rng_(reactor::entropy_u64()),
        signals_(loop_, kSignals, [this](int signal, int) { on_signal(signal); }),
        gossip_(loop_, config, log_, *this),
        etcd_(config.etcd.endpoints.empty()
                  ? nullptr
                  : std::make_unique<EtcdSource>(
                        loop_, config, log_, rng_.fork(), [this](const sidecar::KeyFact& said) { tell_key(said); },
                        [this](const sidecar::LeaseFact& fact) { on_lease(fact); })),
        configs_(loop_, config.haproxy, log_, rng_.fork(), core_, *this),
        config_writer_(loop_, config, log_),
        reload_reporter_(loop_, settings, gossip_, config_writer_),
        tags_(gossip_, etcd_),
        shares_(loop_, config, log_, tags_,
                [this](std::string_view backend, const SidecarShares::Change& change) {
                  tell_core([&](auto& core, Instant now, auto& out) { core.change_shares(now, backend, out, change); });
                }),
        view_(
            config, core_, etcd_, stop_, configs_, config_writer_, shares_, tags_, gossip_.gate(),
            [this] { tell_core([](auto& core, Instant now, auto& out) { core.count_requests(now, out); }); },
            [this] { tell_core([](auto& core, Instant now, auto& out) { core.recheck(now, out); }); }),
        service_manager_(loop_, log_),
        control_(loop_, config, log_, gossip_, view_,
                 [](const announce::Steering&) { return Error{0, "this is a sidecar"}; }),
        own_tags_(loop_, gossip_, control_.shares(), stop_),
        pool_file_(loop_, log_),
        streams_(loop_, config.haproxy.sockets,
                 "shoal sidecar " + config.node.name + ", process " + std::to_string(::getpid()), *this),
        reload_hints_(
            loop_, config.haproxy.sockets.size(),
            [this](std::size_t proxy) {
              tell_core([=](auto& core, Instant now, auto& out) { core.on_files_touched(now, proxy, out); });
            },
            [this](std::size_t proxy, bool is_watched) {
              tell_core([=](auto& core, Instant now, auto& out) { core.watch_files(now, proxy, is_watched, out); });
            }),
        probes_(
            loop_,
            [this](std::uint64_t id, const Endpoint&, reactor::ProbeResult result) {
              tell_core([&](auto& core, Instant now, auto& out) {
                core.on_connect_result(now, id, connect_result(result), out);
              });
            },
            sidecar::Connects::kOpenMax),
        lifelines_(loop_, lifelines_max(config, log_),
                   [this](reactor::HangUps::Id id, std::uint32_t owner) {
                     log_.debug("a task's connection has ended", {{"node", core_->registry()[owner].node}});
                     drive([&](Instant now) { sidecar_->on_lifeline_end(now, owner, id, *out_); });
                   }),
        timer_(loop_, [this] { drive([this](Instant now) { sidecar_->on_deadline(now, *out_); }); }),
        ready_timer_(
            loop_, [this] { tell_core([](auto& core, Instant now, auto& out) { core.on_cluster_ready(now, out); }); }),
        stop_timer_(loop_, [this] { stop(Stop::Event::kTimeIsUp); }),
        wake_timer_(loop_, [] {}) {}

  int run() {
    for (const std::string& warning : config_.warnings) log_.warn(warning);
    const auto keys = gossip_.load_keys();
    if (!keys.ok()) return bad_settings(keys.error().message);
    const auto etcd = etcd_ == nullptr ? Result<void>() : etcd_->open();
    if (!etcd.ok()) return bad_settings(etcd.error().message);
    if (!config_.haproxy.route_map.empty() && !config_.haproxy.dry_run) {
      routing_ = std::make_unique<Routing>(loop_, config_, log_, gossip_);
      if (const auto routes = routing_->open(); !routes.ok()) return bad_settings(routes.error().message);
    }
    // This may wait for the disk, so it precedes the sockets.
    cookie_secret_ = std::make_unique<CookieSecret>(config_);
    const auto bound = gossip_.bind();
    if (!bound.ok()) return unavailable(bound.error().message);
    const auto control = control_.open();
    if (!control.ok()) return unavailable(control.error().message);
    if (config_.rpc.bind) {
      rpc_ = std::make_unique<RpcServer>(loop_, config_, log_, gossip_, rpc_role());
      const auto rpc = rpc_->open();
      if (!rpc.ok()) return unavailable(rpc.error().message);
    }
    loop_.at_end_of_turn([this] {
      settle();
      reload_reporter_.poll();
    });
    gossip_.find_address([this] { start(); });
    loop_.run();
    reactor::ignore_signals(kSignals);
    return exit_code_;
  }

 private:
  int unavailable(const std::string& why) {
    log_.error(why);
    return kExitUnavailable;
  }
  int bad_settings(const std::string& why) {
    log_.error(why);
    return config::kExitBadSettings;
  }

  [[nodiscard]] sidecar::Options options_of_core() const {
    sidecar::Options options = sidecar_options(config_, gossip_.advertise());
    options.cookie_secret = cookie_secret_->text();
    return options;
  }

  void start() {
    const auto options = talk_options(config_, gossip_.advertise());
    sidecar::Options core_options = options_of_core();
    core_options.has_keys = etcd_ != nullptr;
    sidecar_ = std::make_unique<sidecar::Sidecar>(core_options, options, rng_.fork(), loop_.now());
    core_ = &sidecar_->core();
    out_ = std::make_unique<sidecar::SidecarOutbox>(core_->proxies(), haproxy::SessionOptions{}, options,
                                                    config_.haproxy.dry_run);
    silence_ = std::make_unique<SilenceMonitor>(loop_, log_, *sidecar_, lifelines_, [this] {
      drive([this](Instant now) { sidecar_->on_silent_hosts_changed(now, *out_); });
    });
    hangs_ = std::make_unique<HangProbes>(loop_, *core_, view_.hung_servers());
    if (core_options.publishes_traffic) {
      cloudwatch_ = std::make_unique<CloudWatchPublisher>(loop_, config_.metrics, log_, process_log_.sink(), *sidecar_,
                                                          [this] { read_meters(); });
    }
    started_ = loop_.now();
    if (config_.haproxy.dry_run) log_.warn("dry run: HAProxy is asked, and told nothing (haproxy.dry_run)");
    for (std::size_t i = 0; i < core_->proxies(); ++i) {
      log_.info("sidecar started", {{"node", config_.node.name}, {"socket", socket_text(i)}});
    }
    shares_.start(*core_, control_.shares());
    control_.shares().listen_for_awaits([this](bool awaits) { shares_.set_awaits_rules(awaits); });
    const sidecar::LastPool last = pool_file_.open(config_.haproxy.state_file, config_.gossip.members_max);
    keep_shares_in(pool_file_, last, *core_, control_.shares(), shares_, tags_);
    config_writer_.follow(*core_);
    if (routing_ != nullptr) start_routing();
    view_.handle_requests(control_.api(), loop_);
    fate_.start(config_.haproxy, gossip_.host_address());
    gossip_.set_mark(announce::encoded_mark(fate_.mark()));
    gossip_.start(own_tags_.all());
    tell_core([&](auto& core, Instant now, auto&) { core.restore_tenures(now, last.tenures); });
    for (const sidecar::LastServer& server : last.servers) {
      if (is_proxys_own_listener(config_.proxy, {server.addr, server.word.port})) continue;
      tell_core([&](auto& core, Instant now, auto& out) { core.remember(now, server, out); });
    }
    view_.set_trust(gossip_.trust());
    if (gossip_.trust() != nullptr) follow_token_holders(*gossip_.trust());
    if (etcd_ != nullptr) etcd_->start(*core_, control_, fate_.mark(), routing_.get());
    failures_ = std::make_unique<FailureNotifier>(loop_, gossip_, etcd_.get(), *core_,
                                              [this](std::string_view node, auto news) { tell_notice(node, news); });
    start_gate_ = std::make_unique<StartGateDriver>(
        loop_, config_, StartGateDriver::Sources{*core_, gossip_, etcd_.get(), config_writer_, control_.servers_api()});
    view_.set_start_gate(start_gate_.get());
    pool_file_.follow(*core_);
    view_.set_state_file(&pool_file_);
    reload_reporter_.start(*core_, routing_.get());
    service_manager_.ready();
    timer_.at(sidecar_->next_deadline());
  }

  void follow_token_holders(TrustDriver& trust) {
    sidecar::TokenHolders::Hooks hooks;
    hooks.is_member = [this](std::string_view node) { return gossip_.members().get(node) != nullptr; };
    hooks.is_revoked = [&trust](std::uint64_t token) { return trust.ledger().is_revoked(token); };
    hooks.tell_sidecar = [this](const sidecar::Member& member) {
      drive([&](Instant now) { sidecar_->on_member(now, member, *out_); });
    };
    holders_ = std::make_unique<sidecar::TokenHolders>(core_->registry(), std::move(hooks));
    trust.set_server_tokens([this](std::string_view node) { return holders_->token_of_server(node); });
    trust.set_server_quota(core_->registry().quota());
    if (!config_.trust.is_enforced()) return;
    const auto cut_off = [this](std::size_t proxy, std::uint32_t row) {
      tell_core([=](sidecar::Core& core, Instant, auto&) { core.instance(proxy).cut_off(row); });
    };
    tokens_ = std::make_unique<TokenFollower>(loop_, config_, log_, trust, *core_, routing_.get(), cut_off);
  }

  void free_revoked_ports(const trust::Ledger& ledger) {
    if (std::exchange(revocations_seen_, ledger.revocations()) == ledger.revocations()) return;
    const auto is_revoked = [&ledger](std::uint64_t token) { return ledger.is_revoked(token); };
    tell_core([&](auto& core, Instant now, auto& out) { core.end_tenures(now, is_revoked, out); });
  }

  void start_routing() {
    routing_->start(*core_, config_writer_, [this](std::span<const std::uint32_t> records) {
      tell_core([&](auto& core, Instant now, auto& out) { core.on_routes_changed(now, records, out); });
      // The next sidecar must not restore the server of a task whose protection is about to end.
      for (const std::uint32_t record : records) {
        if (core_->registry()[record].is_withheld) pool_file_.write_soon();
      }
    });
    routing_->set_cookie_secret(cookie_secret_->text());
    routing_->route_service().set_revisions([this](std::string_view backend) {
      const share::VersionedRule* const rule = control_.shares().rules().find(backend);
      return rule == nullptr ? 0 : rule->version;
    });
    tell_core([this](auto& core, Instant, auto&) { core.set_route_judge(routing_->route_service()); });
    view_.set_routing(routing_.get());
    routing_->handle_requests(control_.api());
    control_.report_responder().set_route_owner(*routing_);
  }

  RpcServer::Role rpc_role() {
    return {.tags_changed = [this] { own_tags_.publish(); },
            .stop =
                [this] {
                  if (!config_.haproxy.command.empty()) {
                    return std::string(
                        "this sidecar would be restarted by its supervisor; send SIGTERM to the supervisor instead");
                  }
                  if (!stop_.is_asked()) on_signal(SIGTERM);  // Asked again, it must not be in more of a hurry.
                  return std::string();
                }};
  }

  void on_signal(int signal) {
    if (signal == SIGUSR1 || signal == SIGUSR2) return;  // By default they would end us.
    if (signal == kQuitWithHaproxy) {
      fate_.on_stop_by_parent();
      signal = SIGQUIT;
    }
    if (signal == SIGHUP) {
      return service_manager_.reload([this] {
        const bool has_changed = settings_.reread(log_);
        if (has_changed) settings_changed();
        // Without a keyring file, reload_keys() logs that there is nothing to read.
        const config::Proxy& proxy = config_.proxy;
        const bool has_files = settings_.has_file() || !proxy.auth.empty() || !proxy.error_pages.empty();
        const std::string key_fault = !has_files || !config_.gossip.keyring_file.empty() ? gossip_.reload_keys() : "";
        config_writer_.reread();
        if (routing_ != nullptr) routing_->on_hangup();
        configs_.on_settings_changed();
        reload_reporter_.on_hangup(key_fault);
      });
    }
    service_manager_.stopping();
    const bool fast = signal == SIGQUIT || stop_.is_asked();
    log_.info("stop requested", {{"signal", signal}, {"fast", fast}});
    if (!gossip_.started()) return finish();
    if (cloudwatch_ != nullptr) read_meters();  // HAProxy may be about to exit.
    stop(fast || !any_haproxy() || serve_most() <= Duration{} ? Stop::Event::kAskedAtOnce : Stop::Event::kAsked);
  }

  void settings_changed() {
    gossip_.settings_changed();
    control_.shares().on_settings_changed();
    if (!gossip_.started()) return;
    sidecar_->set_solicit_interval(config_.sidecar.solicit_interval);
    tell_core([this](auto& core, Instant now, auto& out) { core.change(now, options_of_core(), out); });
    shares_.on_settings_changed();
    // By which rules' tags they are known may have changed.
    const serf::Members& members = gossip_.members();
    for (const serf::Slot slot : members.slots())
      tell_member(serf::MemberEventKind::kUpdate, members[slot].name.view(), &members[slot]);
  }

  /// After a stop was asked for.
  [[nodiscard]] Duration serve_most() const {
    return stop_time(config_.task.drain_timeout, config_.task.stop_timeout) - kLeaveMost;
  }

  void stop(Stop::Event event) {
    switch (stop_.happen(event)) {
      case Stop::Act::kNothing: return;
      case Stop::Act::kServeOn:
        fate_.on_serving_on();
        log_.info("serving until HAProxy is gone", {{"at_most_ms", serve_most()}});
        return stop_timer_.at(loop_.now() + serve_most());
      case Stop::Act::kLeave:
        leave_by_ = loop_.now() + kLeaveMost;
        stop_timer_.at(leave_by_);
        fate_.decide(*core_);
        gossip_.set_mark(announce::encoded_mark(fate_.mark()));
        gossip_.set_tags(own_tags_.all());
        return gossip_.leave();
      case Stop::Act::kEnd:
        return cloudwatch_ == nullptr ? leave_etcd() : cloudwatch_->finish([this] { leave_etcd(); });
    }
  }

  void leave_etcd() {
    etcd_ == nullptr ? finish_file() : etcd_->leave([this] { finish_file(); });
  }

  /// Writes the pending changes to haproxy.cfg, and then exits. This write and leaving the gossip cluster share one
  /// deadline, so that the sidecar exits before its supervisor kills it.
  void finish_file() {
    config_writer_.finish(std::min(leave_by_, loop_.now() + kLeaveMost), [this] { finish(); });
  }

  void read_meters() {
    tell_core([](auto& core, Instant now, auto& out) { core.read_meters(now, out); });
  }

  [[nodiscard]] bool any_haproxy() const {
    for (std::size_t i = 0; i < core_->proxies(); ++i) {
      if (core_->proxy_alive(i)) return true;
    }
    return false;
  }

  [[nodiscard]] std::string_view socket_text(std::size_t proxy) const { return config_.haproxy.sockets[proxy].text; }

  void finish() {
    pool_file_.close();
    if (routing_ != nullptr) routing_->close();
    config_writer_.close();
    failures_.reset();
    tokens_.reset();
    if (etcd_ != nullptr) etcd_->close();
    control_.close();
    if (rpc_ != nullptr) rpc_->close();
    gossip_.close();
    gossip_.log_refused();
    log_.info("stopped");
    loop_.stop();
  }

  // ConfigMonitorHandler
  void on_config_read(std::size_t proxy, const LocatedConfig& located) override {
    config_writer_.on_config_read(located);
    // If the new process's files cannot be read, what the last one's said is the best that is known.
    if (!located.is_found()) return;
    const bool is_certain = !located.is_guess && located.edited_file.empty();
    auto configs = sidecar::backend_configs_in(located.parse(), is_certain, config_.haproxy.inherit_default_server);
    tell_core([&](auto& core, Instant, auto&) { core.set_backend_configs(proxy, std::move(configs)); });
  }
  void on_config_awaited(std::size_t proxy, bool is_awaited) override {
    tell_core([&](auto& core, Instant, auto&) { core.set_config_awaited(proxy, is_awaited); });
  }
  void on_connection_released(std::size_t proxy) override {
    tell_core([&](auto& core, Instant now, auto& out) { core.on_connected(now, proxy, haproxy::Stream::kMain, out); });
  }

  // RuntimeStreamsHandler
  void on_runtime_connected(std::size_t proxy, haproxy::Stream stream) override {
    if (stream == haproxy::Stream::kMain) return configs_.on_connected(proxy);
    tell_core([&](auto& core, Instant now, auto& out) { core.on_connected(now, proxy, stream, out); });
  }
  void on_runtime_failed(std::size_t proxy, haproxy::Stream stream, const std::string& why,
                         RuntimeFailure failure) override {
    // First, since the core says it too, in words that know nothing of another sidecar.
    if (stream == haproxy::Stream::kMain) tell_haproxy_away(proxy, why, failure == RuntimeFailure::kTaken);
    if (proxy == 0) config_writer_.on_config_read({});
    // What another sidecar drives is none of ours: that one answers for it.
    const bool nobody_listens = failure != RuntimeFailure::kOther;
    if (nobody_listens && stream == haproxy::Stream::kMain) fate_.on_haproxy_missed();
    tell_core([&](auto& core, Instant now, auto& out) {
      core.on_connect_failed(now, proxy, stream, why, nobody_listens, out);
    });
  }
  void on_runtime_bytes(std::size_t proxy, haproxy::Stream stream, Bytes bytes) override {
    if (stream == haproxy::Stream::kMain) configs_.release(proxy);
    tell_core([&](auto& core, Instant now, auto& out) { core.on_bytes(now, proxy, stream, bytes, out); });
  }
  void on_runtime_closed(std::size_t proxy, haproxy::Stream stream) override {
    if (stream == haproxy::Stream::kMain) configs_.release(proxy);
    tell_core([&](auto& core, Instant now, auto& out) { core.on_closed(now, proxy, stream, out); });
  }

  // GossipHandler
  void on_member(const serf::MemberEvent& event, const serf::Member* member) override {
    const serf::MemberEventKind kind = event.kind;
    const std::string_view name = event.name;
    const std::string_view role = member == nullptr ? "" : wire::tag_value(member->meta(), "role");
    const AddressText addr = member == nullptr ? AddressText() : to_text(member->endpoint());
    if (event.detail.empty()) {
      log_.info(member_words(kind), {{"node", name}, {"addr", addr}, {"role", role}});
    } else {
      const Field detail{kind == serf::MemberEventKind::kUpdate ? "changed" : "said_by", event.detail};
      log_.info(member_words(kind), {{"node", name}, {"addr", addr}, {"role", role}, detail});
    }
    control_.on_member(event, member);
    if (name == gossip_.node().name()) return;
    met_somebody_ = true;
    if (routing_ != nullptr) routing_->on_member(name, member);
    tell_member(kind, name, member);
    view_.on_member_changed(loop_.now(), name);
  }

  void tell_member(serf::MemberEventKind kind, std::string_view name, const serf::Member* member) {
    if (name == gossip_.node().name()) return;
    const std::string_view role = member == nullptr ? "" : wire::tag_value(member->meta(), "role");
    sidecar::Member said;
    said.name = name;
    said.status = gossip::member_status(kind, member);
    if (member != nullptr) {
      said.gossip = member->endpoint();
      said.is_shoal = !wire::tag_value(member->meta(), kShoalTag).empty();
      said.is_task = decode_role(role) == MemberRole::kTask;
      said.token = gossip_.token_of(name);
      said.is_hearsay = said.token == 0 && !core_->options().policy.requires_tokens;
      const auto value_of = [member](std::string_view tag) { return wire::tag_value(member->meta(), tag); };
      said.tags = core_->options().policy.members.marks_of(value_of);
    }
    drive([&](Instant now) { sidecar_->on_member(now, said, *out_); });
    if (member == nullptr) return;
    const announce::Wish wish = announce::wish_of(wire::tag_value(member->meta(), announce::kWishTag));
    const std::uint64_t changes = core_->registry().changes();
    tell_core([&](auto& core, Instant now, auto& out) { core.on_wish(now, name, wish, out); });
    // The next sidecar must not restore a server that an operator has just taken out.
    if (wish != announce::Wish::kNone && core_->registry().changes() != changes) pool_file_.write_soon();
  }

  void on_query(std::uint64_t ref, const serf::QueryEvent& query) override {
    if (control_.on_query(ref, query)) return;
    if (failures_ != nullptr && failures_->on_query(ref, query)) return;
    if (routing_ != nullptr && gossip_.admits(query.ref.reply_to.addr) && routing_->on_query(ref, query)) return;
    if (RoutePeers::answer_without_routes(gossip_, ref, query)) return;
    if (query.name == announce::kLifelineQuery) return keep_lifeline(query);
    sidecar::Query asked;
    asked.ref = ref;
    asked.name = query.name.view();
    asked.source_node = query.source.view();
    asked.source = query.ref.reply_to;
    asked.is_allowed = gossip_.admits(asked.source.addr);
    asked.payload = query.payload.view();
    drive([&](Instant now) { sidecar_->on_query(now, asked, *out_); });
  }

  /// Closed, unless it is a task's own; that tries again later.
  void keep_lifeline(const serf::QueryEvent& query) {
    const std::uint32_t owner = sidecar_->lifeline_owner(query.source.view(), query.ref.reply_to);
    if (owner == sidecar::Registry::kNone) return;
    const reactor::HangUps::Id id = lifelines_.add(gossip_.take_lifeline(query.ref), owner, true);
    if (id == 0) return;
    drive([&](Instant now) { lifelines_.end(sidecar_->on_lifeline(now, owner, id, *out_)); });
  }

  void on_response(std::uint64_t token, std::string_view from, Bytes payload) override {
    if (control_.on_response(token, from, payload)) return;
    if (failures_ != nullptr && failures_->on_response(token, from, payload)) return;
    if (routing_ != nullptr && routing_->on_response(token, from, payload)) return;
    drive([&](Instant now) { sidecar_->on_solicit_answer(now, token, from, payload, *out_); });
  }

  void on_ask_failed(std::uint64_t) override {}  // The sidecar's own deadline asks again.
  void on_left() override { stop(Stop::Event::kLeft); }
  void on_renamed() override {}  // Tasks ask whoever says that it is a sidecar.
  void on_tags_changed() override {
    own_tags_.publish();
    shares_.on_settings_changed();
  }

  void settle() {
    service_manager_.status(view_.take_line());
    if (!gossip_.started()) return;
    if (cookie_secret_->follow(gossip_.node().keyring())) change_cookie_keys();
    if (etcd_ != nullptr) follow_etcd();
    if (tokens_ != nullptr) tokens_->poll();
    if (holders_ != nullptr && !gossip_.trust()->guard().options().reports_only) {
      holders_->poll(gossip_.trust()->ledger().revocations(), core_->has_read_all_tables());
    }
    if (holders_ != nullptr) free_revoked_ports(gossip_.trust()->ledger());
    silence_->poll();
    hangs_->poll();
    view_.count_dropped_logs(loop_.now(), log_);
    if (failures_ != nullptr) failures_->poll(start_gate_->obstacle().empty());
    if (!config_writer_.servers().empty() && !std::exchange(file_told_, true)) {
      tell_core(
          [this](auto& core, Instant now, auto& out) { core.on_file_servers(now, config_writer_.servers(), out); });
    }
    if (routing_ != nullptr) routing_->poll(etcd_ != nullptr && etcd_->routes()->is_awaited());
    if (routing_ != nullptr) routing_->follow_cold_start(etcd_progress());
    config_writer_.poll();
    const auto reload = routing_ != nullptr ? routing_->reload_stage() : sidecar::OwnReload::kNone;
    sidecar_->follow_file(loop_.now(), {config_writer_.file_hash(), config_writer_.servers(), reload});
    configs_.poll();
    if (!stop_.is_asked()) start_gate_->poll();
    if (!stop_.is_asked()) blocker_log_.update(loop_.now(), view_.blockers(), log_);
    const Instant verdict_at = view_.follow_services(loop_.now(), control_.events());
    wake_timer_.at(stop_.is_asked() ? kNever : earlier(verdict_at, blocker_log_.next_deadline()));
    reload_hints_.follow(*core_, [this](std::size_t proxy) { return streams_.sees_process(proxy); });
    if (!ready_armed_ && (gossip_.joined() || met_somebody_)) {
      ready_armed_ = true;
      ready_timer_.at(loop_.now() + kSettleAfterJoin);
    }
    if (cloudwatch_ != nullptr) cloudwatch_->poll();
  }

  void change_cookie_keys() {
    tell_core([this](auto& core, Instant now, auto& out) { core.change(now, options_of_core(), out); });
    if (routing_ != nullptr) routing_->set_cookie_secret(cookie_secret_->text());
  }

  [[nodiscard]] ColdStart::Etcd etcd_progress() const {
    if (etcd_ == nullptr) return ColdStart::Etcd::kAbsent;
    if (etcd_->is_reading()) return ColdStart::Etcd::kReading;
    return etcd_->has_told() ? ColdStart::Etcd::kRead : ColdStart::Etcd::kAbsent;
  }

  void follow_etcd() {
    // Whom gossip knows too is to get gossip's server from the beginning, not first a key's.
    const bool is_alone = !config_.gossip.enabled || (gossip_.joined() && !met_somebody_);
    etcd_->settle(is_alone ? Instant{} : started_ + kGossipFirst);
    if (etcd_->has_told() && !std::exchange(keys_told_, true)) {
      tell_core([](auto& core, Instant now, auto& out) { core.on_keys_read(now, out); });
    }
  }

  void tell_notice(std::string_view node, FailureNotifier::News news) {
    tell_core([&](auto& core, Instant now, auto& out) {
      if (news == FailureNotifier::News::kReadmit) return core.end_ejections(now, node, out);
      core.on_failing_flag(now, node, news == FailureNotifier::News::kFailing, out);
    });
  }

  void tell_key(const sidecar::KeyFact& said) {
    tell_core([&](auto& core, Instant now, auto& out) { core.on_key(now, said, out); });
  }

  void on_lease(const sidecar::LeaseFact& fact) {
    tell_core([&](auto& core, Instant now, auto& out) { core.on_lease(now, fact, out); });
  }

  /// `input(core, now, outbox)`
  template <typename Input>
  void tell_core(Input&& input) {
    drive([&](Instant now) {
      sidecar_->tell_core(*out_, [&](sidecar::Core& core, sidecar::Outbox& out) { input(core, now, out); });
    });
  }

  template <typename Input>
  void drive(Input&& input) {
    input(loop_.now());
    talk_to_haproxy(out_->haproxy);
    talk_to_tasks(out_->tasks);
    out_->clear();
    timer_.at(sidecar_->next_deadline());
  }

  void talk_to_haproxy(sidecar::Outbox& out) {
    for (std::size_t i = 0; i < out.proxies(); ++i) {
      if (out.session(i).wants_close(haproxy::Stream::kMain)) configs_.release(i, false);
      streams_.carry_out(i, out.session(i));
    }
    for (const sidecar::Connect& connect : out.connects) {
      // One that finds no free slot (after a freeze both deadlines can be over) counts as timed out by the core's own.
      static_cast<void>(probes_.start(connect.id, connect.place, loop_.now() + connect.kDeadline, connect.needs_reset));
    }
    for (const sidecar::Event& event : out.events) note(event);
    for (const sidecar::WouldSend& line : out.would_send) {
      log_.info("dry run: would send", {{"socket", config_.haproxy.sockets[line.proxy].text}, {"command", line.text}});
    }
  }

  void talk_to_tasks(const sidecar::TaskOutbox& out) {
    for (const sidecar::TaskEffect& effect : out.effects()) {
      if (const auto* departure = std::get_if<sidecar::TaskDeparts>(&effect)) {
        log_.info("task departs", {{"node", departure->node}, {"reason", "the task requests a drain"}});
      } else if (const auto* answer = std::get_if<sidecar::Answer>(&effect)) {
        gossip_.answer(answer->query_ref, answer->payload);
      } else if (const auto* solicit = std::get_if<sidecar::Solicit>(&effect)) {
        gossip_.ask({solicit->token, solicit->route, solicit->to, solicit->node.view(), announce::kSolicitQuery,
                     solicit->payload});
      } else if (const auto* pull = std::get_if<sidecar::PushPull>(&effect)) {
        gossip_.push_pull(pull->node.view(), pull->with);
      }
    }
  }

  /// Once for each time that it goes away, also when it was never there.
  void tell_haproxy_away(std::size_t proxy, std::string_view reason, bool is_taken,
                         haproxy::Loss loss = haproxy::Loss::kOther) {
    // The parent of `shoal proxy` reports a crash of HAProxy. If HAProxy stays away, the next attempt has another
    // reason.
    if (config_.proxy.is_on && loss == haproxy::Loss::kClosedByHaproxy) return;
    if (std::exchange(away_told_[proxy], true)) return;
    const bool is_ordered = config_.proxy.is_on && loss == haproxy::Loss::kHaproxyStops;
    log_.write(is_ordered ? LogLevel::kInfo : LogLevel::kWarn,
               is_taken ? "waiting for the socket" : "HAProxy is away; tried again for ever",
               {{"socket", socket_text(proxy)}, {"reason", reason}});
  }

  void note(const sidecar::Event& e) {
    using Kind = sidecar::EventKind;
    if (e.kind == Kind::kHaproxyUp || e.kind == Kind::kHaproxyReplaced) away_told_[e.proxy] = false;
    if (e.kind == Kind::kHaproxyUp || e.kind == Kind::kHaproxyReplaced) fate_.on_haproxy_found();
    // A HAProxy that merely does not answer may still be serving.
    const bool is_haproxys_end = e.loss != haproxy::Loss::kOther || stop_.is_asked();
    if (e.kind == Kind::kHaproxyDown && is_haproxys_end) fate_.on_haproxy_missed();
    const bool is_own_reload = routing_ != nullptr && routing_->is_reloading();  // That is no cause for a warning.
    if (e.kind == Kind::kHaproxyReplaced && is_own_reload) return;
    if (e.kind == Kind::kHaproxyDown && !is_own_reload) tell_haproxy_away(e.proxy, e.text.view(), false, e.loss);
    if (e.kind == Kind::kServerEjected && failures_ != nullptr) failures_->on_server_ejected();
    if (e.kind == Kind::kShareLapsed || e.kind == Kind::kCensusTaken) shares_.on_rule_event();
    // The proxy's own configuration already has this remedy.
    if (e.kind == Kind::kHaproxyFault && config_.proxy.is_on && e.is_cured_by_redispatch) return;
    // A proxy reports once that its HAProxy is away, and not again for each task.
    if (e.kind == Kind::kTaskWaits && config_.proxy.is_on && e.is_haproxy_unreachable) return;
    status::log_event(log_, e, socket_text(e.proxy), core_->session(e.proxy).info().version.view());
    if (e.kind == Kind::kHaproxyDown || e.kind == Kind::kOldProcessEnded || e.kind == Kind::kOldProcessGivenUp) {
      if (!any_haproxy()) stop(Stop::Event::kAlone);
    }
  }

  config::SettingsFile& settings_;
  const config::Config& config_;  // Of these; some values change with a SIGHUP.
  ProcessLog process_log_;
  Log& log_;
  Rng rng_;
  reactor::Loop loop_;
  LocalLog local_log_{loop_, config_, log_};
  reactor::Signals signals_;
  GossipDriver gossip_;
  std::unique_ptr<sidecar::Sidecar> sidecar_;  // From `start` on, with the next two.
  std::unique_ptr<sidecar::SidecarOutbox> out_;
  const sidecar::Core* core_ = nullptr;
  std::unique_ptr<Routing> routing_;  // None unless it keeps routes.
  std::unique_ptr<EtcdSource> etcd_;  // None unless etcd.endpoints is set.
  Stop stop_;
  HaproxyFate fate_;
  Instant leave_by_ = kNever;
  ConfigMonitor configs_;
  ConfigWriter config_writer_;
  ReloadReporter reload_reporter_;
  TaskTags tags_;
  SidecarShares shares_;
  SidecarView view_;
  admin::BlockerLog blocker_log_;
  ServiceManager service_manager_;
  GossipControl control_;
  std::unique_ptr<RpcServer> rpc_;  // None unless it is asked for.
  OwnTags own_tags_;
  PoolFile pool_file_;
  RuntimeStreams streams_;
  ReloadHints reload_hints_;
  reactor::ConnectProbes probes_;
  reactor::HangUps lifelines_;
  std::unique_ptr<SilenceMonitor> silence_;    // From `start` on.
  std::unique_ptr<HangProbes> hangs_;          // From `start` on.
  std::unique_ptr<StartGateDriver> start_gate_;  // From `start` on.
  std::unique_ptr<CookieSecret> cookie_secret_;
  std::unique_ptr<FailureNotifier> failures_;  // From `start` until the end of the stop.
  std::optional<std::uint64_t> revocations_seen_;
  std::unique_ptr<sidecar::TokenHolders> holders_;   // From `start` on, if tokens are checked.
  std::unique_ptr<TokenFollower> tokens_;            // From `start` until the end of the stop, if they are enforced.
  std::unique_ptr<CloudWatchPublisher> cloudwatch_;  // From `start` on, if there is a namespace.
  reactor::Timer timer_;
  reactor::Timer ready_timer_;
  reactor::Timer stop_timer_;
  reactor::Timer wake_timer_;  // Only makes a turn of the loop.
  std::array<bool, config::kSocketsMax> away_told_{};
  Instant started_{};
  bool file_told_ = false;
  bool keys_told_ = false;
  bool met_somebody_ = false;
  bool ready_armed_ = false;
  int exit_code_ = kExitOk;
};

}  // namespace

int run_sidecar(config::SettingsFile& settings) {
  reactor::ignore_sigpipe();
  return std::make_unique<SidecarApp>(settings, settings.config())->run();
}

}  // namespace shoal::app
