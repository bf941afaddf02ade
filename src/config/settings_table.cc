#include "config/settings.h"

#include <algorithm>
#include <array>

#include "base/warm_up.h"
#include "config/attach.h"
#include "config/auth.h"
#include "config/cloudwatch.h"
#include "config/https.h"
#include "config/limits.h"
#include "config/member_rules.h"
#include "config/proxy.h"
#include "config/route_options.h"
#include "config/runtime_socket.h"
#include "config/server_options.h"
#include "config/services.h"
#include "config/setters.h"
#include "config/shares.h"
#include "config/text.h"
#include "config/trust.h"
#include "config/values.h"
#include "config/words.h"
#include "route/option_values.h"

namespace shoal::config {
namespace {

// These functions parse a setting's value into its field. Each returns an error message, or "" on success.

std::string read_file_path(std::string_view text, std::string& out) {
  out = text;
  return check_file_path(text);
}

std::string read_pool_name(std::string_view text, std::string& out) {
  out = text;
  return check_pool_name(text);
}

std::string read_bool(std::string_view text, bool& out) {
  out = text == "true";
  return out || text == "false" ? std::string() : "is neither true nor false";
}

std::string read_memory_limit(std::string_view text, std::optional<std::uint64_t>& out) {
  out = text == "off" ? 0 : route::bytes_of(text);
  if (text == "auto" || text == "off" || out >= kMemoryLimitMin) return {};
  return std::string(out ? "is less than 256M" : "is not a size") +
         "; write a size such as 512M or 2G, or auto, or off";
}

std::string read_percent(std::string_view text, std::uint32_t& out) {
  const auto whole = whole_number(text.substr(0, !text.empty() && text.back() == '%' ? text.size() - 1 : text.size()));
  std::int64_t number = 0;
  if (!whole || !read_integer(*whole, 0, 100, number).empty()) return "is not a percentage; write it as 0% to 100%";
  out = static_cast<std::uint32_t>(number);
  return {};
}

std::string set_tags(const Setting&, const Words& words, const Destination& to) {
  if (const std::string wrong = check_entry_count(words.size(), kNodeTagsMax); !wrong.empty())
    return wrong + ", and together they have to fit into 512 bytes";
  to.config.node.tags.clear();
  for (const std::string& word : words) {
    Tag tag;
    if (std::string wrong = read_tag(word, tag); !wrong.empty()) return in_quotes(word) + " " + wrong;
    for (const Tag& other : to.config.node.tags) {
      if (other.name == tag.name) return "has the tag " + in_quotes(tag.name) + " twice";
    }
    to.config.node.tags.push_back(std::move(tag));
  }
  return {};
}

std::string set_sockets(const Setting&, const Words& words, const Destination& to) {
  if (words.empty() || words.size() > kSocketsMax) return "must be 1 to 8 sockets, one for each HAProxy";
  to.config.haproxy.sockets.clear();
  for (const std::string& word : words) {
    RuntimeSocket socket;
    if (std::string wrong = read_runtime_socket(word, socket); !wrong.empty()) return in_quotes(word) + " " + wrong;
    for (const RuntimeSocket& other : to.config.haproxy.sockets) {
      if (other.text == socket.text) return "has " + in_quotes(word) + " twice; each HAProxy is named once";
    }
    to.config.haproxy.sockets.push_back(std::move(socket));
  }
  return {};
}

std::string set_backend_members(const Setting& setting, const Words& words, const Destination& to) {
  PoolMembers members;
  std::string wrong = check_length(setting, words);
  if (wrong.empty()) wrong = read_member_rules(words, members);
  if (wrong.empty()) at<&BackendSettings::members>(to) = std::move(members);
  return wrong;
}

std::string set_services(const Setting&, const Words& words, const Destination& to) {
  return read_services(words, to.config.task.services);
}

/// HAProxy's arguments are passed on unchanged. Unlike worker.command, they have no placeholders such as {port}.
std::string set_haproxy_command(const Setting&, const Words& words, const Destination& to) {
  if (std::string wrong = check_argv(words); !wrong.empty()) return wrong;
  if (std::find(words.begin() + 1, words.end(), "-D") != words.end())
    return "has -D, which makes HAProxy a daemon that shoal cannot supervise; write -W -db instead";
  to.config.haproxy.command = words;
  return {};
}

std::string set_reload_command(const Setting&, const Words& words, const Destination& to) {
  to.config.haproxy.reload_command = words;
  return check_argv(words);
}

std::string set_command(const Setting&, const Words& words, const Destination& to) {
  to.config.worker.command = words;
  return check_command(words);
}

std::string set_before(const Setting&, const Words& words, const Destination& to) {
  to.config.worker.before.clear();
  // An empty list lets a flag or a variable turn off the file's command.
  return words.empty() ? "" : read_side_command(words, "this command", to.config.worker.before);
}

std::string set_variables(const Setting&, const Words& words, const Destination& to) {
  to.config.worker.env = words;
  return {};  // tidy_words() has already validated the variables.
}

std::string set_listen(const Setting&, const Words& words, const Destination& to) {
  Task& task = to.config.task;
  task.is_portless = words[0] == "off";
  std::string wrong = read_listen(task.is_portless ? "0" : words[0], task.listen);
  task.unnamed.has_bare_port = is_bare_port(words[0]);
  task.unnamed.names_all_addresses = !task.unnamed.has_bare_port && task.listen.addr.is_unspecified();
  return wrong;
}

std::string set_check(const Setting& setting, const Words& words, const Destination& to) {
  Check& check = setting.key.starts_with("worker.ready") ? to.config.worker.ready_check : to.config.worker.health_check;
  return read_check(setting.key.substr(setting.key.rfind('_') + 1), words, check);
}

// The table below gives the limits of durations in nanoseconds.

constexpr std::int64_t kMs = 1'000'000;
constexpr std::int64_t kSecond = 1'000 * kMs;
constexpr std::int64_t kMinute = 60 * kSecond;
constexpr std::int64_t kHour = 60 * kMinute;
constexpr std::int64_t kDay = 24 * kHour;
constexpr std::string_view kTime = "DURATION";

// This is the default of haproxy.server_options. It uses an L4 check, because an L7 check with a short timeout would
// mark all busy single-threaded workers down. `fastinter` and `downinter` recheck a failing server quickly. `downinter`
// also spares a new server a wait of 2 s for its first check. The `pool-` options enable connection reuse, which
// dynamically added servers otherwise lack in HAProxy 2.6. `observe` marks a dead server down after `error-limit`
// failed connections. In a test (with a limit of 3 instead of 5), that cut the redispatched requests from 5,071 to 36.
// `pool-purge-delay` makes HAProxy close an idle connection before its worker does, which most workers do after 2 to
// 5 s. Otherwise a request can cross the worker's close, and fail.
constexpr std::string_view kServerOptions =
    "check inter 2s fastinter 200 downinter 200 rise 1 fall 3 pool-max-conn -1 pool-purge-delay 100ms observe layer4 "
    "error-limit 5 on-error mark-down";

// The formatter would give each field a line of its own.
// clang-format off
constexpr Setting kWrittenRows[] = {
    {.key = "role", .flag = "-", .type = Type::kChoice, .unit = "sidecar|task|proxy", .otherwise = "the subcommand",
     .example = "\"task\"", .help = "Role of this process.", .apply = &set_choice<&Config::role>},

    {.key = "node.name", .flag = "--node", .unit = "NAME", .otherwise = "node-<hostname>-<5 hex digits>",
     .example = "\"web-1\"", .help = "Node name in the cluster; must be unique. In shoal-task@NAME, the default begins with NAME.",
     .apply = &set_text<&check_node_name, &Config::node, &Node::name>},
    {.key = "node.tags", .flag = "--tag", .type = Type::kTags, .unit = "NAME=VALUE", .otherwise = "none",
     .example = "{ zone = \"a\" }", .help = "Additional serf tags; role, state, shoal and wish are reserved.",
     .apply = &set_tags},
    {.key = "node.ecs_tags", .type = Type::kChoice, .unit = kFalseOrTrue, .fallback = "false", .example = "true",
     .help = "Take the default zone, version and ecs_task tags from ECS task metadata.",
     .apply = &set_read<&read_bool, &Config::node, &Node::ecs_tags>},
    {.key = "node.local", .flag = "--local", .type = Type::kChoice, .unit = kFalseOrTrue, .fallback = "false",
     .example = "true",
     .help = "For one machine: gossip and a task's listener stay on loopback, and a task needs no --join.",
     .apply = &set_read<&read_bool, &Config::node, &Node::local>},

    {.key = "gossip.enabled", .type = Type::kChoice, .unit = kFalseOrTrue, .fallback = "true", .example = "false",
     .help = "Enable gossip; if false, discovery uses etcd only.",
     .apply = &set_read<&read_bool, &Config::gossip, &Gossip::enabled>},
    {.key = "gossip.bind", .flag = "--bind", .unit = "ADDRESS[:PORT]",
     .otherwise = "sidecar 0.0.0.0:7946; task 0.0.0.0 and the first free port of 7947 to 7999, else any",
     .example = "\"0.0.0.0:7946\"",
     .help = "Gossip listen address, UDP and TCP; 127.0.0.1 unless a key, join, advertise or allow is set.",
     .apply = &set_read<&read_bind, &Config::gossip, &Gossip::bind>},
    {.key = "gossip.udp_port", .type = Type::kInteger, .unit = "PORT", .otherwise = "that of gossip.bind",
     .example = "7951", .help = "UDP port, where a port mapping cannot have one container port for TCP and UDP.",
     .least = 1, .most = 65535, .apply = &set_integer<&Config::gossip, &Gossip::udp_port>},
    {.key = "gossip.advertise", .flag = "--advertise", .unit = "ADDRESS|INTERFACE|CIDR|auto", .fallback = "auto",
     .example = "\"10.0.0.5\"", .help = "Address advertised to other members; auto follows the route to a seed.",
     .apply = &set_read<&read_advertise, &Config::gossip, &Gossip::advertise>},
    {.key = "gossip.join", .flag = "--join", .type = Type::kList, .unit = "HOST[:PORT]|srv:NAME",
     .otherwise = "wait to be joined", .example = "[\"haproxy.internal\", \"srv:shoal.internal\"]",
     .help = "Addresses of members (seeds) through which to join the cluster.", .most = 64,
     .apply = &set_list<&read_seed, &Config::gossip, &Gossip::join>,
     .reload = &reload_field<&Config::gossip, &Gossip::join>},
    {.key = "gossip.profile", .flag = "--profile", .type = Type::kChoice, .unit = "lan|wan|local", .fallback = "lan",
     .example = "\"wan\"", .help = "Timing profile; use the same on all members.",
     .apply = &set_choice<&Config::gossip, &Gossip::profile>},
    {.key = "gossip.members_max", .type = Type::kInteger, .unit = "NUMBER", .fallback = "10000", .example = "10000",
     .help = "Maximum cluster size; memory is reserved for it.", .least = 16, .most = 100'000,
     .apply = &set_integer<&Config::gossip, &Gossip::members_max>},
    // With serf's default of 24 hours, departed members would pile up in a cluster whose tasks are often replaced.
    {.key = "gossip.reap_after", .type = Type::kDuration, .unit = kTime, .fallback = "10m", .example = "\"10m\"",
     .help = "How long failed and left members are remembered.", .least = kMinute, .most = 30 * kDay,
     .apply = &set_duration<&Config::gossip, &Gossip::reap_after>},
    {.key = "gossip.allow", .flag = "--allow", .type = Type::kList, .unit = "CIDR",
     .otherwise = "with a key, all addresses; without, private addresses, this host's and the seeds'",
     .example = "[\"10.0.0.0/8\"]", .help = "Networks that members may join from.", .most = 32,
     .apply = &set_list<&read_cidr, &Config::gossip, &Gossip::allow>,
     .reload = &reload_field<&Config::gossip, &Gossip::allow>},
    {.key = "gossip.key", .flag = "-", .secret = true, .unit = "BASE64", .otherwise = "no encryption",
     .example = "\"T9jncgl9mbLus+baTTa7q7nPSUrXwbDi2dhbtqir37s=\"",
     .help = "AES key of 16, 24 or 32 bytes, from shoal keygen.",
     .apply = &set_read<&read_key, &Config::gossip, &Gossip::key>},
    {.key = "gossip.keyring_file", .flag = "-", .unit = "PATH", .otherwise = "no encryption",
     .example = "\"/var/lib/shoal/keyring.json\"",
     .help = "serf keyring file, instead of gossip.key; updated by shoal keys.",
     .apply = &set_text<&check_file_path, &Config::gossip, &Gossip::keyring_file>},
    {.key = "gossip.public_needs_key", .type = Type::kChoice, .unit = kFalseOrTrue, .fallback = "true",
     .example = "false", .help = "Without a key, ignore public addresses, except the seeds and gossip.allow.",
     .apply = &set_read<&read_bool, &Config::gossip, &Gossip::public_needs_key>},
    {.key = "gossip.label", .unit = "TEXT", .otherwise = "none", .example = "\"blue\"",
     .help = "Members with different labels ignore each other; serf agents have none.",
     .apply = &set_text<&check_label, &Config::gossip, &Gossip::label>},
    {.key = "gossip.snapshot_dir", .flag = "--snapshot-dir", .unit = "PATH|off",
     .otherwise = "sidecar ./serf-snapshots; task off", .example = "\"./serf-snapshots\"",
     .help = "Directory for <role>.snapshot, serf's file for rejoining after a restart.",
     .apply = &set_read<&read_snapshot_dir, &Config::gossip, &Gossip::snapshot_dir>},

    {.key = "gossip.timing.probe_interval", .type = Type::kDuration, .unit = kTime,
     .otherwise = "lan 1s, wan 5s, local 1s", .example = "\"1s\"", .help = "Interval between probes.",
     .least = 50 * kMs, .most = kMinute,
     .apply = &set_duration<&Config::gossip, &Gossip::timing, &Timing::probe_interval>},
    {.key = "gossip.timing.probe_timeout", .type = Type::kDuration, .unit = kTime,
     .otherwise = "lan 500ms, wan 3s, local 200ms", .example = "\"500ms\"",
     .help = "Ack timeout before probing indirectly.", .least = 10 * kMs, .most = kMinute,
     .apply = &set_duration<&Config::gossip, &Gossip::timing, &Timing::probe_timeout>},
    {.key = "gossip.timing.indirect_checks", .type = Type::kInteger, .unit = "NUMBER",
     .otherwise = "lan 3, wan 3, local 1", .example = "3", .help = "Members asked for an indirect probe.", .most = 16,
     .apply = &set_integer<&Config::gossip, &Gossip::timing, &Timing::indirect_checks>},
    {.key = "gossip.timing.suspicion_mult", .type = Type::kInteger, .unit = "NUMBER",
     .otherwise = "lan 4, wan 6, local 3", .example = "4",
     .help = "Minimum suspicion timeout, in probe intervals times log10(members).", .least = 1, .most = 100,
     .apply = &set_integer<&Config::gossip, &Gossip::timing, &Timing::suspicion_mult>},
    {.key = "gossip.timing.suspicion_max_mult", .type = Type::kInteger, .unit = "NUMBER", .otherwise = "6",
     .example = "6", .help = "Maximum suspicion timeout, as a multiple of the minimum.", .least = 1, .most = 100,
     .apply = &set_integer<&Config::gossip, &Gossip::timing, &Timing::suspicion_max_mult>},
    {.key = "gossip.timing.awareness_max", .type = Type::kInteger, .unit = "NUMBER", .otherwise = "8", .example = "8",
     .help = "Maximum factor by which poor local health slows probing; 1 disables.", .least = 1, .most = 64,
     .apply = &set_integer<&Config::gossip, &Gossip::timing, &Timing::awareness_max>},
    {.key = "gossip.timing.gossip_interval", .type = Type::kDuration, .unit = kTime,
     .otherwise = "lan 200ms, wan 500ms, local 100ms", .example = "\"200ms\"",
     .help = "Interval between gossip rounds.", .least = 10 * kMs, .most = kMinute,
     .apply = &set_duration<&Config::gossip, &Gossip::timing, &Timing::gossip_interval>},
    {.key = "gossip.timing.gossip_nodes", .type = Type::kInteger, .unit = "NUMBER",
     .otherwise = "lan 3, wan 4, local 3", .example = "3", .help = "Members contacted per round.", .least = 1,
     .most = 16, .apply = &set_integer<&Config::gossip, &Gossip::timing, &Timing::gossip_nodes>},
    {.key = "gossip.timing.retransmit_mult", .type = Type::kInteger, .unit = "NUMBER",
     .otherwise = "lan 4, wan 4, local 2", .example = "4", .help = "Transmissions per message, times log10(members).",
     .least = 1, .most = 32, .apply = &set_integer<&Config::gossip, &Gossip::timing, &Timing::retransmit_mult>},
    {.key = "gossip.timing.push_pull_interval", .type = Type::kDuration, .unit = kTime,
     .otherwise = "lan 30s, wan 60s, local 15s", .example = "\"30s\"", .help = "Interval between full state syncs.",
     .least = kSecond, .most = kHour,
     .apply = &set_duration<&Config::gossip, &Gossip::timing, &Timing::push_pull_interval>},
    {.key = "gossip.timing.tcp_timeout", .type = Type::kDuration, .unit = kTime,
     .otherwise = "lan 10s, wan 30s, local 1s", .example = "\"10s\"", .help = "Timeout of a full state sync.",
     .least = 100 * kMs, .most = 5 * kMinute,
     .apply = &set_duration<&Config::gossip, &Gossip::timing, &Timing::tcp_timeout>},
    {.key = "gossip.timing.dead_gossip_time", .type = Type::kDuration, .unit = kTime,
     .otherwise = "lan 30s, wan 60s, local 15s", .example = "\"30s\"",
     .help = "How long failed members still receive gossip, so they can refute.", .least = kSecond, .most = kHour,
     .apply = &set_duration<&Config::gossip, &Gossip::timing, &Timing::dead_gossip_time>},

    {.key = "trust.token", .flag = "-", .short_variable = "SHOAL_TOKEN", .concerns = Concerns::kTask, .secret = true,
     .unit = "TOKEN", .otherwise = "none", .example = "\"shoal1_CiYJ...\"",
     .help = "Token from shoal token; it stands for the seeds, the key, the routes and the backend.",
     .apply = &set_token},
    {.key = "trust.token_file", .flag = "--token-file", .concerns = Concerns::kTask, .unit = "PATH",
     .otherwise = "none", .example = "\"/run/secrets/shoal-token\"",
     .help = "File with the token, instead of SHOAL_TOKEN.",
     .apply = &set_text<&check_file_path, &Config::trust, &Trust::token_file>},
    {.key = "trust.require_token", .flag = "--require-token", .type = Type::kChoice, .concerns = Concerns::kSidecar,
     .unit = kFalseOrTrue, .fallback = "false", .example = "true",
     .help = "Obey only tasks and commands that have a token from shoal token.",
     .apply = &set_read<&read_bool, &Config::trust, &Trust::requires_token>},
    {.key = "trust.report_only", .type = Type::kChoice, .concerns = Concerns::kSidecar, .unit = kFalseOrTrue,
     .fallback = "false", .example = "true", .help = "Accept tokens, but only report who would be refused without one.",
     .apply = &set_read<&read_bool, &Config::trust, &Trust::reports_only>},
    {.key = "trust.secret", .flag = "-", .type = Type::kList, .concerns = Concerns::kSidecar, .secret = true,
     .unit = "BASE64", .otherwise = "made in trust.dir",
     .example = "[\"T9jncgl9mbLus+baTTa7q7nPSUrXwbDi2dhbtqir37s=\"]",
     .help = "Secret of all proxies, from shoal keygen; of several, the first makes tokens.", .most = 4,
     .apply = &set_trust_secrets},
    {.key = "trust.secret_file", .concerns = Concerns::kSidecar, .unit = "PATH", .otherwise = "none",
     .example = "\"/run/secrets/shoal-secret\"", .help = "File with a secret on each line, instead of trust.secret.",
     .apply = &set_text<&check_file_path, &Config::trust, &Trust::secret_file>},
    {.key = "trust.dir", .unit = "PATH",
     .otherwise = "trust in proxy.dir; a sidecar has it beside that default, and a task uses its cache directory",
     .example = "\"/var/lib/shoal/trust\"",
     .help = "Directory for the secret, the gossip key and the list of tokens; a task remembers its proxies there.",
     .apply = &set_text<&check_file_path, &Config::trust, &Trust::dir>},
    {.key = "trust.seeds", .type = Type::kList, .concerns = Concerns::kSidecar, .unit = "HOST[:PORT]|srv:NAME",
     .otherwise = "the proxies' addresses, and gossip.join", .example = "[\"proxy.internal\"]",
     .help = "Addresses through which the holders of new tokens join.", .most = 16,
     .apply = &set_list<&read_seed, &Config::trust, &Trust::seeds>,
     .reload = &reload_field<&Config::trust, &Trust::seeds>},
    {.key = "trust.revoked", .type = Type::kList, .concerns = Concerns::kSidecar, .unit = "ID", .otherwise = "none",
     .example = "[\"3f9a1c07b2e4\"]", .help = "Tokens to refuse, for proxies that keep no files.", .most = 1000,
     .apply = &set_list<&read_token_id, &Config::trust, &Trust::revoked>,
     .reload = &reload_field<&Config::trust, &Trust::revoked>},

    {.key = "etcd.endpoints", .type = Type::kList, .unit = "URL|HOST[:PORT]",
     .otherwise = "ETCD_ENDPOINTS, else no etcd", .example = "[\"http://etcd1:2379\", \"http://etcd2:2379\"]",
     .help = "etcd v3 endpoints; https:// for TLS.", .most = 16,
     .apply = &set_list<&read_etcd_endpoint, &Config::etcd, &Etcd::endpoints>},
    {.key = "etcd.prefix", .unit = "PREFIX", .fallback = "/services/backend/", .example = "\"/services/web/\"",
     .help = "Folder of the servers' keys; a task adds its node name.",
     .apply = &set_text<&check_etcd_prefix, &Config::etcd, &Etcd::prefix>},
    // A lease cannot be renewed while etcd changes its leader, which was measured at under 4 s, so the default is well
    // above that. The minimum is 2 s because etcd, with its default settings, grants no shorter lease.
    {.key = "etcd.ttl", .type = Type::kDuration, .concerns = Concerns::kTask, .unit = kTime, .fallback = "10s",
     .example = "\"10s\"", .help = "Lease TTL: how long a dead task's key remains.", .least = 2 * kSecond,
     .most = kHour, .apply = &set_duration<&Config::etcd, &Etcd::ttl>},
    {.key = "etcd.value", .type = Type::kChoice, .concerns = Concerns::kTask, .unit = "address|json",
     .fallback = "address", .example = "\"json\"",
     .help = "Value format: IP:PORT, or JSON with backend, weight, state and tags.",
     .apply = &set_choice<&Config::etcd, &Etcd::value>},
    {.key = "etcd.user", .unit = "NAME", .otherwise = "none", .example = "\"shoal\"",
     .help = "User for etcd authentication.", .apply = &set_text<&check_etcd_user, &Config::etcd, &Etcd::user>},
    {.key = "etcd.password_file", .unit = "FILE", .otherwise = "none", .example = "\"/run/secrets/etcd-password\"",
     .help = "File containing the password of etcd.user.",
     .apply = &set_text<&check_file_path, &Config::etcd, &Etcd::password_file>},
    {.key = "etcd.ca_file", .unit = "FILE", .otherwise = "the system's CAs", .example = "\"/etc/shoal/etcd-ca.pem\"",
     .help = "CA certificates for verifying etcd.",
     .apply = &set_text<&check_file_path, &Config::etcd, &Etcd::ca_file>},
    {.key = "etcd.cert_file", .unit = "FILE", .otherwise = "none", .example = "\"/etc/shoal/etcd-client.pem\"",
     .help = "Client certificate; requires etcd.key_file.",
     .apply = &set_text<&check_file_path, &Config::etcd, &Etcd::cert_file>},
    {.key = "etcd.key_file", .unit = "FILE", .otherwise = "none", .example = "\"/etc/shoal/etcd-client.key\"",
     .help = "The client certificate's private key.",
     .apply = &set_text<&check_file_path, &Config::etcd, &Etcd::key_file>},

    {.key = "haproxy.socket", .flag = "--haproxy-socket", .type = Type::kList, .concerns = Concerns::kSidecar,
     .unit = "SOCKET", .fallback = "/var/run/haproxy/admin.sock",
     .example = "[\"/run/haproxy-a.sock\", \"ipv4@127.0.0.1:9999\"]",
     .help = "HAProxy runtime socket, level admin; one per HAProxy, up to 8.", .apply = &set_sockets},
    {.key = "haproxy.mode", .type = Type::kChoice, .concerns = Concerns::kSidecar, .unit = "runtime|reload|render",
     .fallback = "runtime", .example = "\"reload\"",
     .help = "Update servers through the socket, by file and reload, or by file only.",
     .apply = &set_choice<&Config::haproxy, &Haproxy::mode>},
    {.key = "haproxy.template", .concerns = Concerns::kSidecar, .unit = "FILE", .otherwise = "none",
     .example = "\"/etc/haproxy/haproxy.cfg.template\"", .help = "haproxy.cfg with a marker where the servers belong.",
     .apply = &set_text<&check_file_path, &Config::haproxy, &Haproxy::template_file>},
    {.key = "haproxy.config_file", .concerns = Concerns::kSidecar, .unit = "FILE", .otherwise = "none",
     .example = "\"/etc/haproxy/haproxy.cfg\"", .help = "File rendered from haproxy.template.",
     .apply = &set_text<&check_file_path, &Config::haproxy, &Haproxy::config_file>},
    {.key = "haproxy.config_paths", .type = Type::kList, .concerns = Concerns::kSidecar, .unit = "PATH",
     .otherwise = "asked from HAProxy", .example = "[\"/etc/haproxy/haproxy.cfg\", \"/etc/haproxy/conf.d\"]",
     .help = "HAProxy's -f files and directories, in order, as the sidecar sees them.", .most = 64,
     .apply = &set_list<&read_file_path, &Config::haproxy, &Haproxy::config_paths>},
    {.key = "haproxy.reload_command", .flag = "-", .type = Type::kCommand, .concerns = Concerns::kSidecar,
     .unit = "COMMAND ARGS...", .otherwise = "reload through the master",
     .example = "[\"systemctl\", \"reload\", \"haproxy\"]", .help = "Command that reloads HAProxy in mode reload.",
     .apply = &set_reload_command},
    {.key = "haproxy.backend", .flag = "--haproxy-backend", .concerns = Concerns::kSidecar, .unit = "BACKEND",
     .fallback = "shoal", .example = "\"web\"", .help = "Backend for tasks that name none.",
     .apply = &set_text<&check_pool_name, &Config::haproxy, &Haproxy::backend>},
    {.key = "haproxy.default_backend", .flag = "-", .concerns = Concerns::kSidecar, .unit = "BACKEND",
     .otherwise = "haproxy.backend", .example = "\"web\"",
     .help = "Alias of haproxy.backend, for files with [haproxy.backend.NAME] tables.",
     .apply = &set_text<&check_pool_name, &Config::haproxy, &Haproxy::backend>, .same_as = "haproxy.backend"},
    {.key = "haproxy.backends", .type = Type::kList, .concerns = Concerns::kSidecar, .unit = "BACKEND",
     .otherwise = "all", .example = "[\"shoal\", \"api\"]", .help = "Backends that tasks may join.", .most = 64,
     .apply = &set_list<&read_pool_name, &Config::haproxy, &Haproxy::backends>,
     .reload = &reload_field<&Config::haproxy, &Haproxy::backends>},
    {.key = "haproxy.adopt", .type = Type::kList, .concerns = Concerns::kSidecar, .unit = "SERVER", .otherwise = "none",
     .example = "[\"c1\", \"node-*\"]",
     .help = "Unmanaged servers that shoal may replace and delete if they have a task's address.", .most = 64,
     .apply = &set_list<&read_server_pattern, &Config::haproxy, &Haproxy::adopt>,
     .reload = &reload_field<&Config::haproxy, &Haproxy::adopt>},
    {.key = "haproxy.server_options", .concerns = Concerns::kSidecar, .unit = "OPTIONS", .fallback = kServerOptions,
     .example = "\"check inter 2s rise 1 fall 3\"", .help = "Options appended to add server.",
     .apply = &set_read<&check_server_options, &Config::haproxy, &Haproxy::server_options>,
     .reload = &reload_field<&Config::haproxy, &Haproxy::server_options>},
    {.key = "haproxy.inherit_default_server", .type = Type::kChoice, .concerns = Concerns::kSidecar,
     .unit = kFalseOrTrue, .fallback = "false", .example = "true",
     .help = "Apply the backend's default-server options to added servers.",
     .apply = &set_read<&read_bool, &Config::haproxy, &Haproxy::inherit_default_server>},
    {.key = "haproxy.backend.NAME.server_options", .flag = "-", .concerns = Concerns::kSidecar,
     .scope = SettingScope::kBackend, .unit = "OPTIONS", .otherwise = "haproxy.server_options",
     .example = "\"check inter 1s maxconn 100\"", .help = "Server options for one backend; file only.",
     .apply = &set_read<&check_server_options, &BackendSettings::server_options>,
     .reload = &reload_backends<&BackendSettings::server_options>},
    {.key = "haproxy.pool.NAME.server_options", .help = "Alias of haproxy.backend.NAME.server_options.",
     .same_as = "haproxy.backend.NAME.server_options"},
    {.key = kMembersKey, .flag = "-", .type = Type::kList, .concerns = Concerns::kSidecar,
     .scope = SettingScope::kBackend, .unit = kMemberRule, .otherwise = "any member",
     .example = "[\"10.1.0.0/16\", \"tag team=web\"]",
     .help = "Addresses or tags that may join this backend; empty allows none. File only.", .most = 64,
     .apply = &set_backend_members, .reload = &reload_backends<&BackendSettings::members>},
    {.key = "haproxy.pool.NAME.members", .help = "Alias of haproxy.backend.NAME.members.", .same_as = kMembersKey},
    {.key = "haproxy.method", .type = Type::kChoice, .concerns = Concerns::kSidecar, .unit = "auto|dynamic|slots",
     .fallback = "auto", .example = "\"slots\"",
     .help = "Add dynamic servers, or fill server-template slots; auto prefers dynamic.",
     .apply = &set_choice<&Config::haproxy, &Haproxy::method>},
    {.key = kBackendMethodKey, .flag = "-", .type = Type::kChoice, .concerns = Concerns::kSidecar,
     .scope = SettingScope::kBackend, .unit = "auto|dynamic|slots", .otherwise = "haproxy.method",
     .example = "\"slots\"", .help = "Method for one backend; file only.",
     .apply = &set_choice<&BackendSettings::method>},
    {.key = "haproxy.pool.NAME.method", .help = "Alias of haproxy.backend.NAME.method.", .same_as = kBackendMethodKey},
    {.key = "haproxy.verify", .type = Type::kChoice, .concerns = Concerns::kSidecar, .unit = "connect|check|none",
     .fallback = "connect", .example = "\"check\"",
     .help = "Test before enabling a server: one connection, HAProxy's health check, or none.",
     .apply = &set_choice<&Config::haproxy, &Haproxy::verify>},
    {.key = "haproxy.server_prefix", .concerns = Concerns::kSidecar, .unit = "PREFIX", .fallback = "shoal-",
     .example = "\"shoal-\"", .help = "Name prefix of the servers that shoal manages; see also haproxy.adopt.",
     .apply = &set_text<&check_server_prefix, &Config::haproxy, &Haproxy::server_prefix>},
    // A change to a task is applied at once. This interval bounds how long a change made directly in HAProxy goes
    // unnoticed. A shorter interval costs more reads of HAProxy's whole server list.
    {.key = "haproxy.reconcile_interval", .type = Type::kDuration, .concerns = Concerns::kSidecar, .unit = kTime,
     .fallback = "5s", .example = "\"5s\"", .help = "Interval between full reconciliations with HAProxy.",
     .least = 100 * kMs, .most = kHour, .apply = &set_duration<&Config::haproxy, &Haproxy::reconcile_interval>,
     .reload = &reload_field<&Config::haproxy, &Haproxy::reconcile_interval>},
    // The minimum is 10 s because some HAProxy versions crash if a server is deleted while a request is retrying it.
    {.key = "haproxy.grace", .type = Type::kDuration, .concerns = Concerns::kSidecar, .unit = kTime, .fallback = "30s",
     .example = "\"30s\"", .help = "How long a failed task's server stays in maintenance before deletion.",
     .least = 10 * kSecond, .most = kDay, .apply = &set_duration<&Config::haproxy, &Haproxy::grace>,
     .reload = &reload_field<&Config::haproxy, &Haproxy::grace>},
    {.key = "haproxy.state_file", .concerns = Concerns::kSidecar, .unit = "FILE", .otherwise = "none",
     .example = "\"/var/lib/shoal/pool.json\"", .help = "Saves the servers, to restore them after a restart.",
     .apply = &set_text<&check_file_path, &Config::haproxy, &Haproxy::state_file>},
    {.key = "haproxy.command", .flag = "-", .type = Type::kCommand, .concerns = Concerns::kSidecar,
     .unit = "COMMAND ARGS...", .otherwise = "none",
     .example = "[\"haproxy\", \"-W\", \"-db\", \"-f\", \"/etc/haproxy/haproxy.cfg\"]",
     .help = "HAProxy command for shoal to run and supervise; follows --.", .apply = &set_haproxy_command},
    // The default is a compromise, because a gossip outage makes working tasks look failed. A lower percentage lets
    // such an outage remove more working servers. A higher one keeps more servers whose tasks have really failed.
    {.key = "haproxy.removal_floor", .concerns = Concerns::kSidecar, .unit = "PERCENT", .fallback = "50%",
     .example = "\"50%\"",
     .help = "Part of a backend's servers that stays in rotation when tasks fail, unless they refuse connections.",
     .apply = &set_read<&read_percent, &Config::haproxy, &Haproxy::removal_floor>,
     .reload = &reload_field<&Config::haproxy, &Haproxy::removal_floor>},
    {.key = "haproxy.eject", .type = Type::kChoice, .concerns = Concerns::kSidecar, .unit = kFalseOrTrue,
     .fallback = "true", .example = "false",
     .help = "Temporarily eject servers that hang, or fail far more requests than their peers.",
     .apply = &set_read<&read_bool, &Config::haproxy, &Haproxy::eject>,
     .reload = &reload_field<&Config::haproxy, &Haproxy::eject>},
    {.key = "haproxy.eject_slow", .type = Type::kDuration, .concerns = Concerns::kSidecar, .unit = kTime,
     .fallback = "0s", .example = "\"250ms\"",
     .help = "Temporarily eject servers slower than this and ten times slower than their peers; 0s: never.",
     .most = 10 * kMinute, .apply = &set_duration<&Config::haproxy, &Haproxy::eject_slow>,
     .reload = &reload_field<&Config::haproxy, &Haproxy::eject_slow>},
    {.key = "haproxy.backend.NAME.eject", .flag = "-", .type = Type::kChoice, .concerns = Concerns::kSidecar,
     .scope = SettingScope::kBackend, .unit = kFalseOrTrue, .otherwise = "haproxy.eject", .example = "true",
     .help = "Ejection for one backend; file only.", .apply = &set_read<&read_bool, &BackendSettings::eject>,
     .reload = &reload_backends<&BackendSettings::eject>},
    {.key = "haproxy.pool.NAME.eject", .help = "Alias of haproxy.backend.NAME.eject.",
     .same_as = "haproxy.backend.NAME.eject"},
    {.key = kSharesKey, .type = Type::kList, .concerns = Concerns::kSidecar, .unit = kBackendAndRule,
     .otherwise = "none", .example = "[\"api version=v2 5%\"]",
     .help = "Rules that give tagged tasks a share of the requests. shoal share overrides them.", .most = 64,
     .apply = &set_shares,
     .reload = &reload_field<&Config::haproxy, &Haproxy::backend_shares>},
    {.key = kBackendShareKey, .flag = "-", .concerns = Concerns::kSidecar, .scope = SettingScope::kBackend,
     .unit = "TAG=VALUE PERCENT", .otherwise = "none", .example = "\"version=v2 5%\"",
     .help = "Share rule for one backend; file only.", .apply = &set_backend_share,
     .reload = &reload_field<&Config::haproxy, &Haproxy::backend_shares>},
    {.key = "haproxy.pool.NAME.share", .help = "Alias of haproxy.backend.NAME.share.", .same_as = kBackendShareKey},
    {.key = "haproxy.accept_shares", .type = Type::kChoice, .concerns = Concerns::kSidecar, .unit = kFalseOrTrue,
     .fallback = "true", .example = "false", .help = "Apply and forward rules from shoal share and shoal rollout.",
     .apply = &set_read<&read_bool, &Config::haproxy, &Haproxy::accept_shares>,
     .reload = &reload_field<&Config::haproxy, &Haproxy::accept_shares>},
    {.key = kPreferKey, .concerns = Concerns::kSidecar, .unit = "TAG", .otherwise = "none", .example = "\"zone\"",
     .help = "Prefer tasks whose value for this tag matches the sidecar's.", .apply = &set_preferred_tag,
     .reload = &reload_field<&Config::haproxy, &Haproxy::prefer>},
    {.key = "haproxy.route_map", .concerns = Concerns::kSidecar, .unit = "FILE", .otherwise = "routes are ignored",
     .example = "\"/etc/haproxy/routes.map\"",
     .help = "Map file for the tasks' routes. Write its path as haproxy.cfg does.",
     .apply = &set_text<&check_map_path, &Config::haproxy, &Haproxy::route_map>},
    {.key = kBackendLinesKey, .flag = "-", .concerns = Concerns::kProxy, .scope = SettingScope::kBackend,
     .unit = kLinesUnit, .otherwise = "none", .example = "\"timeout server 5m\"",
     .help = "Lines for one backend; file only.", .apply = &set_backend_lines,
     .reload = &reload_field<&Config::proxy, &Proxy::lines>},
    {.key = "haproxy.pool.NAME.lines", .help = "Alias of haproxy.backend.NAME.lines.", .same_as = kBackendLinesKey},
    {.key = "haproxy.dry_run", .type = Type::kChoice, .concerns = Concerns::kSidecar, .unit = kFalseOrTrue,
     .fallback = "false", .example = "true", .help = "Log changes instead of sending them to HAProxy.",
     .apply = &set_read<&read_bool, &Config::haproxy, &Haproxy::dry_run>},

    {.key = "proxy.http", .concerns = Concerns::kProxy, .unit = "PORT|ADDRESS:PORT|off", .fallback = ":80",
     .example = "\":8080\"", .help = "Where HTTP is served.",
     .apply = &set_read<&read_proxy_address, &Config::proxy, &Proxy::http>},
    {.key = "proxy.https", .concerns = Concerns::kProxy, .unit = "PORT|ADDRESS:PORT|off",
     .otherwise = ":443 with certificates, proxy.ca or ACME, else off", .example = "\":8443\"", .help = "Where HTTPS is served.",
     .apply = &set_read<&read_proxy_address, &Config::proxy, &Proxy::https>},
    {.key = "proxy.dir", .concerns = Concerns::kProxy, .unit = "PATH",
     .otherwise = "root /var/lib/shoal/proxy; others ~/.local/state/shoal/proxy", .example = "\"/var/lib/shoal/proxy\"",
     .help = "Directory for all state; one for each proxy.",
     .apply = &set_text<&check_file_path, &Config::proxy, &Proxy::dir>},
    {.key = "proxy.domains", .type = Type::kList, .concerns = Concerns::kSidecar, .unit = "DOMAIN", .otherwise = "any",
     .example = "[\"example.com\"]", .help = "Tasks may claim these hosts and their subdomains.", .most = 1000,
     .apply = &set_list<&read_domain, &Config::proxy, &Proxy::domains>,
     .reload = &reload_field<&Config::proxy, &Proxy::domains>},
    {.key = "proxy.routes", .type = Type::kList, .concerns = Concerns::kSidecar, .unit = kFixedRouteUnit,
     .otherwise = "none", .example = "[\"app.example.com/api api\"]", .help = "Routes that win over those of tasks.",
     .apply = &set_fixed_routes, .reload = &reload_field<&Config::proxy, &Proxy::routes>},
    {.key = "proxy.certificates", .concerns = Concerns::kProxy, .unit = "PATH",
     .otherwise = "certificates in proxy.dir", .example = "\"/etc/letsencrypt/live\"",
     .help = "Directory of PEM files; changes are loaded without a reload.",
     .apply = &set_text<&check_file_path, &Config::proxy, &Proxy::certificates>},
    {.key = "proxy.ca", .type = Type::kChoice, .concerns = Concerns::kProxy, .unit = "off|local", .fallback = "off",
     .example = "\"local\"", .help = "Issue certificates from an authority of the proxy's own.",
     .apply = &set_choice<&Config::proxy, &Proxy::ca>},
    {.key = "proxy.default_certificate", .concerns = Concerns::kProxy, .unit = "HOST",
     .otherwise = "one for an IP address, if any", .example = "\"app.example.com\"",
     .help = "Clients that send no host name (SNI) get this host's certificate.",
     .apply = &set_read<&read_certificate_name, &Config::proxy, &Proxy::default_certificate>},
    {.key = "proxy.roots_file", .concerns = Concerns::kProxy, .unit = "FILE", .otherwise = "none",
     .example = "\"/etc/shoal/company-root.pem\"", .help = "Private CAs that clients trust, for shoal's own checks.",
     .apply = &set_text<&check_file_path, &Config::proxy, &Proxy::roots_file>,
     .reload = &reload_field<&Config::proxy, &Proxy::roots_file>},
    {.key = "proxy.trusted", .type = Type::kList, .concerns = Concerns::kProxy, .unit = "CIDR", .otherwise = "none",
     .example = "[\"10.0.0.0/16\"]", .help = "Load balancers that may name the client and its scheme.", .most = 64,
     .apply = &set_list<&read_cidr, &Config::proxy, &Proxy::trusted>},
    {.key = "proxy.proxy_protocol", .type = Type::kChoice, .concerns = Concerns::kProxy, .unit = kFalseOrTrue,
     .fallback = "false", .example = "true", .help = "Connections from proxy.trusted begin with a PROXY protocol header.",
     .apply = &set_read<&read_bool, &Config::proxy, &Proxy::expects_proxy_protocol>},
    {.key = "proxy.auth", .type = Type::kTags, .concerns = Concerns::kProxy, .holds_variables = true,
     .unit = "NAME=DEFINITION", .otherwise = "none", .example = "{ staff = \"basic /etc/shoal/staff.htpasswd\" }",
     .help = "Names for the route option auth: \"basic FILE\", \"basic USER:HASH\" or \"forward URL\".",
     .apply = &set_auth, .reload = &reload_field<&Config::proxy, &Proxy::auth>},
    {.key = "proxy.error_pages", .concerns = Concerns::kProxy, .unit = "PATH", .otherwise = "HAProxy's own",
     .example = "\"/etc/shoal/errors\"", .help = "Directory of pages such as 503.html and maintenance.html.",
     .apply = &set_text<&check_file_path, &Config::proxy, &Proxy::error_pages>,
     .reload = &reload_field<&Config::proxy, &Proxy::error_pages>},
    {.key = "proxy.access_log", .type = Type::kChoice, .concerns = Concerns::kProxy, .unit = kFalseOrTrue,
     .fallback = "true", .example = "false", .help = "Log each request to stdout.",
     .apply = &set_read<&read_bool, &Config::proxy, &Proxy::access_log>},
    {.key = "proxy.memory_limit", .concerns = Concerns::kProxy, .unit = "SIZE", .fallback = "auto", .example = "\"512M\"",
     .help = "Memory for shoal and HAProxy, or off; auto is 3/4 of the machine's or cgroup's.",
     .apply = &set_read<&read_memory_limit, &Config::proxy, &Proxy::memory_limit>,
     .reload = &reload_field<&Config::proxy, &Proxy::memory_limit>},
    {.key = "proxy.lines.global", .concerns = Concerns::kProxy, .unit = kLinesUnit, .otherwise = "none",
     .example = "\"nbthread 2\"", .help = "Lines for HAProxy's global section.", .apply = &set_lines,
     .reload = &reload_field<&Config::proxy, &Proxy::lines>},
    {.key = "proxy.lines.defaults", .concerns = Concerns::kProxy, .unit = kLinesUnit, .otherwise = "none",
     .example = "\"timeout server 2m\"", .help = "Lines for HAProxy's defaults section.", .apply = &set_lines,
     .reload = &reload_field<&Config::proxy, &Proxy::lines>},
    {.key = "proxy.lines.frontend", .concerns = Concerns::kProxy, .unit = kLinesUnit, .otherwise = "none",
     .example = "\"http-response del-header Server\"", .help = "Lines for the frontend.", .apply = &set_lines,
     .reload = &reload_field<&Config::proxy, &Proxy::lines>},
    {.key = "proxy.lines.backend", .concerns = Concerns::kProxy, .unit = kLinesUnit, .otherwise = "none",
     .example = "\"balance random\"", .help = "Lines for every backend.", .apply = &set_lines,
     .reload = &reload_field<&Config::proxy, &Proxy::lines>},
    {.key = "proxy.lines.sections", .concerns = Concerns::kProxy, .unit = kLinesUnit, .otherwise = "none",
     .example = "\"userlist staff\"", .help = "Whole sections to add to HAProxy's configuration.", .apply = &set_lines,
     .reload = &reload_field<&Config::proxy, &Proxy::lines>},

    {.key = "acme.email", .concerns = Concerns::kProxy, .unit = "ADDRESS", .otherwise = "no ACME",
     .example = "\"ops@example.com\"", .help = "Order certificates with lego, for this account.",
     .apply = &set_text<&check_email, &Config::acme, &Acme::email>},
    {.key = "acme.accept_terms", .type = Type::kChoice, .concerns = Concerns::kProxy, .unit = kFalseOrTrue,
     .fallback = "false", .example = "true", .help = "Accept the certificate authority's terms of service.",
     .apply = &set_read<&read_bool, &Config::acme, &Acme::accept_terms>},
    {.key = "acme.server", .concerns = Concerns::kProxy, .unit = "URL",
     .fallback = "https://acme-v02.api.letsencrypt.org/directory", .example = "\"https://ca.internal/acme/directory\"",
     .help = "The certificate authority's ACME directory.",
     .apply = &set_text<&check_acme_server, &Config::acme, &Acme::server>},
    {.key = "acme.ca_file", .concerns = Concerns::kProxy, .unit = "FILE", .otherwise = "the system's CAs",
     .example = "\"/etc/shoal/acme-ca.pem\"", .help = "CA certificates for verifying acme.server.",
     .apply = &set_text<&check_file_path, &Config::acme, &Acme::ca_file>},
    {.key = "acme.dir", .concerns = Concerns::kProxy, .unit = "PATH", .otherwise = "acme in proxy.dir",
     .example = "\"/mnt/shared/acme\"",
     .help = "Directory for the account and its certificates; several proxies share one.",
     .apply = &set_text<&check_file_path, &Config::acme, &Acme::dir>},
    {.key = "acme.dns", .concerns = Concerns::kProxy, .unit = "PROVIDER", .otherwise = "challenges by HTTP",
     .example = "\"route53\"", .help = "Prove control of a host through this DNS provider of lego's.",
     .apply = &set_read<&read_dns_provider, &Config::acme, &Acme::dns>},
    {.key = "acme.dns_resolvers", .type = Type::kList, .concerns = Concerns::kProxy, .unit = "HOST[:PORT]",
     .otherwise = "the system's", .example = "[\"10.0.0.2\"]", .help = "DNS servers that show lego the public zone.",
     .most = 16, .apply = &set_list<&read_dns_resolver, &Config::acme, &Acme::dns_resolvers>},
    {.key = "acme.dns_wait", .type = Type::kDuration, .concerns = Concerns::kProxy, .unit = kTime,
     .otherwise = "until lego sees the record", .example = "\"60s\"",
     .help = "Wait this long for a new DNS record, instead of looking for it.", .least = kSecond, .most = kHour,
     .apply = &set_duration<&Config::acme, &Acme::dns_wait>},
    {.key = "acme.wildcards", .type = Type::kList, .concerns = Concerns::kProxy, .unit = "*.DOMAIN",
     .otherwise = "those of wildcard routes", .example = "[\"*.example.com\"]",
     .help = "Wildcards to order in place of the hosts that they cover.", .most = 1000,
     .apply = &set_list<&read_wildcard, &Config::acme, &Acme::wildcards>},
    {.key = "acme.eab_kid", .concerns = Concerns::kProxy, .unit = "ID", .otherwise = "none", .example = "\"kid-1\"",
     .help = "Key ID of an external account binding.",
     .apply = &set_read<&read_binding_key_id, &Config::acme, &Acme::eab_kid>},
    {.key = "acme.eab_hmac", .flag = "-", .concerns = Concerns::kProxy, .secret = true, .unit = "BASE64",
     .otherwise = "none", .example = "\"bm90IGEgcmVhbCBrZXksIG9ubHkgYW4gZXhhbXBsZQ\"",
     .help = "HMAC key of an external account binding.",
     .apply = &set_read<&read_binding_hmac, &Config::acme, &Acme::eab_hmac>},

    {.key = "sidecar.solicit_interval", .flag = "--solicit-interval", .type = Type::kDuration,
     .concerns = Concerns::kSidecar, .unit = kTime, .fallback = "30s", .example = "\"30s\"",
     .help = "Interval for asking unconfirmed tasks to announce again.", .least = 100 * kMs, .most = kHour,
     .apply = &set_duration<&Config::sidecar, &Sidecar::solicit_interval>,
     .reload = &reload_field<&Config::sidecar, &Sidecar::solicit_interval>},

    {.key = "task.backend", .flag = "--backend", .concerns = Concerns::kTask, .scope = SettingScope::kService,
     .unit = "BACKEND", .otherwise = "named after the first route, else the sidecar's haproxy.backend",
     .example = "\"web\"", .help = "Backend to join.",
     .apply = &set_read<&read_task_pool, &Config::task, &Task::backend>},
    {.key = "task.route", .flag = "--route", .type = Type::kList, .concerns = Concerns::kTask,
     .scope = SettingScope::kService, .unit = "HOST[/PATH]", .otherwise = "none",
     .example = "[\"app.example.com/api\"]", .help = "Requests that a proxy is to send to this task's backend.",
     .apply = &set_routes, .reload = &reload_routes},
    {.key = "task.strip_prefix", .flag = "--strip-prefix", .type = Type::kChoice, .concerns = Concerns::kTask,
     .scope = SettingScope::kService, .unit = kFalseOrTrue, .fallback = "false", .example = "true",
     .help = "Remove the route's path from the start of each request's path.", .apply = &set_strip_prefix,
     .reload = &reload_routes},
    {.key = "task.route_option", .flag = "--route-option", .type = Type::kList, .concerns = Concerns::kTask,
     .scope = SettingScope::kService, .unit = kRouteOptionUnit, .otherwise = "none",
     .example = "[\"sticky=true\", \"timeout=5m\"]",
     .help = "What the routes need, such as sticky=true, auth=NAME, redirect_from=HOST or timeout=5m.",
     .apply = &set_route_options, .reload = &reload_routes},
    {.key = "task.protocol", .flag = "--protocol", .type = Type::kChoice, .concerns = Concerns::kTask,
     .scope = SettingScope::kService, .unit = "http1|h2|https", .fallback = "http1", .example = "\"h2\"",
     .help = "What HAProxy speaks to the worker: h2 is for gRPC, and https for a worker with TLS.",
     .apply = &set_choice<&Service::protocol>},
    {.key = "task.listen", .flag = "--listen", .concerns = Concerns::kTask, .scope = SettingScope::kService,
     .unit = "[ADDRESS:]PORT|off", .fallback = "0", .example = "\"0.0.0.0:8080\"",
     .help = "The service's port; 0 picks one, off is for a job worker. 0.0.0.0 keeps it open on public addresses.",
     .apply = &set_listen},
    {.key = "task.refuse_unsafe_port", .type = Type::kChoice, .concerns = Concerns::kTask, .unit = kFalseOrTrue,
     .fallback = "true", .example = "false",
     .help = "Do not serve a route on a port in doubt, or a protected one on a port that cannot be closed.",
     .apply = &set_read<&read_bool, &Config::task, &Task::refuses_unsafe_port>},
    {.key = "task.attach", .flag = "--attach", .concerns = Concerns::kTask, .unit = "[ADDRESS:]PORT",
     .otherwise = "start a worker", .example = "\"9000\"",
     .help = "Attach to a server listening here, instead of running a command.",
     .apply = &set_read<&read_attach, &Config::task, &Task::attach>},
    {.key = "task.attach_timeout", .type = Type::kDuration, .concerns = Concerns::kTask, .unit = kTime,
     .otherwise = "no limit", .example = "\"60s\"",
     .help = "Time for an attached server to become ready; then the task exits 75.", .least = 100 * kMs, .most = kDay,
     .apply = &set_duration<&Config::task, &Task::attach_timeout>},
    {.key = "task.weight", .flag = "--weight", .type = Type::kInteger, .concerns = Concerns::kTask, .unit = "NUMBER",
     .fallback = "100", .example = "100", .help = "Server weight in HAProxy.", .least = 1, .most = 256,
     .apply = &set_integer<&Config::task, &Task::weight>},
    {.key = "task.adaptive_weight", .type = Type::kChoice, .concerns = Concerns::kTask, .unit = kFalseOrTrue,
     .fallback = "false", .example = "true", .help = "Lower the weight while connections wait to be accepted.",
     .apply = &set_read<&read_bool, &Config::task, &Task::adaptive_weight>},
    {.key = "task.warm_up", .flag = "--warm-up", .type = Type::kDuration, .concerns = Concerns::kTask, .unit = kTime,
     .fallback = "0s", .example = "\"30s\"",
     .help = "How long a new worker gets only as many requests as it keeps up with.",
     .most = WarmUp::kSecondsMax * kSecond, .apply = &set_duration<&Config::task, &Task::warm_up>},
    {.key = "task.backup", .type = Type::kChoice, .concerns = Concerns::kTask, .unit = kFalseOrTrue,
     .fallback = "false", .example = "true", .help = "Get requests only while no other server can.",
     .apply = &set_read<&read_bool, &Config::task, &Task::backup>},
    {.key = "task.service", .flag = "--service", .type = Type::kServices, .concerns = Concerns::kTask,
     .unit = "name=NAME,backend=BACKEND,listen=ADDRESS:PORT,weight=NUMBER,health=HOW", .otherwise = "one, from [task]",
     .example = "[{ name = \"http\", backend = [\"web\", \"mobile\"] }, "
                "{ name = \"grpc\", backend = \"grpc\", protocol = \"h2\" }]",
     .help = "A listener with its own backends, instead of task.listen; only name is required.",
     .most = kTaskServicesMax, .apply = &set_services},
    {.key = "task.drain_timeout", .flag = "--drain-timeout", .type = Type::kDuration, .unit = kTime,
     .otherwise = "task.stop_timeout less 2 s", .example = "\"30s\"",
     .help = "Maximum time from SIGTERM to exit, if shorter than the platform allows.", .least = kSecond, .most = kDay,
     .apply = &set_duration<&Config::task, &Task::drain_timeout>},
    // The default is the time that ECS and Kubernetes allow by default.
    {.key = "task.stop_timeout", .flag = "--stop-timeout", .type = Type::kDuration, .unit = kTime, .fallback = "30s",
     .example = "\"120s\"", .help = "The platform's time between SIGTERM and SIGKILL; shoal uses all but 2 s.",
     .least = 3 * kSecond, .most = kDay, .apply = &set_duration<&Config::task, &Task::stop_timeout>},
    {.key = "task.drain_on", .type = Type::kList, .concerns = Concerns::kTask, .unit = "SIGNAL", .otherwise = "none",
     .example = "[\"SIGQUIT\", \"SIGWINCH\"]", .help = "Signals that start a drain, besides SIGTERM and SIGINT.",
     .apply = &set_list<&read_signal, &Config::task, &Task::drain_on>},
    {.key = "task.advertise_port", .type = Type::kInteger, .concerns = Concerns::kTask, .scope = SettingScope::kService,
     .unit = "PORT", .otherwise = "the bound port", .example = "8080",
     .help = "Port for HAProxy to use, behind a port mapping.", .least = 1, .most = 65535,
     .apply = &set_integer<&Service::advertise_port>},

    {.key = "worker.command", .flag = "--worker", .type = Type::kCommand, .concerns = Concerns::kTask,
     .unit = "COMMAND ARGS...", .otherwise = "required without task.attach", .example = "[\"./server\", \"--fd={fd}\"]",
     .help = "Worker command; {addr}, {port}, {fd} and {state_directory} are substituted, {{ is a brace.",
     .apply = &set_command, .reload = &reload_field<&Config::worker, &Worker::command>},
    {.key = "worker.before", .type = Type::kCommand, .concerns = Concerns::kTask, .unit = "JSON-ARRAY",
     .otherwise = "none", .example = "[\"./manage.py\", \"migrate\"]",
     .help = "Command that must succeed before the first start and each renewal.", .apply = &set_before,
     .reload = &reload_field<&Config::worker, &Worker::before>},
    {.key = "worker.before_timeout", .type = Type::kDuration, .concerns = Concerns::kTask, .unit = kTime,
     .fallback = "10m", .example = "\"1h\"", .help = "Timeout of worker.before.", .least = 100 * kMs, .most = kDay,
     .apply = &set_duration<&Config::worker, &Worker::before_timeout>,
     .reload = &reload_field<&Config::worker, &Worker::before_timeout>},
    {.key = "worker.dir", .concerns = Concerns::kTask, .unit = "DIRECTORY", .otherwise = "shoal's own",
     .example = "\"/srv/app/current\"", .help = "Working directory of the worker and its checks.",
     .apply = &set_text<&check_file_path, &Config::worker, &Worker::dir>,
     .reload = &reload_field<&Config::worker, &Worker::dir>},
    {.key = "worker.env", .type = Type::kTags, .concerns = Concerns::kTask, .holds_variables = true,
     .unit = "NAME=VALUE", .otherwise = "none", .example = "{ NODE_ENV = \"production\" }",
     .help = "Variables for the worker and its checks, with the placeholders of worker.command.",
     .apply = &set_variables, .reload = &reload_field<&Config::worker, &Worker::env>},
    {.key = "worker.env_reload", .type = Type::kChoice, .concerns = Concerns::kTask, .unit = "merge|replace",
     .fallback = "merge", .example = "\"replace\"",
     .help = "replace: a reload removes every variable that the service manager does not set.",
     .apply = &set_choice<&Config::worker, &Worker::env_reload>,
     .reload = &reload_field<&Config::worker, &Worker::env_reload>},
    {.key = "worker.socket", .flag = "--worker-socket", .type = Type::kChoice, .concerns = Concerns::kTask,
     .unit = "auto|pass|reserve|reserve-close", .fallback = "auto", .example = "\"reserve\"",
     .help = "pass: the worker inherits the listener; reserve: it binds PORT; auto: shoal finds out.",
     .apply = &set_choice<&Config::worker, &Worker::socket>},
    {.key = "worker.ready", .flag = "--ready", .concerns = Concerns::kTask,
     .unit = "auto|notify|http:/PATH|tcp|delay:TIME|command", .fallback = "auto", .example = "\"http:/healthz\"",
     .help = "Readiness check: accept (auto), sd_notify, HTTP, TCP, a delay or a command.",
     .apply = &set_read<&read_ready, &Config::worker>},
    {.key = "worker.ready_port", .concerns = Concerns::kTask, .unit = "PORT|SERVICE", .otherwise = "the service's port",
     .example = "8081", .help = "Port for HTTP or TCP readiness checks.", .apply = &set_check},
    {.key = "worker.ready_host", .concerns = Concerns::kTask, .unit = "HOST", .otherwise = "the address and port",
     .example = "\"www.example.com\"", .help = "Host header for HTTP readiness checks.", .apply = &set_check},
    {.key = "worker.ready_status", .type = Type::kList, .concerns = Concerns::kTask, .unit = kStatusesUnit,
     .fallback = "200-399", .example = "[\"200-299\", \"401\"]", .help = "Statuses that pass HTTP readiness checks.",
     .apply = &set_check},
    {.key = "worker.ready_command", .type = Type::kCommand, .concerns = Concerns::kTask, .unit = "JSON-ARRAY",
     .otherwise = "none", .example = "[\"./check\", \"{port}\"]",
     .help = "Readiness command, run without a shell; 0 means ready.", .apply = &set_check},
    {.key = "worker.ready_check_timeout", .type = Type::kDuration, .concerns = Concerns::kTask, .unit = kTime,
     .fallback = "5s", .example = "\"30s\"", .help = "Timeout of one readiness check.", .least = 50 * kMs,
     .most = kHour, .apply = &set_duration<&Config::worker, &Worker::ready_check_timeout>},
    // A much shorter default would stop workers that start slowly. A longer one would delay reporting a stuck worker.
    {.key = "worker.ready_timeout", .type = Type::kDuration, .concerns = Concerns::kTask, .unit = kTime,
     .fallback = "60s", .example = "\"60s\"",
     .help = "Startup timeout; then the task exits 75, or restarts the worker.", .least = 100 * kMs, .most = kDay,
     .apply = &set_duration<&Config::worker, &Worker::ready_timeout>,
     .reload = &reload_field<&Config::worker, &Worker::ready_timeout>},
    {.key = "worker.health", .flag = "--health", .concerns = Concerns::kTask,
     .unit = "off|http:/PATH|tcp|queue|command", .fallback = "off", .example = "\"http:/healthz\"",
     .help = "Health check; an unhealthy worker leaves rotation until it recovers.",
     .apply = &set_read<&read_health, &Config::worker>},
    {.key = "worker.health_port", .concerns = Concerns::kTask, .unit = "PORT|SERVICE",
     .otherwise = "the service's port", .example = "8081", .help = "Port for HTTP or TCP health checks.",
     .apply = &set_check},
    {.key = "worker.health_host", .concerns = Concerns::kTask, .unit = "HOST", .otherwise = "the address and port",
     .example = "\"www.example.com\"", .help = "Host header for HTTP health checks.", .apply = &set_check},
    {.key = "worker.health_status", .type = Type::kList, .concerns = Concerns::kTask, .unit = kStatusesUnit,
     .fallback = "200-399", .example = "[\"200-299\", \"401\"]", .help = "Statuses that pass HTTP health checks.",
     .apply = &set_check},
    {.key = "worker.health_command", .type = Type::kCommand, .concerns = Concerns::kTask, .unit = "JSON-ARRAY",
     .otherwise = "none", .example = "[\"./check\", \"{port}\"]",
     .help = "Health command, run without a shell; 0 means healthy.", .apply = &set_check},
    // With the next four defaults, a hung worker leaves rotation within about 9 s (three pauses and three timeouts),
    // and a single slow response does not remove a healthy worker.
    {.key = "worker.health_interval", .type = Type::kDuration, .concerns = Concerns::kTask, .unit = kTime,
     .fallback = "2s", .example = "\"2s\"", .help = "Pause between health checks.", .least = 100 * kMs, .most = kHour,
     .apply = &set_duration<&Config::worker, &Worker::health_interval>},
    {.key = "worker.health_timeout", .type = Type::kDuration, .concerns = Concerns::kTask, .unit = kTime,
     .fallback = "1s", .example = "\"5s\"", .help = "Timeout of one health check.", .least = 50 * kMs, .most = kHour,
     .apply = &set_duration<&Config::worker, &Worker::health_timeout>},
    {.key = "worker.health_rise", .type = Type::kInteger, .concerns = Concerns::kTask, .unit = "NUMBER",
     .fallback = "2", .example = "2", .help = "Consecutive successes to become healthy.", .least = 1, .most = 100,
     .apply = &set_integer<&Config::worker, &Worker::health_rise>},
    {.key = "worker.health_fall", .type = Type::kInteger, .concerns = Concerns::kTask, .unit = "NUMBER",
     .fallback = "3", .example = "3", .help = "Consecutive failures to become unhealthy.", .least = 1, .most = 100,
     .apply = &set_integer<&Config::worker, &Worker::health_fall>},
    {.key = "worker.health_action", .type = Type::kChoice, .concerns = Concerns::kTask, .unit = "withdraw|restart",
     .fallback = "withdraw", .example = "\"restart\"",
     .help = "Take an unhealthy worker out of rotation, or restart it.",
     .apply = &set_choice<&Config::worker, &Worker::health_action>},
    {.key = "worker.stop_signal", .concerns = Concerns::kTask, .unit = "SIGNAL", .fallback = "SIGTERM",
     .example = "\"SIGQUIT\"", .help = "Signal that stops the worker; nginx needs SIGQUIT.",
     .apply = &set_read<&read_signal, &Config::worker, &Worker::stop_signal>},
    {.key = "worker.signal_scope", .type = Type::kChoice, .concerns = Concerns::kTask, .unit = "group|leader",
     .fallback = "group", .example = "\"leader\"", .help = "Signal the worker's process group, or only its leader.",
     .apply = &set_choice<&Config::worker, &Worker::signal_scope>},
    {.key = "worker.restart", .flag = "--restart", .type = Type::kChoice, .concerns = Concerns::kTask,
     .unit = "never|on-failure|always|once-ready", .fallback = "never", .example = "\"on-failure\"",
     .help = "When to restart an exited worker instead of exiting; the unit shoal-task@ has once-ready.",
     .apply = &set_choice<&Config::worker, &Worker::restart>,
     .reload = &reload_field<&Config::worker, &Worker::restart>},
    {.key = "worker.backlog_wait", .type = Type::kDuration, .concerns = Concerns::kTask, .unit = kTime,
     .fallback = "0s", .example = "\"2s\"",
     .help = "How long a crashed worker stays in rotation, queueing connections for its replacement.",
     .most = 10 * kMinute, .apply = &set_duration<&Config::worker, &Worker::backlog_wait>},
    {.key = "worker.on_hup", .type = Type::kChoice, .concerns = Concerns::kTask, .unit = "renew|forward",
     .otherwise = "renew; forward with reserve or reserve-close", .example = "\"forward\"",
     .help = "On SIGHUP, start a new worker generation, or forward the signal.",
     .apply = &set_choice<&Config::worker, &Worker::on_hup>},
    {.key = "worker.renewal", .type = Type::kChoice, .concerns = Concerns::kTask, .unit = "auto|overlap|stop-first",
     .fallback = "auto", .example = "\"stop-first\"",
     .help = "Start a new worker beside the old one, or stop the old one first; auto overlaps if it can.",
     .apply = &set_choice<&Config::worker, &Worker::renewal>,
     .reload = &reload_field<&Config::worker, &Worker::renewal>},
    {.key = "worker.probation", .type = Type::kDuration, .concerns = Concerns::kTask, .unit = kTime,
     .fallback = "10s", .example = "\"30s\"",
     .help = "How long a new worker is watched before the old one is given up; 0s: no probation.",
     .most = 10 * kMinute, .apply = &set_duration<&Config::worker, &Worker::probation>,
     .reload = &reload_field<&Config::worker, &Worker::probation>},
    {.key = "worker.log", .type = Type::kChoice, .concerns = Concerns::kTask, .unit = "inherit|wrap",
     .fallback = "inherit", .example = "\"wrap\"", .help = "wrap: log each line of worker output as an event.",
     .apply = &set_choice<&Config::worker, &Worker::log>},
    {.key = "worker.terminal", .type = Type::kChoice, .concerns = Concerns::kTask, .unit = kFalseOrTrue,
     .fallback = "false", .example = "true", .help = "Let the worker read shoal's terminal; Ctrl-C still drains.",
     .apply = &set_read<&read_bool, &Config::worker, &Worker::terminal>},

    {.key = "health.min_proxies", .type = Type::kInteger, .concerns = Concerns::kTask, .unit = "NUMBER",
     .fallback = "1", .example = "2",
     .help = "HAProxies that must have the task in rotation before shoal health first passes; 0: readiness suffices.",
     .most = 64, .apply = &set_integer<&Config::health, &Health::min_proxies>},
    {.key = "health.any_of", .type = Type::kList, .concerns = Concerns::kTask, .unit = "BACKEND", .otherwise = "none",
     .example = "[\"primary\", \"replica\"]",
     .help = "The task needs to pass HAProxy's check in only one of these backends.",
     .most = kTaskBackendsMax, .apply = &set_list<&read_pool_name, &Config::health, &Health::any_of>},

    {.key = "control.socket", .unit = "PATH|@NAME|off",
     .otherwise = "/run/shoal/<role>-<gossip port>.sock, else @shoal/<role>-<gossip port>",
     .example = "\"/run/shoal/web.sock\"",
     .help = "Socket for shoal status and other commands; @ marks an abstract name.",
     .apply = &set_read<&read_control_socket, &Config::control>},

    {.key = "http.bind", .flag = "--http", .unit = "PORT|ADDRESS[:PORT]|off", .fallback = "off",
     .example = "\"127.0.0.1:7980\"",
     .help = "Read-only HTTP server for metrics, health and status; a bare port binds loopback.",
     .apply = &set_read<&read_http_bind, &Config::http, &Http::bind>},

    {.key = "metrics.cloudwatch_namespace", .concerns = Concerns::kSidecar, .unit = "NAMESPACE", .otherwise = "off",
     .example = "\"shoal/production\"",
     .help = "Write each backend's traffic to stderr as CloudWatch metrics in this namespace.",
     .apply = &set_text<&check_cloudwatch_namespace, &Config::metrics, &Metrics::cloudwatch_namespace>},
    {.key = "metrics.cloudwatch_interval", .type = Type::kDuration, .concerns = Concerns::kSidecar, .unit = kTime,
     .fallback = "60s", .example = "\"60s\"",
     .help = "Time that each line of CloudWatch metrics covers; it must divide a minute.", .least = 1000 * kMs,
     .most = 60'000 * kMs, .apply = &set_cloudwatch_interval},

    {.key = "rpc.bind", .unit = "ADDRESS[:PORT]|off", .fallback = "off", .example = "\"127.0.0.1:7373\"",
     .help = "serf RPC address; requires rpc.auth_key unless on loopback.",
     .apply = &set_read<&read_rpc_bind, &Config::rpc, &Rpc::bind>},
    {.key = "rpc.auth_key", .flag = "-", .secret = true, .unit = "TEXT", .otherwise = "none",
     .example = "\"a long secret\"", .help = "Key that RPC clients must send (SERF_RPC_AUTH).",
     .apply = &set_text<&check_auth_key, &Config::rpc, &Rpc::auth_key>},

    {.key = "log.level", .flag = "--log-level", .type = Type::kChoice, .unit = "debug|info|warn|error",
     .fallback = "info", .example = "\"debug\"", .help = "Minimum level to log.",
     .apply = &set_choice<&Config::log, &LogSettings::level>,
     .reload = &reload_field<&Config::log, &LogSettings::level>},
    {.key = "log.format", .flag = "--log-format", .type = Type::kChoice, .unit = "auto|text|json", .fallback = "auto",
     .example = "\"json\"", .help = "Log format; auto is text on a terminal, otherwise JSON.",
     .apply = &set_choice<&Config::log, &LogSettings::format>},
};
// clang-format on

/// Returns the table with its aliases completed. An alias that gives only `key`, `help` and `same_as` inherits its
/// other fields from the row above it.
constexpr auto with_whole_aliases() {
  auto rows = std::to_array(kWrittenRows);
  for (std::size_t i = 1; i < rows.size(); ++i) {
    const Setting alias = rows[i];
    if (alias.same_as != rows[i - 1].key || !alias.unit.empty()) continue;
    rows[i] = rows[i - 1];
    rows[i].key = alias.key;
    rows[i].help = alias.help;
    rows[i].same_as = alias.same_as;
  }
  return rows;
}

constexpr auto kSettings = with_whole_aliases();

}  // namespace

std::span<const Setting> settings() { return kSettings; }

}  // namespace shoal::config
