#include "config/load.h"

#include <algorithm>
#include <set>
#include <utility>

#include "base/stop_time.h"
#include "base/token_text.h"
#include "base/variables.h"
#include "config/attach.h"
#include "config/backend_roles.h"
#include "config/checks.h"
#include "config/environment.h"
#include "config/local.h"
#include "config/member_rules.h"
#include "config/placeholders.h"
#include "config/portless.h"
#include "config/proxy.h"
#include "config/server_options.h"
#include "config/route_options.h"
#include "config/service_keys.h"
#include "config/services.h"
#include "config/shares.h"
#include "config/text.h"
#include "config/toml_loader.h"
#include "config/trust.h"
#include "config/unit_names.h"
#include "config/values.h"
#include "config/variables.h"
#include "config/words.h"
#include "config/worker_socket.h"

namespace shoal::config {
namespace {

/// Fills one Loaded from the Sources, step by step in the order of run().
class Loader {
 public:
  explicit Loader(const Sources& sources) : sources_(sources) {}

  Loaded run() {
    read_sources();
    settle_role();
    settle_command();
    settle_etcd_endpoints();
    add_local_default();
    for (const Setting& setting : settings()) settle(setting);
    settle_pools();
    warn_about_other_role();
    settle_proxy(sources_, out_);
    settle_trust(sources_, out_);
    warn_about_words();
    fill_node_name();
    fill_bind();
    fill_snapshot_dir();
    fill_drain_timeout();
    check_keys();
    check_etcd();
    check_config_file();
    check_rpc();
    check_timing();
    check_pools();
    check_members();
    check_prefer();
    check_options_in_use();
    check_advertise();
    check_services();
    check_task();
    if (out_.config.role != Role::kSidecar) check_probes();
    settle_local(out_);
    settle_keyless_gossip(out_);
    if (out_.errors.size() >= kProblemsMax) {
      out_.errors.resize(kProblemsMax);
      out_.errors.push_back({{}, {}, "there may be more errors; correct these first"});
    }
    if (out_.warnings.size() > kProblemsMax) {
      const std::size_t more = out_.warnings.size() - kProblemsMax;
      out_.warnings.resize(kProblemsMax);
      out_.warnings.push_back({{}, {}, "there are " + std::to_string(more) + " more warnings; correct these first"});
    }
    for (const Problem& warning : out_.warnings) out_.config.warnings.push_back(warning.text);
    return std::move(out_);
  }

 private:
  void read_sources() {
    if (!sources_.file_name.empty() && !sources_.file_text) {
      out_.errors.push_back({sources_.file_name,
                             {},
                             abridged(sources_.file_name) + ": cannot be read: " + abridged(sources_.file_error) +
                                 "; name the settings file after -c"});
    } else if (sources_.file_text) {
      load_toml(sources_.file_name, *sources_.file_text, given_, out_.errors);
      out_.is_file_empty = given_.empty() && out_.errors.empty();
    }
    take_etcd_endpoints();
    load_environment(sources_.environment, given_, out_.errors, out_.warnings);
    given_.insert(given_.end(), sources_.flags.begin(), sources_.flags.end());
    given_.insert(given_.begin(), sources_.implied.begin(), sources_.implied.end());
    std::erase_if(given_, [this](Given& given) {
      const std::string wrong = tidy_words(*given.setting, given.words);
      if (!wrong.empty()) error(given, wrong);
      return !wrong.empty();
    });
  }

  /// etcd's own variable is the weakest of all sources. A task's worker may have it for other ends, so there it counts
  /// only beside another setting that speaks of etcd.
  void take_etcd_endpoints() {
    constexpr std::string_view kName = "ETCD_ENDPOINTS";
    for (const std::string& variable : sources_.environment) {
      if (variable.substr(0, kName.size() + 1) != std::string(kName) + "=") continue;
      Given one{find_setting("etcd.endpoints"), {}, {}, Origin{Origin::Kind::kEnvironment, std::string(kName), 0}};
      const std::string_view value = std::string_view(variable).substr(kName.size() + 1);
      if (!unquoted(value).empty() && words_from_text(*one.setting, value, one.words).empty()) etcd_endpoints_ = one;
    }
  }

