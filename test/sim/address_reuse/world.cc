#include "sim/address_reuse/world.h"

#include <algorithm>
#include <array>
#include <map>
#include <optional>
#include <set>
#include <utility>
#include <vector>

#include "unit/sidecar/harness.h"

namespace shoal::test::address_reuse {
namespace {

using sidecar::ConnectResult;
using sidecar::Harness;
using Lease = sidecar::LeaseFact::Kind;

constexpr Duration kTick = 100ms;
constexpr Duration kFaultsFor = 40s;
constexpr Duration kQuietFor = 25s;
constexpr Duration kTtl = 10s;
constexpr Duration kRenewEvery = 3300ms;  // A lease is renewed after about a third of its TTL.
constexpr Duration kMissingKeyGrace = 8s;
constexpr Duration kStateFileEvery = 5s;
// Every task runs for at least this long. If two tasks wrote their keys for one address within 500 ms, the sidecar
// would assume that both keys belong to the same worker.
constexpr Duration kShortestLife = 1s;
constexpr Duration kOutWithin = 3s;
constexpr Duration kInWithin = 12s;
// This is the number of the host whose address is reused. Tasks on higher-numbered hosts never stop.
constexpr int kReused = 1;
constexpr std::array<const char*, 2> kBackends = {"shoal", "other"};

struct Key {
  int host = 0;
  std::string backend;
  Instant put_at;
  Instant expires;
  bool is_alive = true;  // True if the task that wrote the key is still running.
};
using Keys = std::map<std::string, Key>;

/// Source feeds etcd's keys and leases to the sidecar, as app::EtcdSource does. Each restart of the sidecar gets a new
/// Source.
class Source {
 public:
  Source(Harness& proxy, const std::vector<sidecar::LastServer>& state_file) : proxy_(proxy) {
    proxy_.start_sidecar();
    for (const sidecar::LastServer& server : state_file) {
      proxy_.remember(server);
      facts_.remember(server.node, {server.addr, server.word.port});
    }
    proxy_.cluster_ready();
  }

  /// Passes the current keys to the sidecar. Changes arrive sorted by key name, not in chronological order.
  void read(const Keys& keys) {
    for (const auto& [name, key] : keys) names_.insert(name);
    for (const std::string& name : names_) {
      const auto found = keys.find(name);
      if (found == keys.end()) {
        facts_.doubt(is_watching_ ? Instant{} : proxy_.now + kMissingKeyGrace);
        facts_.remove(proxy_.now, name);
        continue;
      }
      const Key& key = found->second;
      facts_.doubt({});
      facts_.put(proxy_.now, name,
                 {.place = {Harness::host(key.host), 8080},
                  .pool = announce::PoolName(key.backend),
                  .owner = sidecar::owner_of_key(name, key.backend)});
    }
    if (!has_read_) {
      facts_.doubt(proxy_.now + kMissingKeyGrace);
      facts_.settle(proxy_.now);
    }
    for (sidecar::KeyFact fact; facts_.next(fact);) proxy_.key(fact);
    if (!std::exchange(has_read_, true)) proxy_.keys_read();
    is_watching_ = true;
  }
  void lose_watch() {
    if (std::exchange(is_watching_, false)) proxy_.lease(Lease::kWatchLost);
  }
  void set_can_ask(bool can_ask) {
    if (can_ask != registry().endpoints().can_ask_leases()) proxy_.lease(can_ask ? Lease::kCanAsk : Lease::kCannotAsk);
  }
  void on_renewal(std::string_view key) {
    const std::string_view node = facts_.node_of(key);
    if (!node.empty() && registry().endpoints()[registry().find(node)].awaits_renewal())
      proxy_.lease(Lease::kRenewed, node);
  }

 private:
  [[nodiscard]] const sidecar::Registry& registry() const { return proxy_.core->registry(); }

