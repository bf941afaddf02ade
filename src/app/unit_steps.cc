#include "app/unit_steps.h"

#include <algorithm>
#include <cerrno>
#include <charconv>
#include <map>
#include <optional>
#include <utility>
#include <vector>

#include "app/cli/output.h"
#include "app/common/host_proxy.h"
#include "app/common/host_settings.h"
#include "app/common/process.h"
#include "app/common/trust_settings.h"
#include "app/gossip/gossip_keys.h"
#include "app/unit_definition.h"
#include "app/unit_environment.h"
#include "base/base64.h"
#include "base/words.h"
#include "config/environment_file.h"
#include "config/limits.h"
#include "config/private_ranges.h"
#include "config/values.h"
#include "reactor/fs/directory.h"
#include "reactor/fs/file.h"
#include "reactor/fs/root_only.h"
#include "reactor/loop.h"
#include "reactor/net/tcp_table.h"
#include "reactor/process/subprocess.h"
#include "reactor/system.h"
#include "trust/ledger.h"

namespace shoal::app {
namespace {

constexpr std::size_t kUnitFilesMax = 65'536;
// This limits a run of `shoal token revoke`, which itself waits up to 3 s for other proxies.
constexpr Duration kRevokeCommandWait = 10s;
constexpr Duration kRevokeRetryAfter = 50ms;
constexpr Duration kControlSocketWait = 10s;
constexpr std::string_view kIssuedPrefix = "token-";
constexpr const char* kProxySettingsFile = "/etc/shoal/proxy.toml";
/// This names the gossip port of a task's proxy. A unit has it if it gets a token whenever that proxy wants one.
constexpr const char* kProxyPortVariable = "SHOAL_UNIT_PROXY_PORT";

// ---- files

std::string first_secret_path() { return std::string(trust::kUnitsDirectory) + "/first-secret"; }

Result<void> make_units_directory() { return reactor::make_directories(std::string(trust::kUnitsDirectory), 0700); }

/// Writes only a change, so that a unit still starts when the disk is full.
Result<void> save_for_root(const std::string& path, const std::string& text) {
  const Result<std::string> present = reactor::read_file(path, config::kFileBytesMax);
  if (present.ok() && present.value() == text) return {};
  if (Result<void> made = make_units_directory(); !made.ok()) return made;
  return reactor::replace_file(path, text, 0600);
}

std::string assignment(std::string_view name, std::string_view value) {
  return std::string(name).append("=").append(value).append("\n");
}

/// Of the units that start together, only one can create the link, and all of them read that one.
Result<std::string> first_secret() {
  if (const Result<void> made = make_units_directory(); !made.ok()) return made.error();
  wire::Digest fresh{};
  reactor::fill_with_entropy(fresh);
  static_cast<void>(reactor::make_link(first_secret_path(), base64_text(fresh)));
  std::vector<std::uint8_t> secret;
  if (config::read_key(reactor::link_target(first_secret_path()), secret).empty()) return std::string(as_text(secret));
  return Error{0, first_secret_path() + " cannot be created; check that the disk can be written"};
}

/// SavedUnit is the content of a task's UNIT.env.
struct SavedUnit {
  std::string port;
  std::optional<trust::Token> held;
  std::optional<trust::Token> next;
  std::string next_text;

  explicit SavedUnit(const std::string& unit) {
    const Result<std::string> bytes = reactor::read_file(variables_path_of(unit), config::kFileBytesMax);
    auto variables = config::parse_environment_file(bytes.ok() ? bytes.value() : "").variables;
    port = variables[kProxyPortVariable].value;
    next_text = variables[kNextTokenVariable].value;
    const Result<trust::Token> first = trust::parse_token(variables[kHeldTokenVariable].value);
    const Result<trust::Token> second = trust::parse_token(next_text);
    if (!first.ok() || !second.ok()) return;
    held = first.value();
    next = second.value();
  }

