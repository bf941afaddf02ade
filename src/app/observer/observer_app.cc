#include "app/observer/observer_app.h"

#include <algorithm>
#include <memory>
#include <string>
#include <utility>
#include <vector>

#include "app/control/gossip_control.h"
#include "app/etcd/etcd_link.h"
#include "app/etcd/etcd_rule_store.h"
#include "app/gossip/gossip_driver.h"
#include "app/observer/call_client.h"
#include "base/safe_text.h"
#include "config/values.h"
#include "reactor/process/helper_process.h"
#include "reactor/system.h"

namespace shoal::app {
namespace {

// The command fails if no host in gossip.join responds within this time. It allows for two lost SYNs, without keeping
// the user waiting for long.
constexpr Duration kSeedsWait = 5s;
// This shorter timeout applies once every host in gossip.join, or the only etcd endpoint, has had a failed attempt. The
// command does not fail at once, because a host name may have further addresses that are still being tried.
constexpr Duration kSeedsWaitIfRefused = 1500ms;
constexpr Duration kEtcdWait = 8s;  // This is long enough to try four endpoints, with a connect timeout of 2 s each.
// Pings are repeated every kLookEvery for this long. That makes 12 rounds, so a few lost packets or dead members are
// not mistaken for a firewall that blocks UDP.
constexpr Duration kPingWait = 3s;
constexpr Duration kLookEvery = 250ms;
/// After the command has ended, this process stays to finish sending gossip messages. This limit keeps an unreachable
/// member from delaying the exit for long.
constexpr Duration kFlushTimeout = 2s;
constexpr std::size_t kPingsAtOnce = 8;

/// Stubs out RoleView. This process only queries the cluster for a CLI command, so it has no servers or health to
/// report.
class NoRole final : public RoleView {
 public:
  void observe(Instant) override {}
  void refresh(Instant, Instant) override {}
  [[nodiscard]] bool is_fresh(Instant) const override { return true; }
  [[nodiscard]] bool health_is_open() const override { return false; }
  [[nodiscard]] admin::Health health(Instant) const override { return {}; }
  [[nodiscard]] admin::Health ready(Instant, Instant) const override { return {}; }
  void fill(Instant, Instant, admin::Status&) const override {}
  void refresh_servers(Instant, Instant) override {}
  [[nodiscard]] bool has_fresh_servers(Instant) const override { return true; }
  [[nodiscard]] std::vector<admin::Server> servers(Instant) const override { return {}; }
  void find_trouble(Instant, Instant, std::vector<admin::Finding>&) const override {}
  void measure(Instant, admin::Exposition&) const override {}
};

class ObserverApp final : private GossipHandler, private GossipListener {
 public:
  ObserverApp(const config::Config& config, bool asks_members)
      : config_(config),
        asks_members_(asks_members),
        sink_(2),
        log_(config.log.level, LogFormat::kText, &write_log, this, &reactor::wall_clock_ms),
        parent_(loop_, [this] { end(); }),
        gossip_(loop_, config, log_, *this),
        control_(loop_, config, log_, gossip_, view_,
                 [](const announce::Steering&) {
                   return Error{0, "this is not a task"};
                 }),
        timer_(loop_, [this] { on_timer(); }) {
    gossip_.observe();
    gossip_.set_listener(this);
    control_.api().handle("/v1/reports", [this](const admin::ApiRequest& request, admin::ApiReply reply) {
      const auto done = [reply](const admin::ClusterReport& report) { reply.json(to_json(report)); };
      if (control_.report_survey().is_busy())
        return done({{}, "the last question to the sidecars is still open; try again"});
      control_.report_survey().begin(request.body_as<admin::ReportsRequest>().question, store_.get(), done);
    });
    loop_.at_end_of_turn([this] { advance(); });
  }

  void run(reactor::OwnedFd link) {
    if (!parent_.open(std::move(link)).ok()) return;
    Result<void> good = gossip_.load_keys();
    if (good.ok()) good = gossip_.bind();
    if (good.ok()) good = control_.open();
    if (gossip_.trust() != nullptr) calls_ = std::make_unique<CallClient>(loop_, gossip_, control_.api());
    if (good.ok() && !config_.etcd.endpoints.empty()) good = open_etcd();
    if (!good.ok()) return parent_.send(good.error().message);
    enter(Phase::kReadingMembers);
    gossip_.find_address([this] { gossip_.start({}); });
    loop_.run();
    if (etcd_ != nullptr) etcd_->close();
    if (gossip_.key_keeper() != nullptr) gossip_.key_keeper()->close();
  }

