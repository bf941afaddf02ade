#include "config/settings.h"

#include <algorithm>
#include <array>
#include <type_traits>

#include "config/attach.h"
#include "config/limits.h"
#include "config/member_rules.h"
#include "config/runtime_socket.h"
#include "config/server_options.h"
#include "config/services.h"
#include "config/shares.h"
#include "config/text.h"
#include "config/values.h"
#include "config/words.h"

namespace shoal::config {
namespace {

// --- From words to fields. Each gives what is wrong, empty when all is well. -----------------------------------------

/// The field at the end of a path of members: at<&Config::gossip, &Gossip::timing>(config).
template <auto... kPath>
auto& at(Config& config) {
  return (config.*....*kPath);
}

template <auto... kPath>
std::string set_duration(const Setting& setting, const Words& words, Config& config) {
  const auto duration = parse_duration(words[0]);
  if (!duration) {
    const bool is_number = !words[0].empty() && words[0].find_first_not_of("0123456789") == std::string::npos;
    return is_number ? "has no unit; write it as " + words[0] + "s or " + words[0] + "ms"
                     : std::string("is not a duration; write it as 500ms, 30s or 1m30s");
  }
  if (duration->count() < setting.least || duration->count() > setting.most) {
    return "must be from " + duration_text(Duration(setting.least)) + " to " + duration_text(Duration(setting.most));
  }
  at<kPath...>(config) = *duration;
  return {};
}

template <auto... kPath>
std::string set_integer(const Setting& setting, const Words& words, Config& config) {
  std::int64_t number = 0;
  if (const std::string wrong = read_integer(words[0], setting.least, setting.most, number); !wrong.empty()) {
    const bool has_separator = words[0].find_first_of(".,' ") != std::string::npos;
    return wrong + (has_separator ? ", written in digits alone" : "");
  }
  auto& field = at<kPath...>(config);
  if constexpr (std::is_integral_v<std::remove_reference_t<decltype(field)>>) {
    field = static_cast<std::remove_reference_t<decltype(field)>>(number);
  } else {
    field = static_cast<typename std::remove_reference_t<decltype(field)>::value_type>(number);
  }
  return {};
}

/// The enumerators stand in the order of the choices in `unit`.
template <auto... kPath>
std::string set_choice(const Setting& setting, const Words& words, Config& config) {
  const auto choices = split(setting.unit, '|');
  const auto found = std::find(choices.begin(), choices.end(), words[0]);
  if (found == choices.end()) {
    std::string all;
    for (const std::string_view choice : choices) all += (all.empty() ? "" : ", ") + std::string(choice);
    return "is none of " + all + did_you_mean(nearest(words[0], choices));
  }
  auto& field = at<kPath...>(config);
  using Field = std::remove_reference_t<decltype(field)>;
  if constexpr (std::is_enum_v<Field>) {
    field = static_cast<Field>(found - choices.begin());
  } else {
    field = static_cast<typename Field::value_type>(found - choices.begin());
  }
  return {};
}

template <std::string (*kCheck)(std::string_view), auto... kPath>
std::string set_text(const Setting&, const Words& words, Config& config) {
  if (std::string wrong = kCheck(words[0]); !wrong.empty()) return wrong;
  at<kPath...>(config) = words[0];
  return {};
}

/// For values with a reader of their own: read(text, field).
template <auto kRead, auto... kPath>
std::string set_read(const Setting&, const Words& words, Config& config) {
  return kRead(words[0], at<kPath...>(config));
}

std::string check_length(const Setting& setting, const Words& words) {
  return check_entry_count(words.size(), setting.most == 0 ? kListEntriesMax : static_cast<std::size_t>(setting.most));
}

template <auto kRead, auto... kPath>
std::string set_list(const Setting& setting, const Words& words, Config& config) {
  if (std::string wrong = check_length(setting, words); !wrong.empty()) return wrong;
  auto& list = at<kPath...>(config);
  list.clear();
  for (const std::string& word : words) {
    typename std::remove_reference_t<decltype(list)>::value_type item;
    if (std::string wrong = kRead(word, item); !wrong.empty()) return in_quotes(word) + " " + wrong;
    list.push_back(std::move(item));
  }
  return {};
}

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

std::string read_percent(std::string_view text, std::uint32_t& out) {
  const auto whole = whole_number(text.substr(0, !text.empty() && text.back() == '%' ? text.size() - 1 : text.size()));
  std::int64_t number = 0;
  if (!whole || !read_integer(*whole, 0, 100, number).empty()) return "is not a percentage; write it as 0% to 100%";
  out = static_cast<std::uint32_t>(number);
  return {};
}

std::string set_tags(const Setting&, const Words& words, Config& config) {
  if (const std::string wrong = check_entry_count(words.size(), kNodeTagsMax); !wrong.empty())
    return wrong + ", and together they have to fit into 512 bytes";
  config.node.tags.clear();
  for (const std::string& word : words) {
    Tag tag;
    if (std::string wrong = read_tag(word, tag); !wrong.empty()) return in_quotes(word) + " " + wrong;
    for (const Tag& other : config.node.tags) {
      if (other.name == tag.name) return "has the tag " + in_quotes(tag.name) + " twice";
    }
    config.node.tags.push_back(std::move(tag));
  }
  return {};
}

std::string set_sockets(const Setting&, const Words& words, Config& config) {
  if (words.empty() || words.size() > kSocketsMax) return "must be 1 to 8 sockets, one for each HAProxy";
  config.haproxy.sockets.clear();
  for (const std::string& word : words) {
    RuntimeSocket socket;
    if (std::string wrong = read_runtime_socket(word, socket); !wrong.empty()) return in_quotes(word) + " " + wrong;
    for (const RuntimeSocket& other : config.haproxy.sockets) {
      if (other.text == socket.text) return "has " + in_quotes(word) + " twice; each HAProxy is named once";
    }
    config.haproxy.sockets.push_back(std::move(socket));
  }
  return {};
}

/// Options for a single backend are put in place by load(), which knows the backend.
std::string check_backend_options(const Setting&, const Words& words, Config&) {
  std::string clean;
  return check_server_options(words[0], clean);
}

std::string check_backend_members(const Setting& setting, const Words& words, Config&) {
  PoolMembers members;
  const std::string wrong = check_length(setting, words);
  return wrong.empty() ? read_member_rules(words, members) : wrong;
}

std::string check_backend_eject(const Setting&, const Words& words, Config&) {
  bool eject = false;
  return read_bool(words[0], eject);
}

std::string set_advertise_port(const Setting& setting, const Words& words, Config& config) {
  return set_integer<&Config::task, &Task::advertise_port>(setting, words, config);
}

std::string set_services(const Setting&, const Words& words, Config& config) {
  return read_services(words, config.task.services);
}

/// HAProxy's own words are passed on untouched: no placeholders.
std::string set_haproxy_command(const Setting&, const Words& words, Config& config) {
  if (std::string wrong = check_argv(words); !wrong.empty()) return wrong;
  if (std::find(words.begin() + 1, words.end(), "-D") != words.end())
    return "has -D, which sends HAProxy into the background, out of shoal's sight; write -W -db in its place";
  config.haproxy.command = words;
  return {};
}

std::string set_reload_command(const Setting&, const Words& words, Config& config) {
  config.haproxy.reload_command = words;
  return check_argv(words);
}

std::string set_command(const Setting&, const Words& words, Config& config) {
  config.worker.command = words;
  return check_command(words);
}

std::string set_check(const Setting& setting, const Words& words, Config& config) {
  Check& check = setting.key.starts_with("worker.ready") ? config.worker.ready_check : config.worker.health_check;
  return read_check(setting.key.substr(setting.key.rfind('_') + 1), words, check);
}

// --- The table. ------------------------------------------------------------------------------------------------------

constexpr std::int64_t kMs = 1'000'000;
constexpr std::int64_t kSecond = 1'000 * kMs;
constexpr std::int64_t kMinute = 60 * kSecond;
constexpr std::int64_t kHour = 60 * kMinute;
constexpr std::int64_t kDay = 24 * kHour;
constexpr std::string_view kTime = "DURATION";

// What haproxy.server_options recommends: an L4 check (an L7 check with short timeouts empties a backend of busy
// single-threaded workers), quick second thoughts, and connection reuse, which HAProxy 2.6 otherwise loses.
constexpr std::string_view kServerOptions =
    "check inter 2s fastinter 200 downinter 200 rise 1 fall 3 pool-max-conn -1 pool-purge-delay 5s observe layer4 "
    "error-limit 5 on-error mark-down";

constexpr std::array kSettings = {
    Setting{"role", "-", Type::kChoice, Concerns::kBoth, false, "sidecar|task", "", "what the subcommand says",
            "\"task\"", "What this process is; the subcommand says the same.", 0, 0, &set_choice<&Config::role>},

    Setting{"node.name", "--node", Type::kText, Concerns::kBoth, false, "NAME", "", "node-<hostname>-<5 hex digits>",
            "\"web-1\"", "Name in the cluster; must differ at each start.", 0, 0,
            &set_text<&check_node_name, &Config::node, &Node::name>},
    Setting{"node.tags", "--tag", Type::kTags, Concerns::kBoth, false, "NAME=VALUE", "", "no further tags",
            "{ zone = \"a\" }", "Further serf tags; role, state, shoal and wish are shoal's own.", 0, 0, &set_tags},
    Setting{"node.ecs_tags", "", Type::kChoice, Concerns::kBoth, false, kFalseOrTrue, "false", "", "true",
            "On ECS: the tags zone and version come from the task's metadata, unless node.tags has them.", 0, 0,
            &set_read<&read_bool, &Config::node, &Node::ecs_tags>},

    Setting{"gossip.enabled", "", Type::kChoice, Concerns::kBoth, false, kFalseOrTrue, "true", "", "false",
            "false: no gossip at all; tasks and sidecars meet in etcd alone.", 0, 0,
            &set_read<&read_bool, &Config::gossip, &Gossip::enabled>},
    Setting{"gossip.bind", "--bind", Type::kText, Concerns::kBoth, false, "ADDRESS[:PORT]", "",
            "sidecar 0.0.0.0:7946; task 0.0.0.0 and the first free port of 7947 to 7999, else any", "\"0.0.0.0:7946\"",
            "Where gossip listens, UDP and TCP; [::] takes both families, and is the default on an IPv6-only host.", 0,
            0, &set_read<&read_bind, &Config::gossip, &Gossip::bind>},
    Setting{"gossip.advertise", "--advertise", Type::kText, Concerns::kBoth, false, "ADDRESS|INTERFACE|CIDR|auto",
            "auto", "", "\"10.0.0.5\"", "The address that other members connect to; auto: that of the route to a seed.",
            0, 0, &set_read<&read_advertise, &Config::gossip, &Gossip::advertise>},
    Setting{"gossip.join", "--join", Type::kList, Concerns::kBoth, false, "HOST[:PORT]|srv:NAME", "",
            "no seeds: wait to be joined", "[\"haproxy.internal\", \"srv:shoal.internal\"]",
            "Seeds: members to join the cluster through.", 0, 64,
            &set_list<&read_seed, &Config::gossip, &Gossip::join>},
    Setting{"gossip.profile", "--profile", Type::kChoice, Concerns::kBoth, false, "lan|wan|local", "lan", "", "\"wan\"",
            "Set of timings; use the same on all members.", 0, 0, &set_choice<&Config::gossip, &Gossip::profile>},
    Setting{"gossip.members_max", "", Type::kInteger, Concerns::kBoth, false, "NUMBER", "10000", "", "10000",
            "Members that memory is reserved for; above it they are refused and counted.", 16, 100'000,
            &set_integer<&Config::gossip, &Gossip::members_max>},
    Setting{"gossip.reap_after", "", Type::kDuration, Concerns::kBoth, false, kTime, "10m", "", "\"10m\"",
            "Failed and left members are forgotten after this.", kMinute, 30 * kDay,
            &set_duration<&Config::gossip, &Gossip::reap_after>},
    Setting{"gossip.allow", "--allow", Type::kList, Concerns::kBoth, false, "CIDR", "", "all addresses",
            "[\"10.0.0.0/8\"]", "Addresses that may be a member.", 0, 32,
            &set_list<&read_cidr, &Config::gossip, &Gossip::allow>},
    Setting{"gossip.key", "-", Type::kText, Concerns::kBoth, true, "BASE64", "", "gossip is not encrypted",
            "\"T9jncgl9mbLus+baTTa7q7nPSUrXwbDi2dhbtqir37s=\"",
            "AES key of the cluster, 16, 24 or 32 bytes; shoal keygen makes one. Never a flag.", 0, 0,
            &set_read<&read_key, &Config::gossip, &Gossip::key>},
    Setting{"gossip.keyring_file", "-", Type::kText, Concerns::kBoth, false, "PATH", "", "gossip is not encrypted",
            "\"/var/lib/shoal/keyring.json\"",
            "serf's keyring, in the place of gossip.key; rewritten by shoal keys. Never a flag.", 0, 0,
            &set_text<&check_file_path, &Config::gossip, &Gossip::keyring_file>},
    Setting{"gossip.label", "", Type::kText, Concerns::kBoth, false, "TEXT", "", "no label", "\"blue\"",
            "Members with different labels ignore each other; serf agents have none.", 0, 0,
            &set_text<&check_label, &Config::gossip, &Gossip::label>},
    Setting{"gossip.snapshot_dir", "--snapshot-dir", Type::kText, Concerns::kBoth, false, "PATH|off", "",
            "sidecar ./serf-snapshots; task off", "\"./serf-snapshots\"",
            "Keeps <role>.snapshot there, serf's file, to find the members again after a restart.", 0, 0,
            &set_read<&read_snapshot_dir, &Config::gossip, &Gossip::snapshot_dir>},

    Setting{"gossip.timing.probe_interval", "", Type::kDuration, Concerns::kBoth, false, kTime, "",
            "lan 1s, wan 5s, local 1s", "\"1s\"", "Time between two probes.", 50 * kMs, kMinute,
            &set_duration<&Config::gossip, &Gossip::timing, &Timing::probe_interval>},
    Setting{"gossip.timing.probe_timeout", "", Type::kDuration, Concerns::kBoth, false, kTime, "",
            "lan 500ms, wan 3s, local 200ms", "\"500ms\"", "Wait for an ack before others are asked to probe.",
            10 * kMs, kMinute, &set_duration<&Config::gossip, &Gossip::timing, &Timing::probe_timeout>},
    Setting{"gossip.timing.indirect_checks", "", Type::kInteger, Concerns::kBoth, false, "NUMBER", "",
            "lan 3, wan 3, local 1", "3", "Members asked to probe for us when an ack is late.", 0, 16,
            &set_integer<&Config::gossip, &Gossip::timing, &Timing::indirect_checks>},
    Setting{"gossip.timing.suspicion_mult", "", Type::kInteger, Concerns::kBoth, false, "NUMBER", "",
            "lan 4, wan 6, local 3", "4", "Shortest suspicion, in probe intervals per log10 of the members.", 1, 100,
            &set_integer<&Config::gossip, &Gossip::timing, &Timing::suspicion_mult>},
    Setting{"gossip.timing.suspicion_max_mult", "", Type::kInteger, Concerns::kBoth, false, "NUMBER", "", "6", "6",
            "Longest suspicion, in shortest ones.", 1, 100,
            &set_integer<&Config::gossip, &Gossip::timing, &Timing::suspicion_max_mult>},
    Setting{"gossip.timing.awareness_max", "", Type::kInteger, Concerns::kBoth, false, "NUMBER", "", "8", "8",
            "How far bad local health may stretch the probe timings; 1 is off.", 1, 64,
            &set_integer<&Config::gossip, &Gossip::timing, &Timing::awareness_max>},
    Setting{"gossip.timing.gossip_interval", "", Type::kDuration, Concerns::kBoth, false, kTime, "",
            "lan 200ms, wan 500ms, local 100ms", "\"200ms\"", "Time between two rounds of gossip.", 10 * kMs, kMinute,
            &set_duration<&Config::gossip, &Gossip::timing, &Timing::gossip_interval>},
    Setting{"gossip.timing.gossip_nodes", "", Type::kInteger, Concerns::kBoth, false, "NUMBER", "",
            "lan 3, wan 4, local 3", "3", "Members told in one round.", 1, 16,
            &set_integer<&Config::gossip, &Gossip::timing, &Timing::gossip_nodes>},
    Setting{"gossip.timing.retransmit_mult", "", Type::kInteger, Concerns::kBoth, false, "NUMBER", "",
            "lan 4, wan 4, local 2", "4", "How often each message is sent, times log10 of the members.", 1, 32,
            &set_integer<&Config::gossip, &Gossip::timing, &Timing::retransmit_mult>},
    Setting{"gossip.timing.push_pull_interval", "", Type::kDuration, Concerns::kBoth, false, kTime, "",
            "lan 30s, wan 60s, local 15s", "\"30s\"", "Time between two full exchanges of state.", kSecond, kHour,
            &set_duration<&Config::gossip, &Gossip::timing, &Timing::push_pull_interval>},
    Setting{"gossip.timing.tcp_timeout", "", Type::kDuration, Concerns::kBoth, false, kTime, "",
            "lan 10s, wan 30s, local 1s", "\"10s\"", "Longest full exchange of state.", 100 * kMs, 5 * kMinute,
            &set_duration<&Config::gossip, &Gossip::timing, &Timing::tcp_timeout>},
    Setting{"gossip.timing.dead_gossip_time", "", Type::kDuration, Concerns::kBoth, false, kTime, "",
            "lan 30s, wan 60s, local 15s", "\"30s\"",
            "How long dead members still get gossip, so that a living one can object.", kSecond, kHour,
            &set_duration<&Config::gossip, &Gossip::timing, &Timing::dead_gossip_time>},

    Setting{"etcd.endpoints", "", Type::kList, Concerns::kBoth, false, "URL|HOST[:PORT]", "",
            "etcd is not used; ETCD_ENDPOINTS counts, too", "[\"http://etcd1:2379\", \"http://etcd2:2379\"]",
            "Members of an etcd v3 cluster that keeps the backends; https:// for TLS.", 0, 16,
            &set_list<&read_etcd_endpoint, &Config::etcd, &Etcd::endpoints>},
    Setting{"etcd.prefix", "", Type::kText, Concerns::kBoth, false, "PREFIX", "/services/backend/", "",
            "\"/services/web/\"", "Keys below it are backends; a task's own is PREFIX and its node's name.", 0, 0,
            &set_text<&check_etcd_prefix, &Config::etcd, &Etcd::prefix>},
    Setting{"etcd.ttl", "", Type::kDuration, Concerns::kTask, false, kTime, "10s", "", "\"10s\"",
            "How long the key of a task that died stays in etcd.", 2 * kSecond, kHour,
            &set_duration<&Config::etcd, &Etcd::ttl>},
    Setting{"etcd.value", "", Type::kChoice, Concerns::kTask, false, "address|json", "address", "", "\"json\"",
            "What a task writes: IP:PORT alone, or JSON with its backend, weight and state.", 0, 0,
            &set_choice<&Config::etcd, &Etcd::value>},
    Setting{"etcd.user", "", Type::kText, Concerns::kBoth, false, "NAME", "", "no user", "\"shoal\"",
            "etcd's user, where it asks for one; etcd.password_file has the password.", 0, 0,
            &set_text<&check_etcd_user, &Config::etcd, &Etcd::user>},
    Setting{"etcd.password_file", "", Type::kText, Concerns::kBoth, false, "FILE", "", "no password",
            "\"/run/secrets/etcd-password\"", "The file that holds the user's password.", 0, 0,
            &set_text<&check_file_path, &Config::etcd, &Etcd::password_file>},
    Setting{"etcd.ca_file", "", Type::kText, Concerns::kBoth, false, "FILE", "", "the system's certificates",
            "\"/etc/shoal/etcd-ca.pem\"", "The certificate authorities for etcd's certificate, for https://.", 0, 0,
            &set_text<&check_file_path, &Config::etcd, &Etcd::ca_file>},
    Setting{"etcd.cert_file", "", Type::kText, Concerns::kBoth, false, "FILE", "", "none is shown",
            "\"/etc/shoal/etcd-client.pem\"", "The client certificate that etcd is shown; with etcd.key_file.", 0, 0,
            &set_text<&check_file_path, &Config::etcd, &Etcd::cert_file>},
    Setting{"etcd.key_file", "", Type::kText, Concerns::kBoth, false, "FILE", "", "none",
            "\"/etc/shoal/etcd-client.key\"", "The client certificate's private key.", 0, 0,
            &set_text<&check_file_path, &Config::etcd, &Etcd::key_file>},

    Setting{"haproxy.socket", "--haproxy-socket", Type::kList, Concerns::kSidecar, false, "SOCKET",
            "/var/run/haproxy/admin.sock", "", "[\"/run/haproxy-a.sock\", \"ipv4@127.0.0.1:9999\"]",
            "HAProxy's runtime socket, level admin; up to 8, one for each HAProxy.", 0, 0, &set_sockets},
    Setting{"haproxy.mode", "", Type::kChoice, Concerns::kSidecar, false, "runtime|reload|render", "runtime", "",
            "\"reload\"", "Servers are set through the socket; by a written file and a reload; or only written.", 0, 0,
            &set_choice<&Config::haproxy, &Haproxy::mode>},
    Setting{"haproxy.template", "", Type::kText, Concerns::kSidecar, false, "FILE", "", "no file is written",
            "\"/etc/haproxy/haproxy.cfg.template\"", "haproxy.cfg with a marker where the servers belong.", 0, 0,
            &set_text<&check_file_path, &Config::haproxy, &Haproxy::template_file>},
    Setting{"haproxy.config_file", "", Type::kText, Concerns::kSidecar, false, "FILE", "", "no file is written",
            "\"/etc/haproxy/haproxy.cfg\"", "The file that is written from haproxy.template with the servers in it.", 0,
            0, &set_text<&check_file_path, &Config::haproxy, &Haproxy::config_file>},
    Setting{"haproxy.config_paths", "", Type::kList, Concerns::kSidecar, false, "PATH", "", "those that HAProxy names",
            "[\"/etc/haproxy/haproxy.cfg\", \"/etc/haproxy/conf.d\"]",
            "HAProxy's files and directories in the order of its -f, by the paths that the sidecar can read.", 0, 64,
            &set_list<&read_file_path, &Config::haproxy, &Haproxy::config_paths>},
    Setting{"haproxy.reload_command", "-", Type::kCommand, Concerns::kSidecar, false, "COMMAND ARGS...", "",
            "HAProxy's master is told", "[\"systemctl\", \"reload\", \"haproxy\"]",
            "What reloads HAProxy with mode = \"reload\", where shoal cannot reach its master.", 0, 0,
            &set_reload_command},
    Setting{"haproxy.backend", "--haproxy-backend", Type::kText, Concerns::kSidecar, false, "BACKEND", "shoal", "",
            "\"web\"", "The backend for a task that names none.", 0, 0,
            &set_text<&check_pool_name, &Config::haproxy, &Haproxy::backend>},
    Setting{"haproxy.default_backend", "-", Type::kText, Concerns::kSidecar, false, "BACKEND", "", "haproxy.backend",
            "\"web\"",
            "Another name of haproxy.backend; only in the file, where TOML does not let that stand beside "
            "[haproxy.backend.NAME].",
            0, 0, &set_text<&check_pool_name, &Config::haproxy, &Haproxy::backend>, "haproxy.backend"},
    Setting{"haproxy.backends", "", Type::kList, Concerns::kSidecar, false, "BACKEND", "",
            "every backend that HAProxy has", "[\"shoal\", \"api\"]", "Backends that tasks may join.", 0, 64,
            &set_list<&read_pool_name, &Config::haproxy, &Haproxy::backends>},
    Setting{"haproxy.adopt", "", Type::kList, Concerns::kSidecar, false, "SERVER", "", "none", "[\"c1\", \"node-*\"]",
            "Servers not made by shoal that it may replace where they have a task's address.", 0, 64,
            &set_list<&read_server_pattern, &Config::haproxy, &Haproxy::adopt>},
    Setting{"haproxy.server_options", "", Type::kText, Concerns::kSidecar, false, "OPTIONS", kServerOptions, "",
            "\"check inter 2s rise 1 fall 3\"", "Appended to add server; keywords from a list, values checked.", 0, 0,
            &set_read<&check_server_options, &Config::haproxy, &Haproxy::server_options>},
    Setting{"haproxy.inherit_default_server", "", Type::kChoice, Concerns::kSidecar, false, kFalseOrTrue, "false", "",
            "true", "Added servers also get the options of their backend's default-server lines.", 0, 0,
            &set_read<&read_bool, &Config::haproxy, &Haproxy::inherit_default_server>},
    Setting{"haproxy.backend.NAME.server_options", "-", Type::kText, Concerns::kSidecar, false, "OPTIONS", "",
            "haproxy.server_options", "\"check inter 1s maxconn 100\"",
            "The same for the backend NAME alone; only in the file.", 0, 0, &check_backend_options},
    Setting{"haproxy.pool.NAME.server_options", "-", Type::kText, Concerns::kSidecar, false, "OPTIONS", "",
            "haproxy.server_options", "\"check inter 1s maxconn 100\"",
            "Another name of haproxy.backend.NAME.server_options.", 0, 0, &check_backend_options,
            "haproxy.backend.NAME.server_options"},
    Setting{kMembersKey, "-", Type::kList, Concerns::kSidecar, false, kMemberRule, "", "any member",
            "[\"10.1.0.0/16\", \"tag team=web\"]",
            "Who may join the backend NAME, by address or tag, one is enough; an empty list: nobody. Only in the file.",
            0, 64, &check_backend_members},
    Setting{"haproxy.pool.NAME.members", "-", Type::kList, Concerns::kSidecar, false, kMemberRule, "", "any member",
            "[\"10.1.0.0/16\", \"tag team=web\"]", "Another name of haproxy.backend.NAME.members.", 0, 64,
            &check_backend_members, kMembersKey},
    Setting{"haproxy.method", "", Type::kChoice, Concerns::kSidecar, false, "auto|dynamic|slots", "auto", "",
            "\"slots\"", "Servers are added, or slots of server-template filled; auto: where none can be added.", 0, 0,
            &set_choice<&Config::haproxy, &Haproxy::method>},
    Setting{"haproxy.verify", "", Type::kChoice, Concerns::kSidecar, false, "connect|check|none", "connect", "",
            "\"check\"", "Before the first request: connect once, wait for HAProxy's own check, or nothing.", 0, 0,
            &set_choice<&Config::haproxy, &Haproxy::verify>},
    Setting{"haproxy.server_prefix", "", Type::kText, Concerns::kSidecar, false, "PREFIX", "shoal-", "", "\"shoal-\"",
            "Names of shoal's own servers begin with it; others are never changed.", 0, 0,
            &set_text<&check_server_prefix, &Config::haproxy, &Haproxy::server_prefix>},
    Setting{"haproxy.reconcile_interval", "", Type::kDuration, Concerns::kSidecar, false, kTime, "5s", "", "\"5s\"",
            "Time between two full comparisons with HAProxy's table.", 100 * kMs, kHour,
            &set_duration<&Config::haproxy, &Haproxy::reconcile_interval>},
    Setting{"haproxy.grace", "", Type::kDuration, Concerns::kSidecar, false, kTime, "30s", "", "\"30s\"",
            "How long a failed task's server stays in maintenance before it is deleted.", 10 * kSecond, kDay,
            &set_duration<&Config::haproxy, &Haproxy::grace>},
    Setting{"haproxy.state_file", "", Type::kText, Concerns::kSidecar, false, "FILE", "", "none is kept",
            "\"/var/lib/shoal/pool.json\"",
            "The last known servers, used after a restart until gossip has found the tasks.", 0, 0,
            &set_text<&check_file_path, &Config::haproxy, &Haproxy::state_file>},
    Setting{"haproxy.command", "-", Type::kCommand, Concerns::kSidecar, false, "COMMAND ARGS...", "",
            "HAProxy is started by somebody else",
            "[\"haproxy\", \"-W\", \"-db\", \"-f\", \"/etc/haproxy/haproxy.cfg\"]",
            "HAProxy, started and supervised by shoal; on the command line after --.", 0, 0, &set_haproxy_command},
    Setting{"haproxy.removal_floor", "", Type::kText, Concerns::kSidecar, false, "PERCENT", "50%", "", "\"50%\"",
            "Share of a backend that stays in rotation although its tasks failed, unless they refuse connections.", 0,
            0, &set_read<&read_percent, &Config::haproxy, &Haproxy::removal_floor>},
    Setting{"haproxy.eject", "", Type::kChoice, Concerns::kSidecar, false, kFalseOrTrue, "false", "", "true",
            "A server that fails far more requests than its peers, or answers none, leaves rotation for a while.", 0, 0,
            &set_read<&read_bool, &Config::haproxy, &Haproxy::eject>},
    Setting{kBackendEjectKey, "-", Type::kChoice, Concerns::kSidecar, false, kFalseOrTrue, "", "haproxy.eject", "true",
            "The same for the backend NAME alone; only in the file.", 0, 0, &check_backend_eject},
    Setting{"haproxy.pool.NAME.eject", "-", Type::kChoice, Concerns::kSidecar, false, kFalseOrTrue, "", "haproxy.eject",
            "true", "Another name of haproxy.backend.NAME.eject.", 0, 0, &check_backend_eject, kBackendEjectKey},
    Setting{kSharesKey, "", Type::kList, Concerns::kSidecar, false, kBackendAndRule, "", "no rules",
            "[\"api version=v2 5%\"]", "Rules for shares of requests, in force while no command has set one.", 0, 64,
            &set_shares},
    Setting{kBackendShareKey, "-", Type::kText, Concerns::kSidecar, false, "TAG=VALUE PERCENT", "", "no rule",
            "\"version=v2 5%\"", "The same for the backend NAME alone; only in the file.", 0, 0, &check_backend_share},
    Setting{"haproxy.pool.NAME.share", "-", Type::kText, Concerns::kSidecar, false, "TAG=VALUE PERCENT", "", "no rule",
            "\"version=v2 5%\"", "Another name of haproxy.backend.NAME.share.", 0, 0, &check_backend_share,
            kBackendShareKey},
    Setting{"haproxy.accept_shares", "", Type::kChoice, Concerns::kSidecar, false, kFalseOrTrue, "true", "", "false",
            "Rules that shoal share and shoal rollout set are applied and passed on.", 0, 0,
            &set_read<&read_bool, &Config::haproxy, &Haproxy::accept_shares>},
    Setting{kPreferKey, "", Type::kText, Concerns::kSidecar, false, "TAG", "", "no tasks are preferred", "\"zone\"",
            "Requests stay with tasks that have the sidecar's own value of this tag.", 0, 0, &set_preferred_tag},
    Setting{"haproxy.dry_run", "", Type::kChoice, Concerns::kSidecar, false, kFalseOrTrue, "false", "", "true",
            "Logs the commands that HAProxy would get, and sends none.", 0, 0,
            &set_read<&read_bool, &Config::haproxy, &Haproxy::dry_run>},

    Setting{"sidecar.solicit_interval", "--solicit-interval", Type::kDuration, Concerns::kSidecar, false, kTime, "30s",
            "", "\"30s\"", "How often tasks whose announcement is not confirmed are asked for it again.", 100 * kMs,
            kHour, &set_duration<&Config::sidecar, &Sidecar::solicit_interval>},

    Setting{"task.backend", "--backend", Type::kText, Concerns::kTask, false, "BACKEND", "",
            "the sidecar's haproxy.backend", "\"web\"", "The backend to join.", 0, 0,
            &set_read<&read_task_pool, &Config::task, &Task::backend>},
    Setting{"task.listen", "--listen", Type::kText, Concerns::kTask, false, "ADDRESS:PORT", "0.0.0.0:0", "",
            "\"0.0.0.0:8080\"", "The service socket, given to the worker; port 0: any free port.", 0, 0,
            &set_read<&read_listen, &Config::task, &Task::listen>},
    Setting{"task.attach", "--attach", Type::kText, Concerns::kTask, false, "[ADDRESS:]PORT", "", "a worker is started",
            "\"9000\"", "Where a server listens that shoal does not start; instead of a command.", 0, 0,
            &set_read<&read_attach, &Config::task, &Task::attach>},
    Setting{"task.weight", "--weight", Type::kInteger, Concerns::kTask, false, "NUMBER", "100", "", "100",
            "Weight in HAProxy, 1 to 256.", 1, 256, &set_integer<&Config::task, &Task::weight>},
    Setting{"task.adaptive_weight", "", Type::kChoice, Concerns::kTask, false, kFalseOrTrue, "false", "", "true",
            "Lowers the weight while connections wait to be accepted.", 0, 0,
            &set_read<&read_bool, &Config::task, &Task::adaptive_weight>},
    Setting{"task.service", "--service", Type::kServices, Concerns::kTask, false,
            "name=NAME,backend=BACKEND,listen=ADDRESS:PORT,weight=NUMBER,health=HOW", "", "one, as [task] has it",
            "[{ name = \"http\", backend = [\"web\", \"mobile\"] }, { name = \"grpc\", backend = \"grpc\" }]",
            "A listening socket with its own backends, instead of task.listen; only name is needed.", 0,
            kTaskServicesMax, &set_services},
    Setting{"task.drain_timeout", "--drain-timeout", Type::kDuration, Concerns::kBoth, false, kTime, "",
            "task.stop_timeout less 2 s", "\"30s\"",
            "Longest time from SIGTERM to exit, if it should be less than the platform allows.", kSecond, kDay,
            &set_duration<&Config::task, &Task::drain_timeout>},
    Setting{"task.stop_timeout", "--stop-timeout", Type::kDuration, Concerns::kBoth, false, kTime, "30s", "",
            "\"120s\"", "Time that the platform allows between SIGTERM and SIGKILL; shoal uses all but 2 s.",
            3 * kSecond, kDay, &set_duration<&Config::task, &Task::stop_timeout>},
    Setting{"task.drain_on", "", Type::kList, Concerns::kTask, false, "SIGNAL", "", "SIGTERM and SIGINT alone",
            "[\"SIGQUIT\", \"SIGWINCH\"]",
            "Further signals that drain as SIGTERM does, for platforms that stop with another one.", 0, 0,
            &set_list<&read_signal, &Config::task, &Task::drain_on>},
    Setting{"task.advertise_port", "", Type::kInteger, Concerns::kTask, false, "PORT", "", "the bound port", "8080",
            "The service port that the proxy must use, where it differs.", 1, 65535, &set_advertise_port},

    Setting{"worker.command", "--worker", Type::kCommand, Concerns::kTask, false, "COMMAND ARGS...", "",
            "an error for a task", "[\"./server\", \"--fd={fd}\"]",
            "The worker; {addr}, {port}, {fd} are filled in, {{ is a brace.", 0, 0, &set_command},
    Setting{"worker.socket", "--worker-socket", Type::kChoice, Concerns::kTask, false, "pass|reserve|reserve-close",
            "pass", "", "\"reserve\"", "pass: the worker inherits the listener; else it binds SHOAL_PORT itself.", 0, 0,
            &set_choice<&Config::worker, &Worker::socket>},
    Setting{"worker.ready", "--ready", Type::kText, Concerns::kTask, false,
            "auto|notify|http:/PATH|tcp|delay:TIME|command", "auto", "", "\"http:/healthz\"",
            "Ready when it accepts (auto), and has said READY=1, had its time, or passes a check.", 0, 0,
            &set_read<&read_ready, &Config::worker>},
    Setting{"worker.ready_port", "", Type::kText, Concerns::kTask, false, "PORT|SERVICE", "", "the service's port",
            "8081", "Where an http: or tcp ready check connects.", 0, 0, &set_check},
    Setting{"worker.ready_host", "", Type::kText, Concerns::kTask, false, "HOST", "", "the address and port",
            "\"www.example.com\"", "The Host header of an http: ready check.", 0, 0, &set_check},
    Setting{"worker.ready_status", "", Type::kList, Concerns::kTask, false, kStatusesUnit, "200-399", "",
            "[\"200-299\", \"401\"]", "The statuses with which an http: ready check passes.", 0, 0, &set_check},
    Setting{"worker.ready_command", "", Type::kCommand, Concerns::kTask, false, "JSON-ARRAY", "", "none",
            "[\"./check\", \"{port}\"]", "A program that exits with 0 once the worker is ready; no shell.", 0, 0,
            &set_check},
    Setting{"worker.ready_check_timeout", "", Type::kDuration, Concerns::kTask, false, kTime, "5s", "", "\"30s\"",
            "Time for one ready check; a command is killed then.", 50 * kMs, kHour,
            &set_duration<&Config::worker, &Worker::ready_check_timeout>},
    Setting{"worker.ready_timeout", "", Type::kDuration, Concerns::kTask, false, kTime, "60s", "", "\"60s\"",
            "A worker that is not ready by then is stopped; the task exits 75, or restarts it.", 100 * kMs, kDay,
            &set_duration<&Config::worker, &Worker::ready_timeout>},
    Setting{"worker.health", "--health", Type::kText, Concerns::kTask, false, "off|http:/PATH|tcp|queue|command", "off",
            "", "\"http:/healthz\"", "Watches the ready worker; unhealthy, it is out of rotation until it recovers.", 0,
            0, &set_read<&read_health, &Config::worker>},
    Setting{"worker.health_port", "", Type::kText, Concerns::kTask, false, "PORT|SERVICE", "", "the service's port",
            "8081", "Where an http: or tcp health check connects.", 0, 0, &set_check},
    Setting{"worker.health_host", "", Type::kText, Concerns::kTask, false, "HOST", "", "the address and port",
            "\"www.example.com\"", "The Host header of an http: health check.", 0, 0, &set_check},
    Setting{"worker.health_status", "", Type::kList, Concerns::kTask, false, kStatusesUnit, "200-399", "",
            "[\"200-299\", \"401\"]", "The statuses with which an http: health check passes.", 0, 0, &set_check},
    Setting{"worker.health_command", "", Type::kCommand, Concerns::kTask, false, "JSON-ARRAY", "", "none",
            "[\"./check\", \"{port}\"]", "A program that exits with 0 while the worker is healthy; no shell.", 0, 0,
            &set_check},
    Setting{"worker.health_interval", "", Type::kDuration, Concerns::kTask, false, kTime, "2s", "", "\"2s\"",
            "Time from the end of one health check to the next.", 100 * kMs, kHour,
            &set_duration<&Config::worker, &Worker::health_interval>},
    Setting{"worker.health_timeout", "", Type::kDuration, Concerns::kTask, false, kTime, "1s", "", "\"5s\"",
            "An answer later than this is a failure.", 50 * kMs, kHour,
            &set_duration<&Config::worker, &Worker::health_timeout>},
    Setting{"worker.health_rise", "", Type::kInteger, Concerns::kTask, false, "NUMBER", "2", "", "2",
            "Successes in a row that bring an unhealthy worker back.", 1, 100,
            &set_integer<&Config::worker, &Worker::health_rise>},
    Setting{"worker.health_fall", "", Type::kInteger, Concerns::kTask, false, "NUMBER", "3", "", "3",
            "Failures in a row that make a worker unhealthy.", 1, 100,
            &set_integer<&Config::worker, &Worker::health_fall>},
    Setting{"worker.health_action", "", Type::kChoice, Concerns::kTask, false, "withdraw|restart", "withdraw", "",
            "\"restart\"", "An unhealthy worker is taken out of rotation, or restarted.", 0, 0,
            &set_choice<&Config::worker, &Worker::health_action>},
    Setting{"worker.stop_signal", "", Type::kText, Concerns::kTask, false, "SIGNAL", "SIGTERM", "", "\"SIGQUIT\"",
            "Asks the worker to stop; nginx wants SIGQUIT.", 0, 0,
            &set_read<&read_signal, &Config::worker, &Worker::stop_signal>},
    Setting{"worker.signal_scope", "", Type::kChoice, Concerns::kTask, false, "group|leader", "group", "", "\"leader\"",
            "Who gets the worker's signals: its process group, or only the worker.", 0, 0,
            &set_choice<&Config::worker, &Worker::signal_scope>},
    Setting{"worker.restart", "--restart", Type::kChoice, Concerns::kTask, false, "never|on-failure|always", "never",
            "", "\"on-failure\"", "Whether a worker that has ended is restarted, instead of ending the task.", 0, 0,
            &set_choice<&Config::worker, &Worker::restart>},
    Setting{"worker.backlog_wait", "", Type::kDuration, Concerns::kTask, false, kTime, "0s", "", "\"2s\"",
            "How long a crashed worker stays in rotation; clients wait for the new one meanwhile.", 0, 10 * kMinute,
            &set_duration<&Config::worker, &Worker::backlog_wait>},
    Setting{"worker.on_hup", "", Type::kChoice, Concerns::kTask, false, "renew|forward", "",
            "renew; forward where the worker binds its port itself", "\"forward\"",
            "SIGHUP starts a new generation of the worker, or is passed on to it.", 0, 0,
            &set_choice<&Config::worker, &Worker::on_hup>},
    Setting{"worker.log", "", Type::kChoice, Concerns::kTask, false, "inherit|wrap", "inherit", "", "\"wrap\"",
            "wrap: each line that the worker writes becomes a line of shoal's own log.", 0, 0,
            &set_choice<&Config::worker, &Worker::log>},
    Setting{"worker.terminal", "", Type::kChoice, Concerns::kTask, false, kFalseOrTrue, "false", "", "true",
            "The worker may read the terminal that shoal was started on; Ctrl-C still drains.", 0, 0,
            &set_read<&read_bool, &Config::worker, &Worker::terminal>},

    Setting{"health.min_proxies", "", Type::kInteger, Concerns::kTask, false, "NUMBER", "1", "", "2",
            "shoal health: red until the task has been in rotation in so many HAProxies at once; 0: until it is ready.",
            0, 64, &set_integer<&Config::health, &Health::min_proxies>},

    Setting{"control.socket", "", Type::kText, Concerns::kBoth, false, "PATH|@NAME|off", "",
            "/run/shoal/<role>-<gossip port>.sock, else @shoal/<role>-<gossip port>", "\"/run/shoal/web.sock\"",
            "Where shoal members, shoal keys and the like reach this process; @ is an abstract name.", 0, 0,
            &set_read<&read_control_socket, &Config::control>},

    Setting{"http.bind", "--http", Type::kText, Concerns::kBoth, false, "PORT|ADDRESS[:PORT]|off", "off", "",
            "\"127.0.0.1:7980\"",
            "Metrics, health, status and a page over HTTP; a port alone: for this machine. It only reads.", 0, 0,
            &set_read<&read_http_bind, &Config::http, &Http::bind>},

    Setting{"rpc.bind", "", Type::kText, Concerns::kBoth, false, "ADDRESS[:PORT]|off", "off", "", "\"127.0.0.1:7373\"",
            "serf's own RPC, for serf members -rpc-addr=...; beyond loopback it needs rpc.auth_key.", 0, 0,
            &set_read<&read_rpc_bind, &Config::rpc, &Rpc::bind>},
    Setting{"rpc.auth_key", "-", Type::kText, Concerns::kBoth, true, "TEXT", "", "none is asked for",
            "\"a long secret\"", "The key that clients of rpc.bind must send (SERF_RPC_AUTH). Never a flag.", 0, 0,
            &set_text<&check_auth_key, &Config::rpc, &Rpc::auth_key>},

    Setting{"log.level", "--log-level", Type::kChoice, Concerns::kBoth, false, "debug|info|warn|error", "info", "",
            "\"debug\"", "Lines below it are not written.", 0, 0, &set_choice<&Config::log, &LogSettings::level>},
    Setting{"log.format", "--log-format", Type::kChoice, Concerns::kBoth, false, "auto|text|json", "auto", "",
            "\"json\"", "auto: text on a terminal, else JSON.", 0, 0, &set_choice<&Config::log, &LogSettings::format>},
};

constexpr std::array kFutureKeys = {
    FutureKey{"haproxy.allow_addr", "", "a task's server has the task's own address"},
};

}  // namespace

std::span<const Setting> settings() { return kSettings; }

std::span<const FutureKey> future_keys() { return kFutureKeys; }

}  // namespace shoal::config