  void settle_etcd_endpoints() {
    if (!etcd_endpoints_ || last_given(*find_setting("etcd.endpoints")) != nullptr) return;
    const Given* role = last_given(*find_setting("role"));
    const bool is_sidecar = role != nullptr && role->words[0] != to_text(Role::kTask);
    const bool speaks_of_etcd = std::any_of(given_.begin(), given_.end(), [](const Given& given) {
      return given.setting->key.substr(0, 5) == "etcd." || given.setting->key == "gossip.enabled";
    });
    if (is_sidecar || speaks_of_etcd) given_.insert(given_.begin(), *etcd_endpoints_);
  }

  /// The last one wins, for sources were read from the weakest to the strongest.
  [[nodiscard]] const Given* last_given(const Setting& setting) const {
    for (auto it = given_.rbegin(); it != given_.rend(); ++it) {
      if (&main_row(*it->setting) == &setting) return &*it;
    }
    return nullptr;
  }
  [[nodiscard]] const Given* value_of(std::string_view key) const { return out_.value_of(key); }
  [[nodiscard]] static bool is_default(const Given* value) {
    return value == nullptr || value->origin.kind == Origin::Kind::kDefault;
  }
  /// Set to something other than the default. A file made by `config print` spells out every default.
  [[nodiscard]] static bool is_changed(const Given* value) {
    return !is_default(value) && (value->words.size() != 1 || value->words[0] != value->setting->fallback);
  }

  void error(const Given& given, std::string_view what) { out_.errors.push_back(problem_with(given, what)); }
  void warn(const Given& given, std::string_view what) { out_.warnings.push_back(problem_with(given, what)); }
  void error_unset(std::string_view key, std::string_view what) {
    out_.errors.push_back({{}, std::string(key), std::string(key) + " is not set: " + std::string(what)});
  }
  void warn_unset(std::string_view key, std::string_view what) {
    out_.warnings.push_back({{}, std::string(key), std::string(key) + " is not set: " + std::string(what)});
  }

  void settle_role() {
    const Setting& row = *find_setting("role");
    if (sources_.role) {
      const std::string said(to_text(*sources_.role));
      for (const Given& given : given_) {
        if (given.setting != &row || given.words[0] == said) continue;
        error(given, "differs from the command, which says " + said + "; remove one of the two");
      }
      std::erase_if(given_, [&](const Given& given) { return given.setting == &row; });
      given_.push_back(Given{&row, {}, {said}, Origin{Origin::Kind::kFlag, "shoal " + said, 0}});
    } else if (sources_.role_needed && last_given(row) == nullptr) {
      error_unset("role",
                  "write `shoal sidecar` or `shoal task`, or role = \"sidecar\" or \"task\" in the file; or proxy");
    }
  }

  /// What stands after -- is the worker's command unless the file alone knows that this is a sidecar.
  void settle_command() {
    const Given* role = last_given(*find_setting("role"));
    if (role == nullptr || role->words[0] == to_text(Role::kTask)) return;
    for (Given& given : given_) {
      if (given.setting->key == "worker.command" && given.origin.name == kAfterDashes)
        given.setting = find_setting("haproxy.command");
    }
  }

  void add_local_default() {
    if (sources_.is_local) given_.insert(given_.begin(), Given{find_setting("node.local"), {}, {"true"}, {}});
  }

  /// A flag that sets one variable or route option must not remove the others that the file sets.
  [[nodiscard]] Words words_of_all_sources(const Setting& setting, void (*merge)(const Words&, Words&)) const {
    Words words;
    for (const Given& given : given_) {
      if (given.setting == &setting) merge(given.words, words);
    }
    return words;
  }