  [[nodiscard]] bool has_token_of(const HostProxy& proxy) const {
    return next && std::any_of(proxy.secrets.begin(), proxy.secrets.end(), [this](const std::string& secret) {
             return trust::credential_for(secret, next->credential.grant).secret == next->credential.secret;
           });
  }
};

Result<void> save_tokens(const std::string& unit, const std::string& port, const std::string& held,
                         const std::string& next) {
  return save_for_root(variables_path_of(unit), assignment(kProxyPortVariable, port) +
                                                    assignment(kHeldTokenVariable, held) +
                                                    assignment(kNextTokenVariable, next));
}

std::string absolute_path_of(const std::string& path) {
  return path.empty() || path.starts_with('/') ? path : reactor::real_path(".") + "/" + path;
}

bool is_missing(const std::string& path) {
  const Result<std::string> bytes = reactor::read_file(path, 0);
  return !path.empty() && !bytes.ok() && bytes.error().code == ENOENT;
}

std::int64_t seconds_of_clock() { return reactor::wall_clock_ms() / 1000; }

/// The proxy cannot hear this unit's task, which would wait out its whole drain. A second stop signal ends the drain,
/// and systemd sends none to a task that is already stopping.
void restart_unheard(const std::string& unit, const std::string& why) {
  if (!systemctl({"--quiet", "is-active", "--", unit}).ok()) return;
  print_problem("", "restarting " + unit + " " + why);
  for (const char* signal : {"--signal=INT", "--signal=TERM"}) {
    static_cast<void>(systemctl({"kill", "--kill-who=main", signal, "--", unit}));
  }
  const Result<std::string> queued = systemctl({"--no-block", "restart", "--", unit});
  if (!queued.ok()) print_problem("warning: ", queued.error().message);
}

// ---- former tokens

/// Issued is the content of a file token-ID.
struct Issued {
  trust::TokenId id = 0;
  std::uint16_t port = 0;
  std::string unit;
  std::string settings_file;
  std::string blank_token;  // This has the token's grant but not its secret, so it may stand in a command line.
};

Result<void> save_issued(const Issued& token) {
  return save_for_root(
      std::string(trust::kUnitsDirectory).append("/").append(kIssuedPrefix).append(trust::id_text(token.id)),
      std::to_string(token.port) + "\n" + token.unit + "\n" + token.settings_file + "\n" + token.blank_token + "\n");
}

std::vector<Issued> issued_tokens() {
  const auto files = reactor::regular_files_in(std::string(trust::kUnitsDirectory), kUnitFilesMax);
  if (!files.ok()) return {};
  std::vector<Issued> out;
  for (const std::string& file : files.value()) {
    const auto id = file.starts_with(kIssuedPrefix) ? trust::parse_id(file.substr(kIssuedPrefix.size())) : std::nullopt;
    if (!id) continue;
    const auto bytes = reactor::read_file(std::string(trust::kUnitsDirectory) + "/" + file, config::kFileBytesMax);
    if (!bytes.ok()) continue;
    std::string_view rest = bytes.value();
    Issued& token = out.emplace_back(Issued{.id = *id});
    const std::string_view port = take_until(rest, '\n');
    std::from_chars(port.begin(), port.end(), token.port);
    for (std::string* line : {&token.unit, &token.settings_file, &token.blank_token}) *line = take_until(rest, '\n');
  }
  return out;
}

/// A proxy reports that it is ready shortly before it opens its control socket, so this tries for `patience`.
reactor::ProcessResult run_revoke(const HostProxy& proxy, const Issued& token, Duration patience) {
  for (Duration waited{};; waited += kRevokeRetryAfter) {
    reactor::SpawnOptions command;
    command.argv = {"/proc/self/exe", "token", "revoke", token.blank_token, "--control-socket", proxy.control_socket};
    command.without_stdin = true;
    reactor::ProcessResult result = reactor::run_to_end(std::move(command), kRevokeCommandWait);
    if (result.status != kExitUnavailable || waited >= patience) return result;
    reactor::Loop loop;
    reactor::Timer timer(loop, [&loop] { loop.stop(); });
    timer.at(loop.now() + kRevokeRetryAfter);
    loop.run();
  }
}

void revoke_at(const HostProxy& proxy, const std::vector<Issued>& tokens, Duration patience) {
  trust::Ledger ledger;
  // Even root's step in a task's unit has mounts that hide the directories of other dynamic users.
  const Result<std::string> bytes =
      reactor::read_file("/proc/1/root" + proxy.ledger_file, trust::Ledger::kFileBytesMax);
  if (bytes.ok()) static_cast<void>(ledger.load(bytes.value(), seconds_of_clock()));
  for (const Issued& token : tokens) {
    if (ledger.is_revoked(token.id)) continue;
    const std::string what = "the former token " + trust::id_text(token.id) + " of " + token.unit;
    const reactor::ProcessResult result = run_revoke(proxy, token, patience);
    // Leave the remaining tokens to the next start or reload, so that a proxy that hangs causes only one timeout.
    if (!result.succeeded()) return print_problem("warning: ", what + " may still work: " + result.output);
    print_problem("", what + " is revoked");
  }
}

void revoke_former_tokens(Duration patience = {}) {
  std::map<std::uint16_t, std::vector<Issued>> former;
  for (const Issued& token : issued_tokens()) {
    const SavedUnit saved(token.unit);
    if (saved.next && saved.next->credential.grant.id == token.id) {
      if (!is_missing(token.settings_file)) continue;
      // A unit that still runs then keeps trying to start, and gets a new token as soon as its file is back.
      reactor::remove_file(variables_path_of(token.unit));
      restart_unheard(token.unit, "because " + token.settings_file + " is gone");
    }
    former[token.port].push_back(token);
  }
  if (!is_packaged_proxy_running()) return;
  for (const auto& [port, tokens] : former) {
    const Result<HostProxy> proxy = host_proxy_at(port);
    if (proxy.ok() && !proxy.value().secrets.empty()) revoke_at(proxy.value(), tokens, patience);
  }
}

// ---- the proxy

bool is_postponed() { return reactor::owner_of(kPostponementFile).has_value(); }

/// Loads a proxy's settings as its unit would if SHOAL_UNIT_PROTECTION had the value `protection`.
config::Loaded load_with_protection(config::Sources sources, std::string_view protection) {
  std::vector<std::string> variables(sources.environment.begin(), sources.environment.end());
  std::erase_if(variables, [](const std::string& one) { return variable_name(one) == kProtectionVariable; });
  variables.push_back(std::string(kProtectionVariable).append("=").append(protection));
  sources.environment = variables;
  return load_for_host(std::move(sources));
}

std::uint16_t gossip_port_of(const config::Config& proxy) {
  return proxy.gossip.bind.port.value_or(config::kGossipPort);
}

/// Returns the address at which this machine's tasks join the proxy.
Endpoint seed_of(const config::Config& proxy) {
  const IpAddress& bound = proxy.gossip.bind.addr;
  if (!bound.is_unspecified()) return {bound, gossip_port_of(proxy)};
  // Other machines could not reach a task that has joined on loopback.
  std::vector<IpAddress> own = host_addresses();
  std::erase_if(own, [&bound](const IpAddress& one) {
    return one.is_loopback() || one.is_link_local() || (bound.is_v4() && !one.is_v4());
  });
  auto chosen = std::find(own.begin(), own.end(), proxy.gossip.advertise.addr);
  if (chosen == own.end()) chosen = std::find_if_not(own.begin(), own.end(), config::is_public);
  if (chosen == own.end()) chosen = own.begin();
  return {own.empty() ? IpAddress::v4(127, 0, 0, 1) : *chosen, gossip_port_of(proxy)};
}

/// A proxy that is opened to other machines keeps giving tokens. One that was open from the start gives none.
bool gives_tokens(const config::Config& proxy) {
  if (!proxy.trust.is_enforced()) return false;
  const std::vector<Issued> issued = issued_tokens();
  const auto is_for_proxy = [&proxy](const Issued& token) { return token.port == gossip_port_of(proxy); };
  return serves_only_this_machine(proxy) || std::any_of(issued.begin(), issued.end(), is_for_proxy);
}

Result<HostProxy> record_of(const config::Config& config) {
  if (!gives_tokens(config)) return HostProxy{};
  Result<trust::RootSecrets> secrets = existing_secrets(config.trust);
  if (!secrets.ok()) return secrets.error();
  if (secrets.value().empty()) {
    const Result<std::string> first = first_secret();
    if (!first.ok()) return first.error();
    secrets.value().push_back(first.value());
  }
  // A proxy that has yet to write its keyring file will derive its key.
  const Result<serf::KeyList> keys = load_gossip_keys(config.gossip);
  std::string key = trust::gossip_key_of(secrets.value().back());
  if (keys.ok()) key = keys.value().empty() ? "" : as_text(keys.value()[0].view());
  HostProxy out{secrets.value(), way_in(config, key), config.haproxy.backend,
                absolute_path_of(ledger_path(config.trust)), config.control.socket};
  if (out.control_socket.empty()) out.control_socket = "@shoal/sidecar-" + std::to_string(gossip_port_of(config));
  out.way.seeds = {std::string(to_text(seed_of(config)).view())};
  return out;
}

/// Returns the record that the packaged proxy will probably write at its first start. If that turns out to be wrong,
/// after_proxy_start() corrects it.
Result<HostProxy> expected_proxy(std::uint16_t port) {
  bool has_other_proxy = false;
  static_cast<void>(reactor::each_listener_at(port, [&](const reactor::PortListener&) { has_other_proxy = true; }));
  if (has_other_proxy || is_postponed()) return HostProxy{};
  std::vector<std::string> variables;
  UnitEnvironment(kProxySettingsFile).add_to(variables);
  const config::Loaded loaded = load_with_protection(sources_of_file(kProxySettingsFile, variables), kProtectionOn);
  return loaded.errors.empty() && gossip_port_of(loaded.config) == port ? record_of(loaded.config) : HostProxy{};
}

Result<HostProxy> proxy_for_units(std::uint16_t port) {
  if (Result<HostProxy> known = host_proxy_at(port); known.ok() || known.error().code != ENOENT) return known;
  const Result<HostProxy> expected = expected_proxy(port);
  const Result<HostProxy> started_meanwhile = host_proxy_at(port);
  return started_meanwhile.ok() ? started_meanwhile : expected;
}

Result<config::Config> settings_of(const UnitStep& step) {
  const Result<UnitDefinition> definition = UnitDefinition::of(step.unit, step.variables, step.commands);
  if (!definition.ok()) return definition.error();
  const config::Loaded loaded = config::load(definition.value().sources(step.variables));
  if (!loaded.errors.empty()) return Error{0, loaded.errors.front().text};
  return loaded.config;
}

Result<void> restart_unfitting_tasks(std::uint16_t port, const HostProxy& proxy) {
  const auto files = reactor::regular_files_in(std::string(trust::kUnitsDirectory), kUnitFilesMax);
  if (!files.ok()) return files.error();
  for (const std::string& file : files.value()) {
    if (!file.ends_with(".service.env")) continue;
    const std::string unit = file.substr(0, file.rfind('.'));
    const SavedUnit saved(unit);
    const bool fits =
        proxy.secrets.empty() ? !saved.held : saved.has_token_of(proxy) && saved.held->way.seeds == proxy.way.seeds;
    if (fits || saved.port != std::to_string(port)) continue;
    restart_unheard(unit, proxy.secrets.empty() ? "without its token" : "with a new token");
  }
  return {};
}

// ---- a task

/// TaskUnit is a task's unit with its settings.
struct TaskUnit {
  UnitDefinition definition;
  config::Loaded loaded;

