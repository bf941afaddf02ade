#include "app/common/trust_settings.h"

#include <algorithm>
#include <array>
#include <cerrno>
#include <utility>

#include "base/base64.h"
#include "base/saved_text.h"
#include "base/words.h"
#include "config/task_backends.h"
#include "config/text.h"
#include "config/values.h"
#include "reactor/fs/directory.h"
#include "reactor/fs/file.h"
#include "reactor/system.h"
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
  const std::string text = text_from_file(bytes.value());
  Secrets out;
  for (std::string_view rest = text; !rest.empty();) {
    std::string_view line = take_until(rest, '\n');
    line = config::trimmed(take_until(line, '#'));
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

void add_warning(Loaded& loaded, const config::Problem& warning) {
  loaded.warnings.push_back(warning);
  loaded.config.warnings.push_back(warning.text);
}

}  // namespace

TrustSettings::TrustSettings(const Loaded& loaded) {
  if (loaded.config.role != Role::kSidecar) read_token(loaded);
  if (loaded.config.role != Role::kTask) read_secrets(loaded);
  if (loaded.config.role == Role::kSidecar && loaded.config.trust.is_on()) imply_keyring(loaded);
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
    if (source.words[0].starts_with(trust::kTokenPrefix)) {
      const std::string place = to_text(source.origin);
      return errors_.push_back({place, "trust.token_file", place + ": names a file; put the token into SHOAL_TOKEN"});
    }
    const Result<std::string> bytes = reactor::read_file(source.words[0], kTrustFileBytesMax);
    if (!bytes.ok()) return refuse(source, "cannot be read: " + bytes.error().message);
    token_ = text_from_file(bytes.value());
  }
  const Result<trust::Token> token = trust::parse_token(token_);
  if (!token.ok()) return refuse(source, token.error().message);
  const trust::Grant& grant = token.value().credential.grant;
  const bool is_task = loaded.config.role == Role::kTask;
  if (is_task && grant.kind != trust::Grant::Kind::kTask) {
    return refuse(source, "is an operator's token; give a task its own, from `shoal token --route ROUTE`");
  }
  if (!loaded.config.gossip.enabled) return;
  imply_way(loaded, token.value().way);
  if (is_task) imply_service(loaded, grant);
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

void TrustSettings::imply_keyring(const Loaded& loaded) {
  const config::Trust& settings = loaded.config.trust;
  const bool is_first_start = !is_there(ledger_path(settings));
  if (!is_first_start && secrets_.empty() && errors_.empty() && !is_there(secret_path(settings))) {
    errors_.push_back({{},
                       "trust.secret",
                       "trust.secret is not set, and " + secret_path(settings) +
                           " does not exist; give the secret that the tokens were made with, or remove " +
                           settings.dir + " to give up all tokens"});
  }
  // A cluster that moves to tokens keeps gossiping as it does, because a new key would cut off its running tasks.
  const bool makes_key = is_first_start && !settings.reports_only;
  if (!has_own_key(loaded) && (makes_key || is_there(keyring_path(settings)))) {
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
  if (!loaded.errors.empty()) return;
  const std::optional<trust::Grant> grant = own_grant(config.trust);
  if ((grant || config.trust.is_on()) && config.node.name.size() > trust::kNodeNameSizeMax) {
    loaded.refuse("node.name", "is too long for a cluster with tokens; use at most 100 bytes");
  }
  if (config.role == Role::kTask && !grant && reactor::environment_variable("SHOAL_TOKEN") == "") {
    add_warning(loaded, {{}, "trust.token", "SHOAL_TOKEN is empty, so this task has no token"});
  }
  if (!grant || config.role != Role::kTask) return;
  if (!config.gossip.enabled) return add_warning(loaded, problem_with(*source_, "has no effect: gossip is off"));
  const std::string objection = objection_of_token(config);
  if (!objection.empty()) add_warning(loaded, {{}, "trust.token", objection});
}

void refuse_forgotten_requirement(Loaded& loaded) {
  const config::Config& config = loaded.config;
  if (!config.proxy.is_on || config.trust.is_on() || loaded.is_given("trust.require_token")) return;
  if (!is_there(required_path(config.trust.dir.empty() ? config.proxy.dir + "/trust" : config.trust.dir))) return;
  loaded.errors.push_back({{},
                           "trust.require_token",
                           "trust.require_token is not set, but this proxy has required tokens before; add "
                           "--require-token, or --require-token=false to trust any member"});
}

std::string objection_of_token(const config::Config& config) {
  const std::optional<trust::Grant> grant = own_grant(config.trust);
  if (!grant || !config.gossip.enabled) return {};
  for (const config::TaskBackend& backend : backends_of(config.task)) {
    std::string objection = trust::objection_to(*grant, backend.pool, backend.routes);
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

Result<trust::RootSecrets> prepare_trust_dir(const config::Config& config) {
  const config::Trust& settings = config.trust;
  const auto failure = [](const Result<void>& step) {
    return Error{step.error().code, "trust.dir: " + step.error().message +
                                        "; name a directory that shoal may write, or set trust.secret and gossip.key"};
  };
  // If the directory is not needed for the secret or the key, the ledger's writer reports that it is missing.
  static_cast<void>(reactor::make_directories(settings.dir, 0700));
  if (settings.reports_only) {
    reactor::remove_file(required_path(settings.dir));
  } else if (!is_there(required_path(settings.dir))) {
    static_cast<void>(reactor::replace_file(required_path(settings.dir), "", kSecretFileMode));
  }
  trust::RootSecrets roots = given_secrets(settings);
  if (roots.empty()) {
    if (!is_there(secret_path(settings))) {
      wire::Digest secret{};
      reactor::fill_with_entropy(secret);
      const Result<void> saved =
          reactor::replace_file(secret_path(settings), base64_text(secret) + "\n", kSecretFileMode);
      if (!saved.ok()) return failure(saved);
    }
    const Result<Secrets> read = secrets_in_file(secret_path(settings));
    if (!read.ok()) return Error{read.error().code, secret_path(settings) + " " + read.error().message};
    roots = as_roots(read.value());
  }
  if (config.gossip.keyring_file == keyring_path(settings) && !is_there(keyring_path(settings))) {
    const std::string key = base64_text(as_bytes(trust::gossip_key_of(roots.back())));
    const Result<void> saved = reactor::replace_file(keyring_path(settings), "[\"" + key + "\"]\n", kSecretFileMode);
    if (!saved.ok()) return failure(saved);
  }
  return roots;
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
