// One HAProxy process as its runtime socket shows it: pools, servers, and the answers to exactly the lines that shoal
// sends, as the recorded versions give them (haproxy_versions.h); haproxy_model_test.cc plays the recordings and
// compares. No sockets (haproxy_host.h), no chance.
//
// What it does not know it refuses, as HAProxy does, so that no run goes well by luck.
#pragma once

#include <cstdint>
#include <deque>
#include <string>
#include <string_view>
#include <vector>

#include "base/endpoint.h"
#include "base/time.h"
#include "sim/haproxy_versions.h"

namespace shoal::test {

/// Whose command it is.
enum class Hand : std::uint8_t { kShoal, kForeign, kOperator };

struct ModelServer {
  std::string name;
  std::string address;  // As `show servers state` prints it: no brackets.
  std::uint16_t port = 0;
  std::uint32_t id = 0;
  bool has_own_id = false;
  bool is_static = false;
  bool is_backup = false;
  bool is_slot = false;  // Made by a server-template, disabled.
  std::string label;     // A slot's: whose address it has (HaproxyWatcher::label).
  std::uint32_t admin = 1;
  std::uint32_t weight = 1;
  std::uint32_t initial_weight = 1;
  std::uint32_t told_weight = 1;  // Of `show stat`: what was set since the add, not what that line said.
  bool has_check = false;
  bool checks = false;               // `enable health`
  bool check_down = false;           // HAProxy's own check has failed, or somebody said so.
  bool check_passed = false;         // The last one that ran.
  std::uint32_t check_status = 1;    // srv_check_status: none yet; 6 = it has connected, 8 = it has not.
  std::uint32_t unchanged_sec = 9;   // Since a check has changed its state.
  std::uint32_t check_failures = 0;  // How often a check has taken it down.
  bool has_failed_a_check = false;   // Also one that found it down already.
  bool init_down = false;            // `init-state down`: so it is after each maintenance, until a check passes.
  bool has_slowstart = false;        // So it ramps when it is enabled.
  bool has_cookie = false;           // A value of the pool's cookie leads to it.
  std::uint64_t serial = 0;          // Never used twice in one host.
  std::string next_address;          // 3.x takes it a moment after its answer.
  std::uint16_t next_port = 0;
  Instant moves_at = kNever;

  std::uint32_t queued = 0;
  std::uint32_t sessions = 0;
  std::uint32_t uncounted = 0;  // Given to it by a thread that has not counted them yet.
  std::uint32_t idle = 0;       // Connections kept for reuse.
  bool has_idle_pool = false;
  bool was_denied_weight_0 = false;  // As the last command about it.
  bool was_denied = false;           // A command that enables it or takes it out; its state has not been set since.

  Instant maintenance_since = kNever;
  Instant maintenance_before{}, maintenance_left{};  // The one before.
  Instant served_until{};                // The last moment at which it could get a request, by the changes alone.
  Instant unproven_until{};              // When a check last ran on a server that was down or had yet to pass.
  Instant touched_by_operator = kNever;  // When a hand other than shoal's last changed it.

