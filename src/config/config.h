// What the operator says, typed and checked. Made once at start by load() (config/load.h); nothing changes it later.
// Cores never see it: app/ maps each part to the core's own Options.
//
// There are no defaults in this file: every one stands in the settings table (config/settings_table.cc) and only there.
// Where a value is optional here, "not set" has a meaning of its own, which the comment gives.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <vector>

#include "base/endpoint.h"
#include "base/http_status.h"
#include "base/log.h"
#include "base/time.h"
#include "route/route.h"

namespace shoal::config {

inline constexpr std::uint16_t kGossipPort = 7946;
inline constexpr std::uint16_t kRpcPort = 7373;
inline constexpr std::uint16_t kHttpPort = 7980;
inline constexpr std::uint16_t kEtcdPort = 2379;
inline constexpr std::size_t kSocketsMax = 8;
inline constexpr std::size_t kRuleTagsMax = 256;  // Different tags in all rules for members.
inline constexpr std::size_t kTaskServicesMax = 8;
inline constexpr std::size_t kTaskBackendsMax = 16;  // Of all services of a task together.

/// kProxy is only what people write: in a Config that is kSidecar, with Proxy::is_on.
enum class Role : std::uint8_t { kSidecar, kTask, kProxy };
enum class Profile : std::uint8_t { kLan, kWan, kLocal };
enum class LogFormatChoice : std::uint8_t { kAuto, kText, kJson };  // kAuto: text on a terminal, else JSON.

struct Tag {
  std::string name;
  std::string value;
};

struct Node {
  std::string name;       // Never empty, at most 255 bytes, no control bytes.
  std::vector<Tag> tags;  // Without those that are shoal's own. Each name once.
  bool ecs_tags = false;  // `zone` and `version` are asked of ECS.
  bool local = false;     // The whole cluster is on this machine (config/local.h).
};

/// Where an existing member may be found. Names are resolved anew at each attempt, so they stay text here.
struct Seed {
  enum class Kind : std::uint8_t {
    kAddress,  // `address` holds it.
    kHost,     // A host name; `host` and `port`.
    kSrv,      // A DNS SRV name in `host`; the records give the ports.
  };
  Kind kind = Kind::kAddress;
  Endpoint address;
  std::string host;
  std::uint16_t port = 0;
  std::string text;  // As the operator wrote it, for logs.
};

struct Bind {
  IpAddress addr;
  /// Not set (a task only): the first free port of 7947 to 7999, else any.
  std::optional<std::uint16_t> port;
};

/// Which of our addresses the others are told.
struct Advertise {
  enum class Kind : std::uint8_t {
    kAuto,       // The local address of the route to a seed.
    kAddress,    // `addr`, and `port` where it differs from the bound one.
    kNetwork,    // The first local address inside `network`.
    kInterface,  // The first address of the interface named `interface_name`.
  };
  Kind kind = Kind::kAuto;
  IpAddress addr;
  std::optional<std::uint16_t> port;
  Cidr network;
  std::string interface_name;
};

/// Single timings in place of the profile's. Not set: the profile's value.
struct Timing {
  std::optional<Duration> probe_interval;
  std::optional<Duration> probe_timeout;
  std::optional<Duration> gossip_interval;
  std::optional<Duration> push_pull_interval;
  std::optional<Duration> tcp_timeout;
  std::optional<Duration> dead_gossip_time;
  std::optional<std::uint32_t> suspicion_mult;
  std::optional<std::uint32_t> suspicion_max_mult;
  std::optional<std::uint32_t> gossip_nodes;
  std::optional<std::uint32_t> retransmit_mult;
  std::optional<std::uint32_t> indirect_checks;
  std::optional<std::uint32_t> awareness_max;
};

struct Gossip {
  bool enabled = true;  // false: this process has no port for it and knows nobody.
  Bind bind;
  std::uint16_t udp_port = 0;  // 0: that of `bind`.
  Advertise advertise;
  std::vector<Seed> join;  // May be empty: wait to be joined.
  Profile profile = Profile::kLan;
  Timing timing;
  std::uint32_t members_max = 0;
  Duration reap_after{};
  std::vector<Cidr> allow;  // Empty: gossip/admission.h decides.
  bool public_needs_key = true;
  /// True if `bind` is on loopback only because there is no key and no setting names a network (config/local.h).
  bool is_loopback_by_default = false;
  /// The AES key, decoded: 16, 24 or 32 bytes. Empty: none. Never together with keyring_file.
  std::vector<std::uint8_t> key;
  std::string keyring_file;  // serf's JSON keyring; rewritten when keys change. Empty: none.
  std::string label;         // memberlist's label, at most 255 bytes, no control bytes. Empty: packets carry none.
  std::string snapshot_dir;  // Where `<role>.snapshot` is kept. Empty: none is written and none is read.