  void settle(const Setting& setting) {
    if (is_of_one_backend(setting) || !setting.same_as.empty()) return;
    Given value;
    if (const Given* given = last_given(setting)) {
      value = *given;
      if (setting.holds_variables) value.words = words_of_all_sources(setting, merge_variables);
      if (setting.unit == kRouteOptionUnit) value.words = words_of_all_sources(setting, merge_route_options);
    } else if (!setting.fallback.empty()) {
      value.setting = &setting;
      const std::string wrong = words_from_text(setting, setting.fallback, value.words);
      SHOAL_ASSERT(wrong.empty());
    } else {
      return;
    }
    // A token would get into logs, gossip or DNS as a name, a tag or a seed.
    const bool is_command = setting.type == Type::kCommand && !value.words.empty();
    const bool has_stray_token = is_command ? value.words[0].starts_with(kTokenPrefix) && has_token(value.words[0])
                                            : std::any_of(value.words.begin(), value.words.end(), has_token);
    const std::string wrong = has_stray_token && !setting.secret && !setting.holds_variables
                                  ? "is a token; put it into SHOAL_TOKEN, or into the file that --token-file names"
                                  : setting.apply(setting, value.words, {out_.config});
    if (!wrong.empty()) error(value, wrong);
    out_.values.push_back(std::move(value));
  }

  void settle_pools() {
    for (const Given& given : given_) {
      if (!is_of_one_backend(*given.setting)) continue;
      if (const std::string wrong = check_pool_name(given.pool); !wrong.empty())
        error(given, in_quotes(given.pool) + " " + wrong);
      const Setting& setting = main_row(*given.setting);
      if (setting.key == kBackendShareKey && has_backend_share(out_.config.haproxy.backend_shares, given.pool))
        warn(given, "has no effect: haproxy.shares has a rule for this backend");
      const std::string wrong = setting.apply(setting, given.words, {out_.config, given.pool});
      if (!wrong.empty()) error(given, wrong);
      out_.values.push_back(given);
    }
  }

  void warn_about_other_role() {
    if (!out_.config.role) return;
    const Role role = *out_.config.role;
    for (const Given& value : out_.values) {
      if (is_default(&value) || concerns_role(*value.setting, role)) continue;
      const std::string what = "has no effect in a " + std::string(to_text(role));
      if (value.origin.kind == Origin::Kind::kFlag) {
        error(value, what + "; leave the flag out");
      } else {
        warn(value, what);
      }
    }
  }

  void warn_about_words() {
    for (const Given& value : out_.values) {
      if (is_default(&value)) continue;
      for (const std::string_view warning : warnings_about_words(*value.setting, value.words)) warn(value, warning);
    }
  }

  void fill_node_name() {
    if (!out_.config.node.name.empty()) return;
    // Room for the 12 further characters; a host name has at most 64 bytes on Linux.
    std::string host = sources_.hostname.substr(0, 200);
    std::replace_if(
        host.begin(), host.end(),
        [](char c) {
          return has_control_bytes({&c, 1});
        },
        '_');
    if (host.empty()) host = "localhost";
    std::string& name = out_.config.node.name;
    if (out_.config.role == Role::kTask) name = node_name_of_unit(shipped_unit(), host, sources_.random_hex);
    if (name.empty()) name = "node-" + host + "-" + sources_.random_hex;
  }

  /// Returns the name of the unit shoal-task@NAME in which this process runs, or "".
  [[nodiscard]] std::string_view shipped_unit() const { return variable_in(sources_.environment, "SHOAL_UNIT_NAME"); }

  void fill_bind() {
    Bind& bind = out_.config.gossip.bind;
    if (value_of("gossip.bind") == nullptr) bind.addr = IpAddress::v4(0, 0, 0, 0);
    // Many tasks share a host, one sidecar has it to itself: only a task looks for a free port.
    if (!bind.port && out_.config.role != Role::kTask) bind.port = kGossipPort;
  }

  void fill_snapshot_dir() {
    // A task's name and disk are gone with it, so it keeps a snapshot only where one is asked for.
    if (value_of("gossip.snapshot_dir") == nullptr && out_.config.role == Role::kSidecar && !out_.config.proxy.is_on)
      out_.config.gossip.snapshot_dir = "./serf-snapshots";
  }

