#include "app/common/trust_settings.h"

#include <algorithm>
#include <array>
#include <cerrno>
#include <utility>

#include "app/common/host_proxy.h"
#include "base/base64.h"
#include "base/no_backend.h"
#include "base/saved_text.h"
#include "base/variables.h"
#include "base/words.h"
#include "config/text.h"
#include "config/values.h"
#include "reactor/fs/directory.h"
#include "reactor/fs/file.h"
#include "reactor/system.h"
#include "trust/key_fetch.h"
#include "trust/ledger.h"
#include "trust/message_filter.h"

namespace shoal::app {
namespace {

using config::Given;
using config::Loaded;
using config::Role;
using Secrets = std::vector<std::vector<std::uint8_t>>;

constexpr std::size_t kTrustFileBytesMax = 16'384;
constexpr mode_t kSecretFileMode = 0600;

std::string secret_path(const config::Trust& settings) { return settings.dir + "/secret"; }
std::string keyring_path(const config::Trust& settings) { return settings.dir + "/keyring.json"; }
/// This empty file exists if the last start with tokens has required them.
std::string required_path(const std::string& dir) { return dir + "/required"; }
bool is_there(const std::string& path) { return reactor::owner_of(path).has_value(); }

bool has_own_key(const Loaded& loaded) {
  return loaded.value_of("gossip.key") != nullptr || loaded.value_of("gossip.keyring_file") != nullptr;
}

/// The error's message follows the name of the file or its setting.
Result<Secrets> secrets_in_file(const std::string& path) {
  const Result<std::string> bytes = reactor::read_file(path, kTrustFileBytesMax);
  if (!bytes.ok()) return Error{bytes.error().code, "cannot be read: " + bytes.error().message};
  const Result<std::string_view> text = text_from_file(bytes.value());
  if (!text.ok()) return text.error();
  Secrets out;
  for (std::string_view rest = text.value(); !rest.empty();) {
    std::string_view line = take_until(rest, '\n');
    line = trimmed(take_until(line, '#'));
    if (line.empty()) continue;
    const std::string wrong = config::read_key(line, out.emplace_back());
    if (!wrong.empty()) return Error{0, "has a line that " + wrong};
  }
  if (out.empty()) return Error{0, "is empty; write a secret from `shoal keygen` into it"};
  return out;
}

trust::RootSecrets as_roots(const Secrets& secrets) {
  trust::RootSecrets out;
  for (const std::vector<std::uint8_t>& secret : secrets) out.emplace_back(as_text(secret));
  return out;
}

Error unusable_dir(const Result<void>& step) {
  return {step.error().code, "trust.dir: " + step.error().message +
                                 "; name a directory that shoal may write, or set trust.secret and gossip.key"};
}

bool lists_valid_token(const config::Trust& settings) {
  const Result<std::string> bytes = reactor::read_file(ledger_path(settings), trust::Ledger::kFileBytesMax);
  const std::int64_t now = reactor::wall_clock_ms() / 1000;
  trust::Ledger ledger;
  ledger.set_barred({settings.revoked.begin(), settings.revoked.end()});
  return bytes.ok() && ledger.load(bytes.value(), now).ok() &&
         std::any_of(ledger.entries().begin(), ledger.entries().end(), [&](const auto& row) {
           return !ledger.is_revoked(row.first) && !trust::has_expired(row.second.grant, now);
         });
}

/// Returns the text of a file that shoal keeps for itself, or "" if it cannot be read.
Result<std::string> own_text(const std::string& path, std::size_t size_max_bytes) {
  const Result<std::string> bytes = reactor::read_file(path, size_max_bytes);
  if (!bytes.ok()) return std::string();
  const Result<std::string_view> text = text_from_file(bytes.value());
  if (!text.ok()) return Error{text.error().code, path + " " + text.error().message};
  return std::string(text.value());
}

/// A unit may still name its proxy on loopback, although that has moved to the address in the unit's token.
void follow_moved_proxy(config::Config& config) {
  const Result<trust::Token> token = trust::parse_token(config.trust.token);
  if (!token.ok() || token.value().way.seeds.empty() || local_proxy_port(config) == 0) return;
  const std::string& seed = token.value().way.seeds.front();
  const std::optional<Endpoint> proxy = Endpoint::parse(seed);
  if (!proxy || proxy->addr.is_loopback()) return;
  config.gossip.join = {{config::Seed::Kind::kAddress, *proxy, {}, proxy->port, seed}};
}

void add_warning(Loaded& loaded, const config::Problem& warning) {
  loaded.warnings.push_back(warning);
  loaded.config.warnings.push_back(warning.text);
}

}  // namespace

std::vector<Given> defaults_of_packaged_proxy(const config::Sources& sources, const Loaded& loaded) {
  const config::Config& config = loaded.config;
  if (variable_in(sources.environment, kProtectionVariable) != kProtectionOn || !serves_only_this_machine(config) ||
      loaded.is_given("trust.require_token") || config.trust.reports_only) {
    return {};
  }
  std::vector<Given> out = {{config::find_setting("trust.require_token"), {}, {"true"}, {}, true}};
  // The gossip key that comes with the tokens would otherwise open gossip to other machines.
  if (config.gossip.is_loopback_by_default) {
    out.push_back({config::find_setting("gossip.bind"), {}, {"127.0.0.1"}, {}, true});
  }
  return out;
}

TrustSettings::TrustSettings(const config::Sources& sources, const Loaded& loaded) {
  if (loaded.config.role != Role::kSidecar) read_token(loaded);
  if (loaded.config.role != Role::kTask) read_secrets(loaded);
  if (!source_ && secrets_.empty() && errors_.empty() && loaded.errors.empty()) take_roots_token(sources, loaded);
  if (loaded.config.role != Role::kSidecar || !loaded.config.trust.is_on()) return;
  if (errors_.empty()) check_secrets(loaded.config.trust);
  imply_keyring(loaded);
}

void TrustSettings::imply(std::string_view key, config::Words words, const config::Origin& origin) {
  if (words.empty() || words[0].empty()) return;
  implied_.push_back({config::find_setting(key), {}, std::move(words), origin, true});
}

void TrustSettings::refuse(const Given& given, std::string_view what) { errors_.push_back(problem_with(given, what)); }

void TrustSettings::read_token(const Loaded& loaded) {
  const Given* const text = loaded.value_of("trust.token");
  const Given* const file = loaded.value_of("trust.token_file");
  if (text == nullptr && file == nullptr) return;
  if (text != nullptr && file != nullptr && text->origin.kind == file->origin.kind) {
    return refuse(*file, "is set together with trust.token; remove one of them");
  }
  const bool uses_file = text == nullptr || (file != nullptr && file->origin.kind > text->origin.kind);
  const Given& source = source_.emplace(uses_file ? *file : *text);
  token_ = loaded.config.trust.token;
  if (uses_file) {
    if (has_token(source.words[0])) return;  // The settings have an error for that.
    const Result<std::string> bytes = reactor::read_file(source.words[0], kTrustFileBytesMax);
    if (!bytes.ok()) return refuse(source, "cannot be read: " + bytes.error().message);
    const Result<std::string_view> saved = text_from_file(bytes.value());
    if (!saved.ok()) return refuse(source, saved.error().message);
    token_ = saved.value();
  }
  use_token(loaded, true);
}

void TrustSettings::take_roots_token(const config::Sources& sources, const Loaded& loaded) {
  const bool is_task = loaded.config.role == Role::kTask;
  const std::uint16_t port = local_proxy_port(loaded.config);
  if (is_task) token_ = variable_in(sources.environment, kHeldTokenVariable);
  config::Origin origin{config::Origin::Kind::kEnvironment, kHeldTokenVariable};
  if (token_.empty()) {
    const bool runs_task = is_task && sources.role_needed;
    const bool joins_as_command = !sources.role_needed && !loaded.config.role && loaded.is_given("gossip.join");
    if (!sources.is_root || port == 0 || (!runs_task && !joins_as_command) || !is_packaged_proxy_in_use()) return;
    const Result<HostProxy> proxy = host_proxy_at(port);
    if (!proxy.ok() || proxy.value().secrets.empty()) return;
    if (joins_as_command) {
      for (const std::string& secret : proxy.value().secrets) secrets_.emplace_back(secret.begin(), secret.end());
      if (!has_own_key(loaded)) imply("gossip.key", {base64_text(as_bytes(proxy.value().way.gossip_key))}, {});
      return imply("gossip.label", {proxy.value().way.label}, {});
    }
    const Result<std::string> made = token_of_roots_task(loaded.config.task, proxy.value());
    if (!made.ok()) return errors_.push_back({{}, "task.route", made.error().message});
    token_ = made.value();
    origin = {config::Origin::Kind::kFile, record_path_of(port)};
  }
  source_ = Given{config::find_setting("trust.token"), {}, {token_}, origin};
  // This token was made from the settings, and may still have the routes from before a reload.
  use_token(loaded, false);
}

void TrustSettings::use_token(const Loaded& loaded, bool implies_service) {
  const Given& source = *source_;
  const Result<trust::Token> token = trust::parse_token(token_);
  if (!token.ok()) return refuse(source, token.error().message);
  const trust::Grant& grant = token.value().credential.grant;
  const bool is_task = loaded.config.role == Role::kTask;
  if (is_task && grant.kind != trust::Grant::Kind::kTask) {
    return refuse(source, "is an operator's token; give a task its own, from `shoal token --route ROUTE`");
  }
  if (!loaded.config.gossip.enabled) return;
  trust::Way way = token.value().way;
  const config::Trust& settings = loaded.config.trust;
  const Result<std::string> cached = settings.cache_dir.empty()
                                         ? std::string()
                                         : own_text(remembered_keys_path(settings, grant.id), kTrustFileBytesMax);
  if (!cached.ok()) return refuse(source, "has cached keys that cannot be read: " + cached.error().message);
  if (const auto remembered = trust::remembered_keys_in(token.value().credential, cached.value())) {
    if (!remembered->keys.empty()) way.gossip_key = remembered->keys.front();
    remembered_proxies_ = remembered->proxies;
  }
  imply_way(loaded, way);
  if (is_task && implies_service) imply_service(loaded, grant);
}

void TrustSettings::imply_way(const Loaded& loaded, const trust::Way& way) {
  const config::Origin& origin = source_->origin;
  if (!has_own_key(loaded)) imply("gossip.key", {base64_text(as_bytes(way.gossip_key))}, origin);
  imply("gossip.label", {way.label}, origin);
  imply("gossip.profile", {way.profile}, origin);
  const auto is_loopback = [](const std::string& seed) {
    const std::optional<Endpoint> address = Endpoint::parse(seed);
    return address && address->addr.is_loopback();
  };
  const bool is_on_this_host = !way.seeds.empty() && std::all_of(way.seeds.begin(), way.seeds.end(), is_loopback);
  is_local_ = loaded.config.role == Role::kTask && is_on_this_host && !loaded.is_given("gossip.bind");
  if (loaded.config.node.local && !is_on_this_host && !loaded.is_given("gossip.join")) {
    return refuse(*source_, "is a token for a proxy that is not on loopback; remove --local");
  }
  imply("gossip.join", way.seeds, origin);
}

void TrustSettings::imply_service(const Loaded& loaded, const trust::Grant& grant) {
  if (loaded.is_given("task.service")) return;
  const std::vector<std::string> backends = grant.backends.empty() ? config::Words() : trust::backends_in(grant);
  if (backends.size() <= 1) {
    imply("task.route", trust::routes_in(grant), source_->origin);
    imply("task.backend", backends, source_->origin);
  } else if (!loaded.is_given("task.backend")) {
    refuse(*source_, "is a token for the backends " + grant.backends + "; choose one with --backend");
  }
}

void TrustSettings::read_secrets(const Loaded& loaded) {
  secrets_ = loaded.config.trust.secrets;
  if (const Given* const file = loaded.value_of("trust.secret_file")) {
    const Result<Secrets> read = secrets_in_file(file->words[0]);
    if (!read.ok()) return refuse(*file, read.error().message);
    secrets_ = read.value();
  }
  // A command with the secret has the key that the proxies derive from it.
  if (loaded.config.role || secrets_.empty() || source_ || has_own_key(loaded)) return;
  imply("gossip.key", {base64_text(as_bytes(trust::gossip_key_of(as_text(secrets_.back()))))}, {});
}

/// Refuses a start with which the proxy would turn away the tokens that it has served before, or admit revoked ones.
void TrustSettings::check_secrets(const config::Trust& settings) {
  const std::string fix =
      "give the secret that the tokens were made with, or remove " + settings.dir + " to give up all tokens";
  const Result<trust::History> saved = saved_history(settings);
  if (!saved.ok()) return errors_.push_back({{}, "trust.dir", saved.error().message});
  const trust::History& history = saved.value();
  if (secrets_.empty() && !is_there(secret_path(settings))) {
    if (!is_there(ledger_path(settings)) && !is_there(keyring_path(settings)) && history.secrets.empty()) return;
    return errors_.push_back(
        {{}, "trust.secret", "trust.secret is not set, and " + secret_path(settings) + " does not exist; " + fix});
  }
  if (history.has_revocations && !is_there(ledger_path(settings))) {
    return errors_.push_back({{},
                              "trust.dir",
                              ledger_path(settings) + " does not exist, so revoked tokens would work again; restore " +
                                  "it or copy it from another proxy, or remove " + history_path(settings) +
                                  " and revoke those tokens again"});
  }
  const Result<Secrets> secrets = secrets_.empty() ? secrets_in_file(secret_path(settings)) : secrets_;
  if (!secrets.ok() || !history.has_only_other_secrets(as_roots(secrets.value())) || !lists_valid_token(settings))
    return;
  const std::string subject = secrets_.empty() ? secret_path(settings) : "trust.secret";
  errors_.push_back({{}, "trust.secret", subject + " has none of the secrets of the proxy's last start; also " + fix});
}

void TrustSettings::imply_keyring(const Loaded& loaded) {
  const config::Trust& settings = loaded.config.trust;
  const Result<trust::History> saved = saved_history(settings);
  if (has_own_key(loaded) || !saved.ok()) return;  // check_secrets() reports the error.
  const trust::History& history = saved.value();
  const bool is_first_start = !is_there(ledger_path(settings)) && history.secrets.empty();
  // A cluster that moves to tokens keeps gossiping as it does, because a new key would cut off its running tasks.
  const bool makes_key = is_first_start && !settings.reports_only;
  if (makes_key || history.keys || is_there(keyring_path(settings))) {
    imply("gossip.keyring_file", {keyring_path(settings)}, {});
  }
}

void TrustSettings::complete(Loaded& loaded) const {
  config::Config& config = loaded.config;
  // These come first, because the other errors and the warnings may only follow from them.
  loaded.errors.insert(loaded.errors.begin(), errors_.begin(), errors_.end());
  if (!errors_.empty()) loaded.warnings.clear();
  config.trust.token = token_;
  config.trust.secrets = secrets_;
  config.trust.remembered_proxies = remembered_proxies_;
  if (!loaded.errors.empty()) return;
  if (source_ && source_->origin.name == kHeldTokenVariable && !config.node.local) follow_moved_proxy(config);
  const std::optional<trust::Grant> grant = own_grant(config.trust);
  if ((grant || config.trust.is_on()) && config.node.name.size() > trust::kNodeNameSizeMax) {
    loaded.refuse("node.name", "is too long for a cluster with tokens; use at most 100 bytes");
  }
  if (config.role == Role::kTask && !grant && reactor::environment_variable("SHOAL_TOKEN") == "") {
    add_warning(loaded, {{}, "trust.token", "SHOAL_TOKEN is empty, so this task has no token"});
  }
  if (grant && trust::has_second_token(token_)) {
    add_warning(loaded, problem_with(*source_, "has several tokens, and only the first one counts; remove the others"));
  }
  if (!grant || config.role != Role::kTask) return;
  if (!config.gossip.enabled) return add_warning(loaded, problem_with(*source_, "has no effect: gossip is off"));
  const std::string objection =
      config.gossip.enabled ? objection_of_token(config.trust.token, backends_of(config.task)) : "";
  if (!objection.empty()) add_warning(loaded, {{}, "trust.token", objection});
}

void refuse_forgotten_requirement(Loaded& loaded) {
  const config::Config& config = loaded.config;
  if (config.role != Role::kSidecar || config.trust.is_on() || loaded.is_given("trust.require_token")) return;
  const std::string usual = config.proxy.is_on ? config.proxy.dir + "/trust" : config.trust.sidecars_default_dir;
  const std::string mark = required_path(config.trust.dir.empty() ? usual : config.trust.dir);
  if (!is_there(mark)) return;
  loaded.errors.push_back({{},
                           "trust.require_token",
                           std::string("trust.require_token is not set, but this ") +
                               (config.proxy.is_on ? "proxy" : "sidecar") + " has required tokens before, as " + mark +
                               " shows; add --require-token, or --require-token=false to trust any member"});
}

std::string objection_of_token(std::string_view token, const std::vector<config::TaskBackend>& backends) {
  const Result<trust::Token> parsed = trust::parse_token(token);
  if (!parsed.ok()) return {};
  for (const config::TaskBackend& backend : backends) {
    if (backend.pool == kNoBackend) continue;
    std::string objection = trust::objection_to(parsed.value().credential.grant, backend.pool, backend.routes);
    if (!objection.empty()) return objection;
  }
  return {};
}

std::optional<trust::Grant> own_grant(const config::Trust& settings) {
  const Result<trust::Token> token = trust::parse_token(settings.token);
  return token.ok() ? std::optional(token.value().credential.grant) : std::nullopt;
}

trust::RootSecrets given_secrets(const config::Trust& settings) { return as_roots(settings.secrets); }

std::string ledger_path(const config::Trust& settings) { return settings.dir + "/tokens"; }

std::string history_path(const config::Trust& settings) { return settings.dir + "/history"; }

Result<trust::History> saved_history(const config::Trust& settings) {
  const Result<std::string> text = own_text(history_path(settings), trust::History::kFileBytesMax);
  if (!text.ok()) return Error{text.error().code, "trust.dir: " + text.error().message};
  return trust::History::from_file(text.value());
}

std::string remembered_keys_path(const config::Trust& settings, trust::TokenId id) {
  return settings.cache_dir + "/" + std::string(kRememberedKeysPrefix) + trust::id_text(id);
}

Result<trust::RootSecrets> prepare_secrets(const config::Config& config) {
  const config::Trust& settings = config.trust;
  // If the directory is not needed for the secret or the key, the ledger's writer reports that it is missing.
  static_cast<void>(reactor::make_directories(settings.dir, 0700));
  if (settings.reports_only) {
    reactor::remove_file(required_path(settings.dir));
  } else if (!is_there(required_path(settings.dir))) {
    static_cast<void>(reactor::replace_file(required_path(settings.dir), "", kSecretFileMode));
  }
  return load_or_make_secrets(settings);
}

Result<trust::RootSecrets> existing_secrets(const config::Trust& settings) {
  if (!settings.secrets.empty() || !is_there(secret_path(settings))) return given_secrets(settings);
  const Result<Secrets> read = secrets_in_file(secret_path(settings));
  if (!read.ok()) return Error{read.error().code, secret_path(settings) + " " + read.error().message};
  return as_roots(read.value());
}

Result<trust::RootSecrets> load_or_make_secrets(const config::Trust& settings) {
  if (settings.secrets.empty() && !is_there(secret_path(settings))) {
    static_cast<void>(reactor::make_directories(settings.dir, 0700));
    wire::Digest fresh{};
    reactor::fill_with_entropy(fresh);
    const std::string secret(reactor::environment_variable(kFirstSecretVariable).value_or(base64_text(fresh)));
    const Result<void> saved = reactor::replace_file(secret_path(settings), secret + "\n", kSecretFileMode);
    if (!saved.ok()) return unusable_dir(saved);
  }
  return existing_secrets(settings);
}

Result<void> prepare_keyring(const config::Config& config, const trust::RootSecrets& roots, trust::History& history,
                             Log& log) {
  const std::string path = keyring_path(config.trust);
  if (config.gossip.keyring_file != path) return {};
  // The proxy has had another secret for a while, and its key has come from that.
  const bool has_stray_key = history.has_only_other_secrets(roots) && history.keys && history.keys->epoch == 0;
  if (is_there(path) && !has_stray_key) return {};
  std::string key = trust::gossip_key_of(roots.back());
  if (history.keys && !has_stray_key && history.keys->digest != trust::digest_of_keys({key})) {
    // The derived key may be one that a revoked member has.
    wire::Digest fresh{};
    reactor::fill_with_entropy(fresh);
    key = as_text(fresh);
    log.warn("the gossip key is lost, so the proxy makes a new one; members without a token cannot follow",
             {{"file", path}});
  }
  history.keys = {0, trust::digest_of_keys({key})};
  const Result<void> saved = reactor::replace_file(path, "[\"" + base64_text(as_bytes(key)) + "\"]\n", kSecretFileMode);
  return saved.ok() ? saved : unusable_dir(saved);
}

bool has_changed_own_keyring(const config::Config& config, const trust::RootSecrets& roots,
                             const std::vector<std::string>& keys) {
  return config.gossip.keyring_file == keyring_path(config.trust) &&
         std::none_of(roots.begin(), roots.end(),
                      [&keys](const std::string& root) { return keys == std::vector{trust::gossip_key_of(root)}; });
}

trust::Way way_in(const config::Config& config, std::string gossip_key) {
  trust::Way out{{}, std::move(gossip_key), config.gossip.label};
  if (config.gossip.profile != config::Profile::kLan) {
    out.profile = config.gossip.profile == config::Profile::kWan ? "wan" : "local";
  }
  for (const config::Seed& seed : config.trust.seeds.empty() ? config.gossip.join : config.trust.seeds) {
    out.seeds.push_back(seed.text);
  }
  return out;
}

void withhold_operators_rights(const Loaded& loaded, std::vector<std::string>& environment) {
  const auto withhold = [&environment](const Given* given) {
    if (given == nullptr || given->origin.kind != config::Origin::Kind::kEnvironment) return;
    std::erase_if(environment, [given](const std::string& one) { return one.starts_with(given->origin.name + "="); });
  };
  withhold(loaded.value_of("trust.secret"));
  withhold(loaded.value_of("trust.secret_file"));
  const std::optional<trust::Grant> grant = own_grant(loaded.config.trust);
  if (!grant || grant->kind == trust::Grant::Kind::kTask) return;
  const Given* const text = loaded.value_of("trust.token");
  withhold(text != nullptr && text->words[0] == loaded.config.trust.token ? text : loaded.value_of("trust.token_file"));
}

}  // namespace shoal::app