  [[nodiscard]] bool has_key() const { return !key.empty() || !keyring_file.empty(); }
};

/// Where a running shoal listens for `shoal members` and the like.
struct Control {
  enum class Kind : std::uint8_t {
    kAuto,    // The default places, see app/control/control_socket.h.
    kSocket,  // `socket`, and only there.
    kOff,
  };
  Kind kind = Kind::kAuto;
  std::string socket;  // A path, or an abstract name with its '@' in front.
};

/// Metrics, health, status and a page over HTTP, for reading.
struct Http {
  std::optional<Endpoint> bind;  // Off without.
};

/// Metrics that a sidecar writes to stderr in CloudWatch's embedded metric format.
struct Metrics {
  std::string cloudwatch_namespace;  // Empty: none are written.
  Duration cloudwatch_interval{};    // Whole seconds that divide a minute.
};

/// Serf's agent RPC.
struct Rpc {
  std::optional<Endpoint> bind;  // Not set: there is none.
  std::string auth_key;          // What clients have to know; empty: nothing, which only loopback may have.
};

/// One member of an etcd cluster. A name is resolved anew for each connection.
struct EtcdEndpoint {
  std::string host;  // A name or a literal address, without brackets.
  std::uint16_t port = 0;
  bool tls = false;
  std::string text;  // As the operator wrote it, for logs.
};

/// What a task writes under its key.
enum class EtcdValue : std::uint8_t { kAddress, kJson };

struct Etcd {
  std::vector<EtcdEndpoint> endpoints;  // Empty: etcd is not used.
  std::string prefix;                   // Never empty.
  Duration ttl{};
  EtcdValue value = EtcdValue::kAddress;
  std::string user;  // Empty: none, and no password_file.
  std::string password_file;
  std::string ca_file;    // Empty: the system's.
  std::string cert_file;  // Both, or neither.
  std::string key_file;
};

/// Who may join one backend: whoever has one of these addresses, or one of these tags.
struct PoolMembers {
  std::vector<Cidr> ranges;
  std::vector<Tag> tags;
  std::string text;  // All of them as they were written, with a comma between two.
};

inline constexpr std::string_view kBackendShareKey = "haproxy.backend.NAME.share";
/// One backend's rule, while no command has set one.
struct BackendShare {
  std::string backend;
  std::string rule;  // share::parse_rule takes it.
};

enum class Verify : std::uint8_t {
  kConnect,  // The sidecar connects to the announced address once before the server is enabled.
  kCheck,    // HAProxy's own check passes before the server gets a request.
  kNone,
};

/// How a server comes to stand in HAProxy.
enum class Method : std::uint8_t {
  kAuto,     // As kDynamic; by slots where a pool takes no servers at run time and has some.
  kDynamic,  // `add server`, `del server`.
  kSlots,    // The slots of the pool's `server-template` are filled.
};

inline constexpr std::string_view kBackendMethodKey = "haproxy.backend.NAME.method";

/// BackendSettings holds one [haproxy.backend.NAME] table. Where a field is not set, the general setting applies.
/// The keys `share` and `lines` have no field here, because they add to Haproxy::backend_shares and Proxy::lines.
struct BackendSettings {
  std::optional<std::string> server_options;
  std::optional<PoolMembers> members;  // Without this list, any member may join.
  std::optional<Method> method;
  std::optional<bool> eject;
};

/// What brings the servers into HAProxy.
enum class Mode : std::uint8_t {
  kRuntime,  // The runtime socket.
  kReload,   // `config_file`, and a reload.
  kRender,   // `config_file`; somebody else reloads.
};

/// One HAProxy's runtime socket.
struct RuntimeSocket {
  enum class Kind : std::uint8_t {
    kPath,
    kAbstract,  // HAProxy's abns@: the name is filled up with NULs.
    kTcp,
  };
  Kind kind = Kind::kPath;
  bool is_master = false;  // The master's CLI: each command goes to the current worker.
  std::string text;        // As it was written, for people.
  std::string name;        // The path, or the abstract name with an '@' in front.
  Endpoint place;          // kTcp
};

struct Haproxy {
  std::vector<RuntimeSocket> sockets;  // 1 to 8, all different.
  std::string backend;                 // The pool for an announce that names none.
  bool is_backend_given = false;       // Somebody has set it.
  std::vector<std::string> backends;   // Pools that may be used; empty: all that HAProxy has.
  std::vector<std::string> adopt;      // Names, with `*`, of servers that may be taken over.
  std::string server_options;          // Checked words, one space between them; may be empty.
  std::map<std::string, BackendSettings, std::less<>> by_backend;
  Mode mode = Mode::kRuntime;
  std::string template_file;  // Both, or neither; both where the mode is not kRuntime.
  std::string config_file;
  std::vector<std::string> config_paths;  // HAProxy's files and directories; empty: shoal finds them.
  bool inherit_default_server = false;
  std::vector<std::string> reload_command;  // argv; empty: shoal tells HAProxy's master.
  Method method = Method::kAuto;
  Verify verify = Verify::kConnect;
  std::string server_prefix;
  Duration reconcile_interval{};
  Duration grace{};
  std::string state_file;            // Empty: none.
  std::vector<std::string> command;  // HAProxy's argv, where shoal starts and supervises it. Empty: somebody else does.
                                     // The first socket, a path, is then that HAProxy's.
  std::uint32_t removal_floor = 50;  // Percent, 0 to 100.
  bool eject = false;
  Duration eject_slow{};                     // 0 = off.
  std::vector<BackendShare> backend_shares;  // Each backend has one rule; those of haproxy.shares come first.
  bool accept_shares = true;                 // From commands.
  std::string prefer;                        // A tag's name, which node.tags has; empty: no zones.
  bool dry_run = false;
  std::string route_map;  // Empty: routes are ignored.
};

/// Returns what the backend's own table sets that field to, or null.
template <typename Value>
[[nodiscard]] const Value* own_setting(const Haproxy& haproxy, std::string_view backend,
                                       std::optional<Value> BackendSettings::*field) {
  const auto found = haproxy.by_backend.find(backend);
  if (found == haproxy.by_backend.end()) return nullptr;
  const std::optional<Value>& value = found->second.*field;
  return value ? &*value : nullptr;
}

[[nodiscard]] inline Method method_of(const Haproxy& haproxy, std::string_view backend) {
  const Method* const own = own_setting(haproxy, backend, &BackendSettings::method);
  return own != nullptr ? *own : haproxy.method;
}

enum class Ca : std::uint8_t { kOff, kLocal };

struct AuthUser {
  std::string name;
  std::string hash;  // The password's hash is in the format of crypt(3).
  friend bool operator==(const AuthUser&, const AuthUser&) = default;
};

/// An AuthServer decides by its answer to a request's headers whether the request may pass.
struct AuthServer {
  std::string backend;  // If the server is itself a task, this is its backend, and `host` is empty.
  std::string host;
  std::uint16_t port = 0;
  bool uses_tls = false;
  // These three are no settings: app/proxy/haproxy/proxy_inputs finds them out.
  bool needs_dns = false;
  std::optional<IpAddress> listed_v4;  // This is the first IPv4 address that /etc/hosts has for `host`.
  std::optional<IpAddress> listed_v6;  // This is the first IPv6 address there.
  std::string ca_file;               // If this is empty, the system's authorities are trusted.
  std::string target;                // This is the path and query of the request to the server.
  std::vector<std::string> headers;  // These headers of the server's answer are copied into the client's request.
  std::string sign_in;               // If this is set, a 401 becomes a redirect to it, followed by the client's URL.
  friend bool operator==(const AuthServer&, const AuthServer&) = default;
};

/// An AuthScheme is one name of proxy.auth. It has either a server, or users for basic authentication.
struct AuthScheme {
  std::optional<AuthServer> server;
  std::vector<AuthUser> users;
  std::string users_file;  // app/proxy/haproxy/proxy_inputs reads this file's users into `users`.
  friend bool operator==(const AuthScheme&, const AuthScheme&) = default;
};
using AuthSchemes = std::map<std::string, AuthScheme, std::less<>>;

/// Below this, the proxy's processes at rest and a reload would leave no room for requests.
inline constexpr std::uint64_t kMemoryLimitMin = std::uint64_t{256} << 20;

struct Proxy {
  bool is_on = false;  // The role is proxy. `domains` and `routes` are for a sidecar with haproxy.route_map too.
  // Not set: off. Without an address: all of the host's.
  std::optional<Endpoint> http;
  std::optional<Endpoint> https;
  std::string dir;
  std::vector<std::string> domains;  // Empty: any.
  route::Routes routes;
  std::string certificates;  // A directory; empty: none.
  Ca ca = Ca::kOff;
  std::string default_certificate;  // This is one of the certificate's names, or empty.
  std::string roots_file;
  std::vector<Cidr> trusted;
  bool expects_proxy_protocol = false;
  AuthSchemes auth;
  std::string error_pages;  // This is a directory, or empty.
  bool access_log = true;
  std::optional<std::uint64_t> memory_limit;  // This is in bytes. Zero is "off", and no value is "auto".
  /// By the rest of the key behind "proxy.lines.", or "backend.NAME" for one backend.
  std::map<std::string, std::string, std::less<>> lines;
  // No settings: app/proxy/proxy_setup finds them out.
  bool has_ipv6 = false;
  bool has_lua = true;
  bool has_tls = true;
};

struct Acme {
  std::string email;  // Empty: no certificate is ordered.
  bool accept_terms = false;
  std::string server;
  std::string ca_file;  // Empty: the system's.
  std::string dir;
  std::string dns;  // This is lego's code for a DNS provider. If it is empty, the challenges use HTTP.
  std::vector<std::string> dns_resolvers;
  Duration dns_wait{};  // If this is zero, lego checks by itself when the DNS record is visible.
  std::vector<std::string> wildcards;
  std::string eab_kid;
  std::string eab_hmac;  // This is in Base64 for URLs, without padding.
};

struct Sidecar {
  Duration solicit_interval{};
};

enum class Ready : std::uint8_t { kAuto, kNotify, kHttp, kTcp, kDelay, kCommand };
enum class WorkerHealth : std::uint8_t { kOff, kHttp, kTcp, kQueue, kCommand };

/// What a ready or health check has beside its kind and path.
struct Check {
  std::uint16_t port = 0;  // 0: that of `service`.
  std::string service;     // Empty: the one that is checked.
  std::string host;        // Empty: the address and port that are asked.
  StatusSet statuses;
  std::vector<std::string> command;  // argv, with placeholders as in Worker::command.