  /// One number is enough: what the platform gives.
  void fill_drain_timeout() {
    Task& task = out_.config.task;
    const Given* drain = value_of("task.drain_timeout");
    if (drain == nullptr) {
      task.drain_timeout = task.stop_timeout - kPlatformReserve;
      out_.derived.push_back(Given{find_setting("task.drain_timeout"), {}, {duration_text(task.drain_timeout)}, {}});
    } else if (task.drain_timeout > task.stop_timeout) {
      warn(*drain, "is capped by task.stop_timeout, " + duration_text(task.stop_timeout) +
                       "; set only task.stop_timeout, to the platform's time between SIGTERM and SIGKILL");
    }
  }

  void check_keys() {
    const Given* key = value_of("gossip.key");
    const Given* file = value_of("gossip.keyring_file");
    if (key == nullptr || file == nullptr) return;
    error(*key, "gossip.keyring_file is set too (" + to_text(file->origin) +
                    "), and it already holds the keys; drop gossip.key (the first key of the file is used to encrypt)");
  }

  /// One of a pair without the other.
  void check_pair(std::string_view one, std::string_view other) {
    const Given* first = value_of(one);
    const Given* second = value_of(other);
    if ((first == nullptr) == (second == nullptr)) return;
    const bool is_first = first != nullptr;
    error(is_first ? *first : *second, "needs " + std::string(is_first ? other : one) + " as well");
  }

  void check_etcd() {
    const Etcd& etcd = out_.config.etcd;
    check_pair("etcd.user", "etcd.password_file");
    check_pair("etcd.cert_file", "etcd.key_file");
    const Given* enabled = value_of("gossip.enabled");
    if (etcd.endpoints.empty()) {
      if (!out_.config.gossip.enabled) {
        error(*enabled,
              "leaves no way for tasks and sidecars to find each other; set etcd.endpoints, or enable gossip");
      }
      for (const Given& value : out_.values) {
        if (is_changed(&value) && value.setting->key.substr(0, 5) == "etcd." && value.setting->key != "etcd.endpoints")
          warn(value, "has no effect: etcd.endpoints is not set");
      }
      return;
    }
    const bool any_tls = std::any_of(etcd.endpoints.begin(), etcd.endpoints.end(), [](const auto& e) { return e.tls; });
    for (const char* key : {"etcd.ca_file", "etcd.cert_file"}) {
      const Given* given = value_of(key);
      if (given != nullptr && !any_tls)
        warn(*given, "has no effect: no address in etcd.endpoints begins with https://");
    }
    if (out_.config.gossip.enabled) return;
    for (const Given& value : out_.values) {
      // gossip.advertise says what a task writes into etcd, too.
      const std::string_view key = value.setting->key;
      if (key == "gossip.public_needs_key") continue;  // A shoal.env may set it for every shoal of a host.
      if (key.starts_with("gossip.key") && out_.config.role != Role::kTask) continue;  // Sticky cookies depend on it.
      if (is_changed(&value) && key.substr(0, 7) == "gossip." && &value != enabled && key != "gossip.advertise")
        warn(value, "has no effect: gossip.enabled is false");
    }
  }

  void check_config_file() {
    check_pair("haproxy.template", "haproxy.config_file");
    const Haproxy& haproxy = out_.config.haproxy;
    if (haproxy.mode != Mode::kRuntime && haproxy.config_file.empty())
      error(*value_of("haproxy.mode"), "needs haproxy.template and haproxy.config_file, the file that is written");
    const bool has_master = std::any_of(haproxy.sockets.begin(), haproxy.sockets.end(),
                                        [](const RuntimeSocket& socket) { return socket.is_master; });
    if (haproxy.mode == Mode::kReload && haproxy.reload_command.empty() && haproxy.command.empty() && !has_master)
      error(*value_of("haproxy.mode"),
            "needs a way to reload HAProxy: haproxy.reload_command, the master's socket in haproxy.socket "
            "(master@/run/haproxy-master.sock), or HAProxy run by `shoal sidecar --`");
    const Given* command = value_of("haproxy.reload_command");
    if (command != nullptr && !is_default(command) && haproxy.mode != Mode::kReload)
      warn(*command, "has no effect: haproxy.mode is not \"reload\"");
    if (!haproxy.config_file.empty() && haproxy.config_file == haproxy.template_file)
      error(*value_of("haproxy.config_file"),
            "is haproxy.template itself, which would be overwritten; name another file");
  }