  [[nodiscard]] bool in_maintenance() const { return (admin & 0x67) != 0; }
  [[nodiscard]] std::uint32_t op_state() const { return in_maintenance() || check_down ? 0 : 2; }
  [[nodiscard]] bool is_at(const Endpoint& place) const {
    return port == place.port && address == to_text(place.addr).view();
  }
  /// HAProxy gives it new requests, or would if it were a backup's turn.
  [[nodiscard]] bool serves() const { return admin == 0 && weight > 0 && !check_down; }
  [[nodiscard]] std::uint32_t in_flight() const { return queued + sessions + uncounted; }
  /// A slot that stands for nobody.
  [[nodiscard]] bool is_spare() const { return is_slot && in_maintenance() && (weight == 0 || label.empty()); }
  /// Its own name, or that of the server for which the slot stands.
  [[nodiscard]] const std::string& who() const { return label.empty() ? name : label; }
};

struct ModelPool {
  std::string name;
  std::uint32_t id = 0;
  bool takes_dynamic_servers = true;
  std::deque<ModelServer> servers;  // References stay good while others come.
  std::string algorithm = "roundrobin";
  std::string cookie;              // Its name; empty = none.
  bool is_cookie_dynamic = false;  // `dynamic` in the configuration, or enabled since.
  bool has_cookie_key = false;
  bool uses_all_backups = false;  // `option allbackups`
  /// A backup gets requests only while no other server does, and then only the first in the table.
  [[nodiscard]] bool sends_requests_to(const ModelServer& server) const;
  [[nodiscard]] bool gives_cookies() const { return is_cookie_dynamic && has_cookie_key; }
  /// By its name; else the slot that stands for it, the one that serves first.
  [[nodiscard]] ModelServer* find(std::string_view server);
  /// As HAProxy itself does.
  [[nodiscard]] ModelServer* find_named(std::string_view server);
  [[nodiscard]] bool has_slots() const;
  [[nodiscard]] bool can_take_servers() const { return takes_dynamic_servers || has_slots(); }
};

class HaproxyProcess;

/// Is told of each change that a command makes. `before` and `after`: null where the server is not there.
class HaproxyWatcher {
 public:
  virtual ~HaproxyWatcher() = default;
  virtual void on_change(HaproxyProcess&, Hand, const ModelPool&, const ModelServer* before,
                         const ModelServer* after) = 0;
  /// Whose server it is that has got this address. Empty: nobody's that is known.
  virtual std::string label(const ModelPool&, const ModelServer&) { return {}; }
};

class HaproxyProcess {
 public:
  HaproxyProcess(HaproxyVersion version, std::uint64_t pid, std::uint64_t start_seconds);

  /// The configuration's lines, pools first.
  ModelPool& add_pool(const std::string& name, bool takes_dynamic_servers);
  void add_static_server(std::string_view pool, const std::string& name, std::uint16_t port, std::uint32_t weight);
  /// `server-template PREFIX 1-COUNT 127.0.0.1:1 disabled`, with `check` if so.
  void add_slots(std::string_view pool, std::string_view prefix, std::uint32_t count, bool check);
  /// `load-server-state-from-file`, for slots: all but the address, which is restored only in place of a host name.
  void load_state(const std::deque<ModelPool>& saved);

  /// The answer to one line, without the prompt.
  std::string execute(Instant now, Hand hand, std::string_view line);

  /// All threads have ended what they were doing.
  void count_all();
  /// After a request: whether its connection to the server stays open for the next one.
  [[nodiscard]] bool keeps_connection(const ModelServer& server) const;

  [[nodiscard]] HaproxyVersion version() const { return version_; }
  [[nodiscard]] std::uint64_t pid() const { return pid_; }
  [[nodiscard]] std::deque<ModelPool>& pools() { return pools_; }
  [[nodiscard]] ModelPool* find_pool(std::string_view name);
  [[nodiscard]] ModelServer* find(std::string_view pool, std::string_view server);
  [[nodiscard]] ModelServer* find(std::uint64_t serial);

  bool stopping = false;
  std::uint64_t connections = 0;   // Of clients.
  bool permission_denied = false;  // The socket's level is below admin.
  bool waits_for_threads = true;   // At `show fd`.
  HaproxyWatcher* watcher = nullptr;

 private:
  struct Words;
  bool denies(const Words& words);
  std::string show(Instant now, const Words& words);
  [[nodiscard]] std::string show_info() const;
  [[nodiscard]] std::string show_state(std::string_view only_pool) const;
  [[nodiscard]] std::string show_stat(const Words& words) const;
  [[nodiscard]] std::string show_pools() const;
  [[nodiscard]] std::string stat_head() const;
  std::string set_cookies(const Words& words);
  std::string set_maxconn(const Words& words);
  std::string add(Instant now, Hand hand, const Words& words);
  std::string del(Instant now, Hand hand, ModelPool& pool, ModelServer& server);
  std::string set(Instant now, const ModelPool& pool, ModelServer& server, const Words& words);
  std::string set_address(Instant now, const ModelPool& pool, ModelServer& server, const Words& words);
  void move(const ModelPool& pool, ModelServer& server);
  void set_admin(Instant now, ModelServer& server, std::uint32_t admin);
  /// With as many line feeds as this version ends such a text with.
  [[nodiscard]] std::string text(std::string_view words, bool one_line_feed_on_26) const;

  HaproxyVersion version_;
  const VersionFacts& facts_;
  std::uint64_t pid_;
  std::uint64_t start_seconds_;
  std::deque<ModelPool> pools_;
  std::uint64_t serials_ = 0;
};

}  // namespace shoal::test