  [[nodiscard]] bool has_port() const { return port != 0 || !service.empty(); }
};

enum class Protocol : std::uint8_t { kHttp1, kHttp2, kHttps };

/// One listening socket of the worker, and the backends that it serves.
struct Service {
  std::string name;                   // Empty: that of [task], the only one.
  std::vector<std::string> backends;  // At least one. An empty one is the sidecar's haproxy.backend.
  Endpoint listen;
  std::uint32_t weight = 0;                     // 1 to 256.
  std::optional<std::uint16_t> advertise_port;  // Not set: the bound port.
  std::optional<WorkerHealth> health;           // Of this service alone. Not set: nobody looks at it by itself.
  std::string health_path;                      // kHttp only.
  Check health_check{};
  std::optional<Ready> ready{};  // Not set: worker.ready for the first service, else kAuto.
  std::string ready_path{};
  Check ready_check{};
  std::optional<std::vector<std::string>> backup_in{};  // Some of `backends`. Not set: all or none, by task.backup.
  std::vector<std::string> routes{};                    // They lead to the first of `backends`.
  route::Options route_options{};
  // config/route_options derives `routes` and `route_options` from these two, which have the user's spelling.
  std::vector<std::string> written_routes{};
  std::vector<std::string> written_options{};
  Protocol protocol = Protocol::kHttp1;
  bool has_bare_port = false;  // `listen` was written without an address, so shoal chooses the address.
  bool names_all_addresses = false;  // `listen` was written with 0.0.0.0 or [::], so shoal closes the port nowhere.