 private:
  enum class Phase : std::uint8_t { kReadingMembers, kPinging, kAwaitingProxy, kReported, kEnding };

  /// Discards log lines unless the level is debug, because stderr is shared with the CLI command.
  static void write_log(void* context, std::string_view line) {
    auto* const self = static_cast<ObserverApp*>(context);
    if (self->config_.log.level == LogLevel::kDebug) self->sink_.write(line);
  }

  Result<void> open_etcd() {
    etcd_ = std::make_unique<EtcdLink>(loop_, config_, log_, Rng(reactor::entropy_u64()));
    if (Result<void> opened = etcd_->open(EtcdRuleStore::kCallsMax); !opened.ok()) return opened;
    store_ = std::make_unique<EtcdRuleStore>(loop_, config_, *etcd_, control_.shares());
    etcd_->start();
    return {};
  }

  void enter(Phase phase) {
    phase_ = phase;
    since_ = loop_.now();
    timer_.at(phase == Phase::kReported ? kNever : since_ + (phase == Phase::kEnding ? kFlushTimeout : kLookEvery));
  }

  void report(std::string_view text) {
    parent_.send(text);
    enter(Phase::kReported);
  }

  void end() { enter(Phase::kEnding); }

  void advance() {
    if (phase_ == Phase::kEnding && !(gossip_.started() && gossip_.node().swim().is_sending())) return loop_.stop();
    if (phase_ == Phase::kReadingMembers && gossip_.key_keeper() != nullptr) {
      const std::string& refusal = gossip_.key_keeper()->follower().refusal();
      if (!refusal.empty()) return report(std::string(kObserverRefused) + refusal);
    }
    if (phase_ == Phase::kReadingMembers && gossip_.joined() && calls_ != nullptr) enter(Phase::kAwaitingProxy);
    if (phase_ == Phase::kAwaitingProxy && gossip_.trust()->guard().has_live_proxy()) {
      const std::string& refusal = gossip_.trust()->guard().own_refusal();
      return report(refusal.empty() ? std::string(kObserverReady) : std::string(kObserverRefused) + refusal);
    }
    if (phase_ != Phase::kReadingMembers || !gossip_.joined()) return;
    // Wait for etcd only if gossip is off. Otherwise an etcd outage merely adds a note to the command's output.
    if (!gossip_.is_on() && !etcd_->is_up()) return;
    if (!asks_members_ || !gossip_.is_on()) return report(kObserverReady);
    enter(Phase::kPinging);
    ping();
  }

  void on_timer() {
    if (phase_ == Phase::kEnding) return loop_.stop();
    timer_.at(loop_.now() + kLookEvery);
    const Duration waited = loop_.now() - since_;
    if (phase_ == Phase::kPinging) return waited < kPingWait ? ping() : report(no_answer_text());
    if (phase_ == Phase::kAwaitingProxy) return give_up_proxies(waited);
    if (!gossip_.is_on()) return give_up_etcd(waited);
    std::vector<admin::Finding> troubles;
    gossip_.find_trouble(troubles);
    std::erase_if(troubles, [](const admin::Finding& finding) { return finding.about != "gossip.join"; });
    const bool all_refuse = troubles.size() >= config_.gossip.join.size();
    if (waited >= (all_refuse ? kSeedsWaitIfRefused : kSeedsWait)) report(no_seed_text(troubles));
  }

  void give_up_proxies(Duration waited) {
    const std::string why = gossip_.trust()->report().why_without_proxy();
    // Another proxy may yet accept the token, and one that has just started defers it for up to 2 s.
    if (waited < (why.empty() || gossip_.trust()->guard().dialer().is_busy() ? kSeedsWait : kLookEvery)) return;
    report(why.empty()
               ? "no proxy responds to the token; this machine needs outgoing UDP to the proxies' gossip ports, "
                 "and they need --require-token or --trust-report-only"
               : why);
  }

  void give_up_etcd(Duration waited) {
    const std::string_view trouble = etcd_->trouble();
    const bool has_tried_all = config_.etcd.endpoints.size() == 1 && !trouble.empty();
    if (waited < (has_tried_all ? kSeedsWaitIfRefused : kEtcdWait)) return;
    report("no connection to etcd: " + (trouble.empty() ? "no answer" : plain_text(trouble)));
  }

