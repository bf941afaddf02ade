#include "app/cli/token_driver.h"

#include "app/cli/client/shoal_choice.h"
#include "app/common/process.h"
#include "app/common/trust_settings.h"
#include "app/gossip/gossip_keys.h"
#include "base/base64.h"
#include "cli/show/token_text.h"
#include "config/exit_codes.h"
#include "config/text.h"
#include "reactor/system.h"
#include "trust/issuer.h"

namespace shoal::app {
namespace {

// Scripts ask for a token right after they have started the proxy, whose control socket listens a moment later.
constexpr Pace kProxyStartPace{5s, 100ms, 100ms};

cli::Outcome make_token_from_secret(const admin::TokenRequest& request, const Client& client) {
  const config::Config& config = client.loaded.config;
  const Result<serf::KeyList> keys = load_gossip_keys(config.gossip);
  if (!keys.ok()) return cli::failed(config::kExitBadSettings, "gossip.keyring_file: " + keys.error().message);
  const trust::Way way = way_in(config, keys.value().empty() ? "" : std::string(as_text(keys.value()[0].view())));
  if (way.seeds.empty() && request.seeds.empty()) {
    return cli::failed(config::kExitUsage, "the token needs a seed; name the proxies' address with --seed HOST");
  }
  const Result<trust::IssuedToken> issued = trust::issue_token(given_secrets(config.trust).front(), request, way,
                                                               reactor::entropy_u64(), reactor::wall_clock_ms() / 1000);
  if (!issued.ok()) return cli::failed(config::kExitUsage, issued.error().message);
  return cli::show_new_token(issued.value().description, client.format);
}

/// `client` is a copy, so that each attempt chooses its shoal again.
cli::Outcome ask_proxy_for_token(const admin::TokenRequest& request, Client client) {
  std::optional<cli::Outcome> failure = client.connect();
  if (!failure) return client.tell({"/v1/tokens/create"}, cli::tell_new_token, to_json(request));
  failure->errors.emplace_back("a token is made on a proxy's host, or anywhere with the secret in SHOAL_TRUST_SECRET");
  return *std::move(failure);
}

}  // namespace

cli::Outcome make_token(const admin::TokenRequest& request, Client& client) {
  // With a seed, the secret wins, because a shoal that happens to run on this host may belong to another cluster.
  const bool has_seed = !request.seeds.empty() || client.loaded.is_given("gossip.join");
  if (!client.loaded.config.trust.secrets.empty() && (has_seed || choose_control_socket(client, true).failure)) {
    return make_token_from_secret(request, client);
  }
  cli::Outcome outcome;
  static_cast<void>(client.poll(kProxyStartPace, [&] {
    outcome = ask_proxy_for_token(request, client);
    return outcome.exit_code != kExitUnavailable && outcome.exit_code != cli::kExitTemporary;
  }));
  return outcome;
}

cli::Outcome revoke_token(const std::string& subject, Client& client) {
  admin::Revocation request{lowered(subject)};
  if (!trust::parse_id(request.id)) {
    const Result<trust::Token> token = trust::parse_token(subject);
    if (!token.ok()) {
      return cli::failed(config::kExitUsage, "that is neither a whole token nor an id from `shoal token list`");
    }
    const trust::Grant& grant = token.value().credential.grant;
    request = {trust::id_text(grant.id), base64url_text(as_bytes(grant.encoded))};
  }
  return client.tell({"/v1/tokens/revoke"}, cli::tell_revocation, to_json(request));
}

}  // namespace shoal::app