  Harness& proxy_;
  sidecar::KeyFacts facts_{sidecar::KeyFacts::Options{}};
  std::set<std::string> names_;
  bool has_read_ = false;
  bool is_watching_ = false;
};

sidecar::Options sidecar_options(Rng& rng) {
  sidecar::Options options = Harness::default_options();
  options.has_keys = true;
  if (rng.one_in(4)) options.server_options = {};  // Disable HAProxy's health checks.
  options.session.reply_bytes_max = 1 << 14;
  return options;
}

class World {
 public:
  World(std::uint64_t seed, Plant plant) : rng_(seed), plant_(plant), check_fails_after_(1s + rng_.below(5s)) {
    proxy_.time_outs_take_a_second = true;
    for (int host = kReused + static_cast<int>(rng_.below(4U)); host > kReused; --host) start_task(host);
    replace_task();
    start_sidecar();
  }

  std::string run() {
    while (now() < Instant{} + kFaultsFor + kQuietFor) {
      const bool has_faults = now() < Instant{} + kFaultsFor;
      if (has_faults && rng_.one_in(12)) make_fault();
      if (!source_ && now() >= sidecar_starts_at_) start_sidecar();
      pass_leases();
      run_checks();
      if (source_) {
        run_sidecar();
      } else {
        proxy_.now += kTick;
      }
      if (const std::string_view finding = judge(); !finding.empty()) {
        note("found");
        return std::string(finding) + "\n" + history_;
      }
    }
    return {};
  }

 private:
  [[nodiscard]] Instant now() const { return proxy_.now; }
  void note(const std::string& what) { history_ += std::to_string(to_ms(now() - Instant{})) + " ms: " + what + "\n"; }

  // ---- faults

  void make_fault() {
    switch (rng_.below(9U)) {
      case 0: return kill_sidecar();
      case 1: return reload();
      case 2: return change_leader();
      case 3: return rng_.one_in(2) ? cut_off_etcd() : kill_sidecar();
      default: return replace_task();
    }
  }

  Key& start_task(int host) {
    const std::string name = static_cast<char>('a' + rng_.below(26U)) + std::to_string(++started_);
    Key& key = keys_[name] = {host, kBackends[rng_.below(2U)], now(), now() + kTtl};
    proxy_.host_result[host] = ConnectResult::kConnected;
    note(name + " of " + key.backend + " starts at host " + std::to_string(host));
    return key;
  }

  /// Ends the task at the reused address, or starts a new task if the address is free.
  void replace_task() {
    if (living_ != nullptr && now() < living_->put_at + kShortestLife) return;
    known_since_ = kNever;
    if (living_ == nullptr) {
      living_ = &start_task(kReused);
      return;
    }
    std::exchange(living_, nullptr)->is_alive = false;
    empty_since_ = now();
    const bool refuses = rng_.one_in(2);
    proxy_.host_result[kReused] = refuses ? ConnectResult::kRefused : ConnectResult::kTimedOut;
    note(refuses ? "it is killed" : "it vanishes");
  }

  void kill_sidecar() {
    if (!source_) return;
    source_.reset();
    sidecar_starts_at_ = now() + rng_.below(rng_.one_in(2) ? 200ms : 15000ms);
    known_since_ = kNever;
    note("the sidecar is killed");
  }

  void start_sidecar() {
    source_.emplace(proxy_, state_file_);
    etcd_answers_at_ = now() + rng_.below(1s);
    leases_answer_at_ = etcd_answers_at_ + rng_.below(kTick);
    state_file_due_ = now() + kStateFileEvery;
    note("a sidecar starts, and has etcd after " + std::to_string(to_ms(etcd_answers_at_ - now())) + " ms");
  }

  void reload() {
    proxy_.haproxy().reload();
    disturbed_at_ = now();
    note("HAProxy is reloaded");
  }

  /// Simulates a leader election in etcd, which extends all leases, even those of dead tasks. Only one election is
  /// allowed per run. Several could keep a dead task's key for 30 s, after which the sidecar assumes that the task must
  /// be alive.
  void change_leader() {
    if (std::exchange(has_changed_leader_, true)) return;
    for (auto& [name, key] : keys_) key.expires = now() + kTtl + 1s;
    leases_answer_at_ = now() + rng_.below(3s);
    note("etcd has a new leader");
  }

  void cut_off_etcd() {
    etcd_answers_at_ = now() + rng_.below(12s);
    note("the sidecar loses etcd for " + std::to_string(to_ms(etcd_answers_at_ - now())) + " ms");
  }