  [[nodiscard]] bool speaks_http2() const { return protocol == Protocol::kHttp2; }
  [[nodiscard]] bool speaks_tls() const { return protocol == Protocol::kHttps; }
  [[nodiscard]] route::Declaration declaration() const { return {route::joined_routes(routes), route_options}; }
};

struct Task {
  std::vector<Service> services;  // In the order of their descriptors; at least one.
  std::string backend;            // As [task] has it, for its only service; empty: the sidecar's haproxy.backend.
  Service unnamed;                // The loader collects here what else [task] says of that service. Read `services`.
  Endpoint listen;                // The first service's.
  std::uint32_t weight = 0;       // 1 to 256; of a service that has none of its own.
  /// True if task.listen is "off". The task then has one service without backends, whose port nobody is told of.
  bool is_portless = false;
  bool refuses_unsafe_port = true;
  bool adaptive_weight = false;
  Duration warm_up{};  // 0 = none.
  bool backup = false;
  Duration drain_timeout{};
  Duration stop_timeout{};
  std::vector<int> drain_on;       // Signals that stop the task with a drain, as SIGTERM does.
  std::optional<Endpoint> attach;  // Set: the server is not shoal's to start.
  Duration attach_timeout{};       // Takes the place of worker.ready_timeout for that server; 0 = none.
};

struct Health {
  std::uint32_t min_proxies = 0;    // HAProxies that a task has to be in rotation in; 0 to 64.
  std::vector<std::string> any_of;  // Backends of the task, of which HAProxy's check has to admit it to only one.
};

enum class HealthAction : std::uint8_t {
  kWithdraw,  // Out of rotation; the worker lives and may recover.
  kRestart,   // The worker is stopped and started anew.
};

/// Who binds the service port.
enum class WorkerSocket : std::uint8_t {
  kAuto,          // Either: shoal passes a socket, offers a port, and announces where the worker accepts.
  kPass,          // shoal; the worker inherits the listening socket.
  kReserve,       // The worker, which sets SO_REUSEADDR; shoal keeps the port until it exits.
  kReserveClose,  // The worker; shoal lets go of the port just before it starts the worker.
  kAttached,      // The server of task.attach. No value of the setting.
};
enum class WorkerLog : std::uint8_t {
  kInherit,  // The worker writes to shoal's own stdout and stderr.
  kWrap,     // shoal reads the worker's lines and logs each as one of its own.
};

enum class Restart : std::uint8_t { kNever, kOnFailure, kAlways, kOnceReady };
enum class OnHup : std::uint8_t { kRenew, kForward };
/// WorkerRenewal says whether a new worker starts beside the old one, or after the old one has stopped.
enum class WorkerRenewal : std::uint8_t { kAuto, kOverlap, kStopFirst };
/// EnvReload says whether a reload keeps or removes a variable that the task has and its unit does not set.
enum class EnvReload : std::uint8_t { kMerge, kReplace };
enum class SignalScope : std::uint8_t { kGroup, kLeader };

struct Worker {
  /// argv; for a task empty only with task.attach. Its placeholders are checked; config/placeholders.h fills them in.
  std::vector<std::string> command;
  std::vector<std::string> before;  // This command runs before the first start and each renewal. It may be empty.
  Duration before_timeout{};
  std::string dir;               // If this is empty, the worker runs in shoal's own directory.
  std::vector<std::string> env;  // Each entry is NAME=VALUE, and each name occurs once. The values may be secrets.
  // These are the task's variables, as at its start or as a reload has brought them. Only a task has them.
  std::vector<std::string> inherited;
  EnvReload env_reload = EnvReload::kMerge;
  WorkerSocket socket = WorkerSocket::kPass;
  WorkerRenewal renewal = WorkerRenewal::kAuto;
  Duration probation{};  // Zero turns the probation off.
  WorkerLog log = WorkerLog::kInherit;
  Ready ready = Ready::kAuto;
  std::string ready_path;  // kHttp only.
  Duration ready_delay{};  // kDelay only.
  Check ready_check;
  Duration ready_check_timeout{};
  Duration ready_timeout{};
  WorkerHealth health = WorkerHealth::kOff;
  std::string health_path;  // kHttp only.
  Check health_check;
  Duration health_interval{};
  Duration health_timeout{};
  std::uint32_t health_rise = 0;  // Successes in a row that bring it back.
  std::uint32_t health_fall = 0;  // Failures in a row that withdraw it.
  HealthAction health_action = HealthAction::kWithdraw;
  int stop_signal = 0;  // A signal number.
  SignalScope signal_scope = SignalScope::kGroup;
  Restart restart = Restart::kNever;
  Duration backlog_wait{};  // May be zero.
  OnHup on_hup = OnHup::kRenew;
  bool forwards_hup_by_choice = false;  // The user has set on_hup to kForward; it is not just the default.
  bool terminal = false;                // The worker may read shoal's.