  void check_rpc() {
    const Rpc& rpc = out_.config.rpc;
    const Given* key = value_of("rpc.auth_key");
    if (key != nullptr && !rpc.bind) warn(*key, "has no effect: rpc.bind is off");
    if (key != nullptr && rpc.bind && unquoted(rpc.auth_key) != rpc.auth_key) {
      warn(*key,
           "has a space or a quotation mark around it, which clients have to send too; remove it if it is not meant");
    }
    if (key == nullptr && rpc.bind && !rpc.bind->addr.is_loopback()) {
      error(*value_of("rpc.bind"),
            "anyone who reaches this address could stop this node and change the cluster's keys; set rpc.auth_key, or "
            "bind 127.0.0.1");
    }
  }

  void check_timing() {
    struct Probe {
      Duration interval;
      Duration timeout;
    };
    // memberlist's values, needed here only to judge one of the two that is set without the other.
    constexpr Probe kProbes[] = {{1s, 500ms}, {5s, 3s}, {1s, 200ms}};
    const Timing& timing = out_.config.gossip.timing;
    const Probe& probe = kProbes[static_cast<std::size_t>(out_.config.gossip.profile)];
    const Duration interval = timing.probe_interval.value_or(probe.interval);
    const Duration timeout = timing.probe_timeout.value_or(probe.timeout);
    if (timeout <= interval || (!timing.probe_interval && !timing.probe_timeout)) return;
    const Given* given =
        value_of(timing.probe_timeout ? "gossip.timing.probe_timeout" : "gossip.timing.probe_interval");
    error(*given, "the probe's timeout (" + duration_text(timeout) + ") is longer than its interval (" +
                      duration_text(interval) + "); set gossip.timing.probe_timeout below it");
  }

  void check_pools() {
    const Haproxy& haproxy = out_.config.haproxy;
    const auto allowed = [&](const std::string& pool) {
      return haproxy.backends.empty() ||
             std::find(haproxy.backends.begin(), haproxy.backends.end(), pool) != haproxy.backends.end();
    };
    const Given* backend = value_of("haproxy.backend");
    out_.config.haproxy.is_backend_given = !is_default(backend);
    if (!allowed(haproxy.backend)) {
      constexpr std::string_view kWhat = "is not among haproxy.backends; add it there, or name one of them";
      // Without the setting the operator may well want that every task names its pool.
      if (is_default(backend)) {
        warn(*backend, "is not among haproxy.backends, so a task that names no backend is refused");
      } else {
        error(*backend, kWhat);
      }
    }
    for (const Given& value : out_.values) {
      if (value.pool.empty() || allowed(value.pool)) continue;
      warn(value, "has no effect: the backend is not among haproxy.backends");
    }
    const Given* const shares = value_of(kSharesKey);
    const std::size_t listed = shares == nullptr ? 0 : std::min(shares->words.size(), haproxy.backend_shares.size());
    for (std::size_t i = 0; i < listed; ++i) {
      const std::string& name = haproxy.backend_shares[i].backend;  // Those of the list come first.
      if (!allowed(name)) warn(*shares, "has no effect on " + in_quotes(name) + ": it is not among haproxy.backends");
    }
  }

  void check_prefer() {
    if (out_.config.role == Role::kTask) return;
    const std::string wrong = check_preferred_tag(out_.config.haproxy.prefer, out_.config.node);
    if (!wrong.empty()) error(*value_of(kPreferKey), wrong);
  }

  void check_members() {
    std::set<std::pair<std::string, std::string>> tags;
    for (const Given& value : out_.values) {
      if (main_row(*value.setting).key != kMembersKey) continue;
      if (value.words.empty()) warn(value, "is empty, so no task can join; remove the setting to allow any member");
      const PoolMembers* const members = own_setting(out_.config.haproxy, value.pool, &BackendSettings::members);
      if (members == nullptr) continue;  // The list is wrong, which has been reported.
      if (!members->tags.empty() && !out_.config.gossip.enabled)
        error(value, "has a tag, which only members of gossip have, and gossip.enabled is false; write addresses");
      const std::size_t known = tags.size();
      for (const Tag& tag : members->tags) tags.emplace(tag.name, tag.value);
      if (known <= kRuleTagsMax && tags.size() > kRuleTagsMax)
        error(value, "exceeds the limit: all members lists together may name " + std::to_string(kRuleTagsMax) +
                         " different tags; use addresses");
    }
  }