  // ---- one tick

  void pass_leases() {
    for (auto& [name, key] : keys_) {
      if (now() == key.put_at || (now() - key.put_at) % kRenewEvery != Duration{}) continue;
      if (key.is_alive) key.expires = now() + kTtl;
      const bool is_seen = key.is_alive ? plant_ != Plant::kNoLeaseRenews : plant_ == Plant::kDeadLeasesRenew;
      if (source_ && is_seen) source_->on_renewal(name);
    }
    std::erase_if(keys_, [this](const auto& entry) {
      if (now() >= entry.second.expires) note("the lease of " + entry.first + " ends");
      return now() >= entry.second.expires;
    });
  }

  /// Simulates HAProxy's health checks.
  void run_checks() {
    constexpr int kConnected = 6, kTimedOut = 7;
    for (const char* const backend : kBackends) {
      for (FakeHaproxy::Server& server : proxy_.haproxy().backend(backend).servers) {
        if ((now() - Instant{}) % 1s == Duration{}) ++server.unchanged_sec;
        // A server that leaves maintenance counts as up.
        if (server.admin != 0) server.check_down = false;
        if (server.admin != 0 || !server.has_check || server.is_check_stopped) continue;
        const bool is_down = is_reused(server) && living_ == nullptr;
        if (is_down && now() < empty_since_ + check_fails_after_) continue;
        server.check_status = is_down ? kTimedOut : kConnected;
        if (std::exchange(server.check_down, is_down) != is_down) server.unchanged_sec = 0;
      }
    }
  }

  void run_sidecar() {
    now() >= etcd_answers_at_ ? source_->read(keys_) : source_->lose_watch();
    source_->set_can_ask(is_informed());
    if (is_informed()) known_since_ = earlier(known_since_, now());
    proxy_.run(kTick);
    if (now() < state_file_due_) return;
    state_file_due_ = now() + kStateFileEvery;
    state_file_.clear();
    proxy_.core->each_wanted([this](const sidecar::LastServer& server) { state_file_.push_back(server); });
  }

  // ---- checkers

  [[nodiscard]] bool is_informed() const { return source_ && now() >= std::max(etcd_answers_at_, leases_answer_at_); }
  [[nodiscard]] static bool is_reused(const FakeHaproxy::Server& server) {
    return server.addr == to_text(Harness::host(kReused)).view();
  }

  [[nodiscard]] std::string_view judge() {
    const auto is_dead = [](const auto& entry) { return !entry.second.is_alive; };
    if (living_ == nullptr || !is_informed() || std::ranges::any_of(keys_, is_dead)) disturbed_at_ = now();
    if (living_ == nullptr) return {};
    bool is_served = false;
    for (const char* const backend : kBackends) {
      for (const FakeHaproxy::Server& server : proxy_.haproxy().backend(backend).servers) {
        if (!is_reused(server) || !FakeHaproxy::serves(server)) continue;
        if (living_->backend == backend) {
          is_served = true;
        } else if (now() - kOutWithin > known_since_) {
          note(server.name + " serves");
          return kWrongService;
        }
      }
    }
    return is_served || now() < disturbed_at_ + kInWithin ? std::string_view() : kNotServed;
  }

  Rng rng_;
  Plant plant_;
  Duration check_fails_after_;
  std::string history_;

  Keys keys_;
  int started_ = 0;
  Key* living_ = nullptr;  // Points to the key of the running task at the reused address, if any.
  Instant empty_since_;
  bool has_changed_leader_ = false;

  Harness proxy_{sidecar_options(rng_)};
  std::optional<Source> source_;  // This is empty while no sidecar is running.
  std::vector<sidecar::LastServer> state_file_;
  Instant state_file_due_;
  Instant sidecar_starts_at_;
  Instant etcd_answers_at_;
  Instant leases_answer_at_;

  // The current sidecar first read the key `living_` at this time. Reads while etcd has no leader do not count.
  Instant known_since_ = kNever;
  Instant disturbed_at_;
};

}  // namespace

std::string run(std::uint64_t seed, Plant plant) { return World(seed, plant).run(); }

}  // namespace shoal::test::address_reuse
