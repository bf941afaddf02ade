#include "app/cli/token_driver.h"

#include "app/cli/control_exchange.h"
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
constexpr Duration kProxyStartWait = 5s;
constexpr Duration kProxyStartPoll = 100ms;

cli::Outcome make_token_from_secret(const admin::TokenRequest& request, const ControlClient& client) {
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

cli::Outcome ask_proxy_for_token(const admin::TokenRequest& request, const ControlClient& client) {
  const ControlChoice choice = choose_control_socket(client.loaded, true);
  if (!choice.failure) {
    return ask_once(choice.socket, {"/v1/tokens/create", to_json(request)}, client.format, cli::tell_new_token);
  }
  cli::Outcome failure = *choice.failure;
  failure.errors.emplace_back("a token is made on a proxy's host, or anywhere with the secret in SHOAL_TRUST_SECRET");
  return failure;
}

}  // namespace

cli::Outcome make_token(const admin::TokenRequest& request, const ControlClient& client) {
  // With a seed, the secret wins, because a shoal that happens to run on this host may belong to another cluster.
  const bool has_seed = !request.seeds.empty() || client.loaded.is_given("gossip.join");
  if (!client.loaded.config.trust.secrets.empty() && (has_seed || choose_control_socket(client.loaded, true).failure)) {
    return make_token_from_secret(request, client);
  }
  const Instant deadline = time_now() + kProxyStartWait;
  for (;; pause_command(kProxyStartPoll)) {
    cli::Outcome outcome = ask_proxy_for_token(request, client);
    const bool may_be_starting = outcome.exit_code == kExitUnavailable || outcome.exit_code == cli::kExitTemporary;
    if (!may_be_starting || time_now() >= deadline) return outcome;
  }
}

cli::Outcome revoke_token(const std::string& subject, const ControlClient& client) {
  admin::Revocation request{config::lowered(subject)};
  if (!trust::parse_id(request.id)) {
    const Result<trust::Token> token = trust::parse_token(subject);
    if (!token.ok()) {
      return cli::failed(config::kExitUsage, "that is neither a whole token nor an id from `shoal token list`");
    }
    const trust::Grant& grant = token.value().credential.grant;
    request = {trust::id_text(grant.id), base64url_text(as_bytes(grant.encoded))};
  }
  return client.ask({"/v1/tokens/revoke", to_json(request)}, cli::tell_revocation);
}

}  // namespace shoal::app