  void check_options_in_use() {
    const Haproxy& haproxy = out_.config.haproxy;
    if (const std::string wrong = check_general_server_options(haproxy); !wrong.empty())
      error(*value_of("haproxy.server_options"), wrong);
    for (const Given& value : out_.values) {
      if (main_row(*value.setting).key != "haproxy.backend.NAME.server_options") continue;
      const std::string* const options = own_setting(haproxy, value.pool, &BackendSettings::server_options);
      SHOAL_ASSERT(options != nullptr);
      const std::string wrong = check_server_options_for(haproxy, *options, value.pool);
      if (!wrong.empty()) error(value, wrong);
    }
  }

  void check_advertise() {
    const Gossip& gossip = out_.config.gossip;
    if (gossip.advertise.kind != Advertise::Kind::kAddress || gossip.allow.empty()) return;
    const bool inside = std::any_of(gossip.allow.begin(), gossip.allow.end(),
                                    [&](const Cidr& cidr) { return cidr.contains(gossip.advertise.addr); });
    const Given* given = value_of("gossip.advertise");
    if (!inside && given != nullptr)
      warn(*given, "is outside gossip.allow; members with the same list refuse this one");
  }

  /// What [task] says of its only service cannot stand beside others.
  void check_services() {
    Task& task = out_.config.task;
    const Given* const given = value_of("task.service");
    const bool has_any = given != nullptr && !given->words.empty();
    if (!has_any) task.services = {only_service(task)};
    if (task.services.empty()) return;  // They cannot be read, and that is told.
    check_placeholders();
    report(check_backend_roles(out_.config));
    // A version that no sidecar can see would get requests at once, and a failed deployment could not take them back.
    const bool hides_tags = !out_.config.etcd.endpoints.empty() && !out_.config.gossip.enabled;
    if (const Given* const tags = value_of("node.tags"); tags != nullptr && hides_tags &&
        !out_.config.node.tags.empty() && out_.config.role == Role::kTask && !out_.is_given("etcd.value")) {
      error(*tags, R"(cannot be said by a plain address in etcd; set etcd.value = "json", or "address" to do without)");
    }
    check_routed_services(out_);
    if (!has_any) return;
    for (const ServiceKey& key : service_keys()) {
      const Given* const beside = value_of("task." + std::string(key.name));
      // Stored output of `config print` has this former default beside the services.
      if (key.name == "listen" && !task.is_portless && task.listen == Endpoint{IpAddress::v4(0, 0, 0, 0), 0}) continue;
      if (is_changed(beside) && beside->setting->scope == SettingScope::kService)
        error(*beside, "conflicts with task.service, where each service has its own; move it there");
    }
    task.listen = task.services[0].listen;
    std::size_t backends = 0;
    for (Service& service : task.services) {
      backends += service.backends.size();
      if (service.weight == 0) service.weight = task.weight;
    }
    if (backends > 1 && !out_.config.etcd.endpoints.empty() && out_.config.etcd.value != EtcdValue::kJson)
      error(*given,
            "has several backends, but a plain address in etcd cannot name its backend; set etcd.value = \"json\"");
  }

  void check_placeholders() {
    check_placeholders("worker.command", out_.config.worker.command);
    check_placeholders("worker.before", out_.config.worker.before);
  }

  void check_placeholders(std::string_view key, const std::vector<std::string>& command) {
    for (const std::string& word : command) {
      const std::string_view without = placeholder_without_service(word, out_.config.task.services);
      if (without.empty()) continue;
      return error(*value_of(key), "has " + std::string(without) + ", and task.service has no such name");
    }
  }