  /// Tests UDP connectivity with serf's built-in ping query, which takes the same network path as later queries. Each
  /// call pings the next few members, starting with the sidecars.
  void ping() {
    const serf::Members& members = gossip_.node().members();
    std::vector<std::string_view> alive;
    for (const bool sidecars : {true, false}) {
      for (const Slot slot : members.slots()) {
        const serf::Member& member = members[slot];
        if (member.status != serf::Status::kAlive || member.name == gossip_.name()) continue;
        if (is_sidecar(member) == sidecars) alive.push_back(member.name.view());
      }
    }
    for (std::size_t i = 0; i < std::min(alive.size(), kPingsAtOnce); ++i) {
      const std::string_view& node = alive[pinged_++ % alive.size()];
      if (example_.empty()) example_ = to_text(members.get(node)->endpoint()).view();
      static_cast<void>(gossip_.query({.name = "_serf_ping", .timeout = kPingWait, .nodes = {&node, 1}, .ack = true}));
    }
  }

  [[nodiscard]] static bool is_sidecar(const serf::Member& member) { return member.role() == MemberRole::kSidecar; }

  [[nodiscard]] std::string no_seed_text(const std::vector<admin::Finding>& troubles) const {
    std::string text;
    bool is_about_key = false;
    for (const admin::Finding& trouble : troubles) {
      text += plain_text(trouble.seen) + "; " + trouble.fix + "\n";
      is_about_key = is_about_key || trouble.names_gossip_key;
    }
    if (is_about_key) return text + "a command takes the key from SHOAL_GOSSIP_KEY or gossip.keyring_file";
    if (troubles.size() >= config_.gossip.join.size()) return text + "no seed can be reached";
    std::string seeds;
    for (const config::Seed& seed : config_.gossip.join) seeds += (seeds.empty() ? "" : ", ") + seed.text;
    return text + "no answer in " + config::duration_text(kSeedsWait) + " from " + seeds +
           "; this machine needs outgoing TCP and UDP to the members' gossip ports";
  }

  [[nodiscard]] std::string no_answer_text() const {
    return "the seed answers over TCP, but no member over UDP (such as " + example_ +
           "); this machine needs outgoing UDP to the members' gossip ports, and an address in their gossip.allow";
  }

  void on_member(const serf::MemberEvent& event, const serf::Member* member) override {
    control_.on_member(event, member);
  }
  void on_response(std::uint64_t token, std::string_view from, Bytes payload) override {
    if (calls_ == nullptr || !calls_->on_response(token, from, payload)) {
      static_cast<void>(control_.on_response(token, from, payload));
    }
  }
  void on_ask_failed(std::uint64_t) override {}  // The query is retried when it times out.
  void on_left() override {}
  void on_renamed() override {}
  void on_query(std::uint64_t, const serf::QueryEvent&) override {}
  void on_member(serf::MemberEventKind, std::string_view, const serf::Member*) override {}
  void on_user_event(serf::LamportTime, std::string_view, Bytes, bool) override {}
  void on_join(const serf::JoinEvent&) override {}
  bool on_response(const serf::ResponseEvent& response) override {
    if (response.ack && phase_ == Phase::kPinging) report(kObserverReady);
    return false;
  }

  const config::Config& config_;
  const bool asks_members_;
  reactor::LogSink sink_;
  Log log_;
  reactor::Loop loop_;
  reactor::ParentLink parent_;
  GossipDriver gossip_;
  NoRole view_;
  GossipControl control_;
  std::unique_ptr<CallClient> calls_;  // This is null unless the command has a token or the secret.
  std::unique_ptr<EtcdLink> etcd_;     // This is null unless etcd is configured.
  std::unique_ptr<EtcdRuleStore> store_;
  reactor::Timer timer_;
  Phase phase_ = Phase::kReadingMembers;
  Instant since_{};
  std::size_t pinged_ = 0;
  std::string example_;  // Holds the first pinged address, for use in an error message.
};

}  // namespace

void run_observer(const config::Config& config, bool asks_members, reactor::OwnedFd link) {
  ObserverApp(config, asks_members).run(std::move(link));
}

}  // namespace shoal::app