  /// Returns the gossip port of the proxy for which root should make the task's token, or 0.
  [[nodiscard]] std::uint16_t proxy_port() const {
    const bool has_own_token = loaded.is_given("trust.token") || loaded.is_given("trust.token_file");
    if (has_own_token || loaded.config.role == config::Role::kSidecar) return 0;
    return joins_opened_proxy() ? config::kGossipPort : local_proxy_port(loaded.config);
  }

  /// Returns true if the proxy has left loopback, and the task names either its new address or no way to any proxy.
  [[nodiscard]] bool joins_opened_proxy() const {
    const Result<HostProxy> proxy = host_proxy_at(config::kGossipPort);
    if (!loaded.config.gossip.enabled || !proxy.ok() || proxy.value().way.seeds.empty()) return false;
    const std::optional<Endpoint> address = Endpoint::parse(proxy.value().way.seeds.front());
    if (!address || address->addr.is_loopback()) return false;
    const std::vector<config::Seed>& seeds = loaded.config.gossip.join;
    const auto is_proxy = [&address](const config::Seed& seed) { return same_place(seed.address, *address); };
    return seeds.empty() ? loaded.config.etcd.endpoints.empty() : std::any_of(seeds.begin(), seeds.end(), is_proxy);
  }
};

Result<TaskUnit> task_unit_of(const UnitStep& step) {
  const Result<UnitDefinition> definition = UnitDefinition::of(step.unit, step.variables, step.commands);
  if (!definition.ok()) return definition.error();
  config::Sources sources = definition.value().sources(step.variables);
  sources.role = sources.role.value_or(config::Role::kTask);
  // Unlike load_for_host(), this opens no file that the settings name.
  return TaskUnit{definition.value(), config::load(sources)};
}

Result<void> check_token(const TaskUnit& task, const trust::Grant& grant) {
  if (const std::string file = task.definition.file_open_to_others(task.loaded); !file.empty()) {
    const std::string part = reactor::part_open_to_others(file);
    return Error{0, "no token is made from " + file + ", because a user other than root can change " +
                        (part == file ? "it" : part) + "; let only root own and write " + part +
                        ", or give the unit a SHOAL_TOKEN from `shoal token`"};
  }
  if (!grant.encoded.empty()) return {};
  return Error{0,
               "the routes and backends do not fit into a token, which has room for about 400 characters; divide them "
               "among several units. A reload needs room for the old routes too, but a restart does not"};
}

Result<void> issue(const UnitStep& step, const TaskUnit& task, const trust::UnitGrants& grants,
                   const std::string& secret, const trust::Way& way) {
  if (Result<void> allowed = check_token(task, grants.held); !allowed.ok()) return allowed;
  const Result<std::string> held = trust::make_token(secret, grants.held, way);
  const Result<std::string> next = trust::make_token(secret, grants.next, way);
  if (!held.ok() || !next.ok()) return held.ok() ? next.error() : held.error();
  const Result<std::string> blank = trust::make_token("no secret", grants.next, {});
  if (!blank.ok()) return blank.error();
  const std::uint16_t port = task.proxy_port();
  // Save the unit's tokens before the record of their issue. Another unit's start revokes each recorded token that its
  // unit does not have.
  if (Result<void> saved = save_tokens(step.unit, std::to_string(port), held.value(), next.value()); !saved.ok()) {
    return saved;
  }
  return save_issued(
      {grants.next.id, port, step.unit, absolute_path_of(task.definition.settings_file()), blank.value()});
}

trust::Grant empty_grant_of(const std::string& unit) {
  return {.id = trust::token_id_from(reactor::entropy_u64()), .name = trust::token_name_of_unit(unit)};
}

Result<void> prepare_task(const UnitStep& step) {
  const Result<TaskUnit> task = task_unit_of(step);
  if (!task.ok()) return task.error();
  if (task.value().definition.lacks_own_user()) {
    return Error{0, "the unit has not got its own user and directory; see `journalctl -u 'shoal-task-user@*'`"};
  }
  if (!task.value().loaded.errors.empty()) return {};  // The task reports them, with its own exit code.
  const std::uint16_t port = task.value().proxy_port();
  if (port == 0) {
    reactor::remove_file(variables_path_of(step.unit));
    return {};
  }
  const Result<HostProxy> proxy = proxy_for_units(port);
  if (!proxy.ok()) return proxy.error();
  if (proxy.value().secrets.empty()) {
    return save_for_root(variables_path_of(step.unit), assignment(kProxyPortVariable, std::to_string(port)));
  }
  const SavedUnit saved(step.unit);
  const trust::Grant last =
      saved.has_token_of(proxy.value()) ? saved.next->credential.grant : empty_grant_of(step.unit);
  const trust::Grant grant =
      trust::grant_for(last, needs_of(task.value().loaded.config.task, proxy.value()), seconds_of_clock());
  return issue(step, task.value(), {grant, grant}, proxy.value().secrets.front(), proxy.value().way);
}

}  // namespace

Result<void> before_task_start(const UnitStep& step) {
  Result<void> prepared = prepare_task(step);
  revoke_former_tokens();
  return prepared;
}

Result<void> before_task_reload(const UnitStep& step) {
  const SavedUnit saved(step.unit);
  if (!saved.held) return {};
  const Result<TaskUnit> task = task_unit_of(step);
  if (!task.ok()) return task.error();
  // No token is needed if the new settings have errors, bring a token of their own or name another proxy, because the
  // task refuses such a reload.
  if (!task.value().loaded.errors.empty() || std::to_string(task.value().proxy_port()) != saved.port) return {};
  revoke_former_tokens();
  const Result<HostProxy> proxy = proxy_for_units(task.value().proxy_port());
  if (!proxy.ok()) return proxy.error();
  if (!saved.has_token_of(proxy.value())) return {};
  const trust::UnitGrants grants =
      trust::grants_for_reload({saved.held->credential.grant, saved.next->credential.grant},
                               needs_of(task.value().loaded.config.task, proxy.value()), seconds_of_clock());
  // The new token keeps the seeds and the gossip key of the old one, because a task can change them only by a restart.
  return issue(step, task.value(), grants, proxy.value().secrets.front(), saved.held->way);
}

Result<void> after_task_reload(const UnitStep& step) {
  const SavedUnit saved(step.unit);
  return saved.held ? save_tokens(step.unit, saved.port, saved.next_text, saved.next_text) : Result<void>();
}

Result<void> check_task_unit(const UnitStep& step) {
  const Result<TaskUnit> task = task_unit_of(step);
  if (!task.ok()) return task.error();
  if (const std::string& file = task.value().definition.settings_file();
      file.starts_with('/') && is_missing(file) && SavedUnit(step.unit).held) {
    return Error{0, file + " is gone; restore it, or stop and disable the unit"};
  }
  if (!task.value().loaded.errors.empty() || task.value().proxy_port() == 0) return {};
  const trust::Needs needs = needs_of(task.value().loaded.config.task, {.default_backend = "shoal"});
  return check_token(task.value(), trust::grant_for(empty_grant_of(step.unit), needs, seconds_of_clock()));
}

Result<void> before_proxy_start(const UnitStep& step) {
  const Result<UnitDefinition> definition = UnitDefinition::of(step.unit, step.variables, step.commands);
  if (!definition.ok()) return definition.error();
  config::Loaded loaded = load_with_protection(definition.value().sources(step.variables), kProtectionOn);
  std::string_view protection = loaded.config.trust.is_enforced() ? kProtectionOn : kProtectionOff;
  if (protection == kProtectionOn && !loaded.is_given("trust.require_token") && is_postponed()) {
    protection = kProtectionPostponed;
    loaded = load_with_protection(definition.value().sources(step.variables), protection);
  }
  // The proxy reports errors itself. Meanwhile its units keep their tokens.
  refuse_forgotten_requirement(loaded);
  if (!loaded.errors.empty()) return {};
  const Result<HostProxy> proxy = record_of(loaded.config);
  if (!proxy.ok()) return proxy.error();
  std::string variables = assignment(kProtectionVariable, protection);
  if (!proxy.value().secrets.empty()) {
    const std::string secret = base64_text(as_bytes(proxy.value().secrets.front()));
    if (secret == reactor::link_target(first_secret_path())) variables += assignment(kFirstSecretVariable, secret);
  }
  if (Result<void> saved = save_for_root(variables_path_of(step.unit), variables); !saved.ok()) return saved;
  return save_for_root(record_path_of(gossip_port_of(loaded.config)), record_text(proxy.value()));
}

Result<void> after_proxy_start(const UnitStep& step) {
  revoke_former_tokens(kControlSocketWait);
  const Result<config::Config> settings = settings_of(step);
  if (!settings.ok()) return settings.error();
  const std::uint16_t port = gossip_port_of(settings.value());
  const Result<HostProxy> proxy = host_proxy_at(port);
  if (!proxy.ok()) return proxy.error();
  // The proxy has saved its secret. If the user ever deletes that, the next one has to be new.
  if (!proxy.value().secrets.empty()) reactor::remove_file(first_secret_path());
  return restart_unfitting_tasks(port, proxy.value());
}

Result<void> before_proxy_reload(const UnitStep& /*step*/) {
  revoke_former_tokens();
  return {};
}

Result<void> after_sidecar_start(const UnitStep& step) {
  const Result<config::Config> settings = settings_of(step);
  if (!settings.ok()) return settings.error();
  const std::uint16_t port = gossip_port_of(settings.value());
  if (Result<void> saved = save_for_root(record_path_of(port), ""); !saved.ok()) return saved;
  if (Result<void> restarted = restart_unfitting_tasks(port, {}); !restarted.ok()) return restarted;
  if (!settings.value().trust.is_enforced()) return save_for_root(kTrustingSidecarFile, "");
  reactor::remove_file(kTrustingSidecarFile);
  return {};
}

}  // namespace shoal::app