  /// Returns true if the worker is started with a listening socket. With kAuto it may ignore that socket.
  [[nodiscard]] bool gets_socket() const { return socket == WorkerSocket::kAuto || socket == WorkerSocket::kPass; }
};

struct LogSettings {
  LogLevel level = LogLevel::kInfo;
  LogFormatChoice format = LogFormatChoice::kAuto;
};

/// Trust holds the settings for tokens. app/common/trust_settings reads the files that they name.
struct Trust {
  std::string token;
  std::string token_file;
  bool requires_token = false;
  bool reports_only = false;
  std::vector<std::vector<std::uint8_t>> secrets;  // The secrets are decoded.
  std::string secret_file;
  std::string dir;
  std::vector<Seed> seeds;
  std::vector<std::uint64_t> revoked;
  // A task or a command remembers its token's proxies and keys in this directory, unless it is empty.
  std::string cache_dir;
  std::vector<std::string> remembered_proxies;
  std::string sidecars_default_dir;  // This is set even if the sidecar uses no tokens.

  /// Returns true if a proxy or sidecar refuses the tasks that lack a valid token.
  [[nodiscard]] bool is_enforced() const { return requires_token && !reports_only; }
  /// Returns true if a proxy or sidecar checks tokens.
  [[nodiscard]] bool is_on() const { return requires_token || reports_only; }
};

struct Config {
  std::optional<Role> role;  // Always set for a program that runs; `config check` does without.
  Node node;
  Gossip gossip;
  Trust trust;
  Etcd etcd;
  Haproxy haproxy;
  Proxy proxy;
  Acme acme;
  Sidecar sidecar;
  Task task;
  Worker worker;
  Health health;
  Control control;
  Http http;
  Metrics metrics;
  Rpc rpc;
  LogSettings log;
  /// What is odd but no error, one sentence each. The program logs them once it has a log.
  std::vector<std::string> warnings;
  bool is_host_ipv6_only = false;  // No setting: config/ipv6_only.h has changed the defaults.

  [[nodiscard]] std::optional<Role> role_as_written() const { return proxy.is_on ? Role::kProxy : role; }
};

}  // namespace shoal::config