  /// Refuses each of the worker's commands, and its variables, if `has_it` is true of one of their words.
  void refuse_placeholder(bool (*has_it)(std::string_view word), std::string_view what) {
    for (const char* key :
         {"worker.command", "worker.before", "worker.env", "worker.ready_command", "worker.health_command"}) {
      const Given* const value = value_of(key);
      if (value != nullptr && std::any_of(value->words.begin(), value->words.end(), has_it)) error(*value, what);
    }
  }

  void check_task() {
    if (out_.config.role != Role::kTask) return;
    // A command that only checks the settings runs outside the unit, and lacks the variable.
    if (sources_.role_needed && state_directory_in(sources_.environment).empty()) {
      refuse_placeholder(&names_state_directory,
                         "has {state_directory}, but the variable STATE_DIRECTORY is not set; set it to the "
                         "directory for the worker's data, as the unit shoal-task@NAME does");
    }
    const bool attaches = value_of("task.attach") != nullptr;
    if (value_of("worker.command") == nullptr && !attaches) {
      constexpr std::string_view kWhat =
          "a task needs its worker's command; write it after --, as in "
          "`shoal task --local --route app.localhost -- npm start`, or write --attach PORT";
      // In a file alone that is no mistake: the command may stand on the command line.
      if (sources_.role_needed) {
        error_unset("worker.command", kWhat);
      } else {
        warn_unset("worker.command", kWhat);
      }
    }
    if (!attaches) settle_worker_socket(out_);
    // systemd would restart the whole task, which takes seconds longer than requests can wait.
    if (!shipped_unit().empty() && !attaches && !out_.is_given("worker.restart")) {
      out_.config.worker.restart = Restart::kOnceReady;
    }
    if (out_.config.task.is_portless) {
      refuse_placeholder(&names_socket, "has {port} or {fd}, but task.listen is \"off\"; remove one of the two");
    } else if (out_.config.gossip.join.empty() && out_.config.etcd.endpoints.empty() && !out_.config.node.local) {
      warn_unset("gossip.join",
                 "this task finds no sidecar by itself and waits until another member joins it; add --join HOST, or "
                 "--local on a single machine");
    }
  }

  void check_probes() {
    Worker& worker = out_.config.worker;
    // A command alone turns its check on. Written into the value too, so that the printed settings mean the same.
    for (Given& value : out_.values) {
      if (value.setting->key != "worker.health" || !is_default(&value) || worker.health_check.command.empty()) continue;
      value.words = {"command"};
      worker.health = WorkerHealth::kCommand;
    }
    if (out_.config.task.is_portless) {
      report(settle_portless(out_.config));
    } else if (out_.config.task.attach && !out_.config.task.services.empty()) {
      report(settle_attach(out_.config));
    }
    report(settle_checks(out_.config));
  }

  void report(const std::vector<CheckProblem>& problems) {
    for (const CheckProblem& problem : problems) {
      const Given* const given = value_of(problem.key);
      if (problem.is_error ? is_default(given) : !is_changed(given)) continue;
      (problem.is_error ? out_.errors : out_.warnings).push_back(problem_with(*given, problem.text));
    }
  }

  const Sources& sources_;
  std::vector<Given> given_;  // From the weakest source to the strongest.
  std::optional<Given> etcd_endpoints_;
  Loaded out_;
};

}  // namespace

const Given* Loaded::value_of(std::string_view key) const {
  for (const Given& value : values) {
    if (main_row(*value.setting).key == key) return &value;
  }
  return nullptr;
}

bool Loaded::is_given(std::string_view key) const {
  const Given* const value = value_of(key);
  return value != nullptr && value->origin.kind != Origin::Kind::kDefault;
}

void Loaded::refuse(std::string_view key, std::string_view what) {
  const Given* const value = value_of(key);
  errors.push_back(value != nullptr ? problem_with(*value, what)
                                    : Problem{{}, std::string(key), std::string(key).append(": ").append(what)});
}

void Loaded::warn(std::string_view key, std::string_view what) {
  if (const Given* const value = value_of(key)) warnings.push_back(problem_with(*value, what));
}

Loaded load(const Sources& sources) { return Loader(sources).run(); }

}  // namespace shoal::config
