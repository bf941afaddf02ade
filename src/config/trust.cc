#include "config/trust.h"

#include <charconv>

#include "config/proxy.h"
#include "config/values.h"

namespace shoal::config {

std::string read_token_id(std::string_view text, std::uint64_t& out) {
  constexpr std::size_t kDigits = 12;
  const auto [end, error] = std::from_chars(text.begin(), text.end(), out, 16);
  if (text.size() == kDigits && error == std::errc() && end == text.end()) return {};
  return "is not the id of a token; write 12 hex digits, as `shoal token list` shows them";
}

std::string set_token(const Setting& /*setting*/, const Words& words, const Destination& to) {
  to.config.trust.token = words[0];
  return {};
}

std::string set_trust_secrets(const Setting& setting, const Words& words, const Destination& to) {
  if (words.size() > static_cast<std::size_t>(setting.most)) {
    return "may have at most " + std::to_string(setting.most) + " secrets";
  }
  to.config.trust.secrets.clear();
  for (const std::string& word : words) {
    if (std::string wrong = read_key(word, to.config.trust.secrets.emplace_back()); !wrong.empty()) return wrong;
  }
  return {};
}

void settle_trust(const Sources& sources, Loaded& loaded) {
  Config& config = loaded.config;
  Trust& trust = config.trust;
  if (!trust.secrets.empty() && !trust.secret_file.empty()) {
    loaded.refuse("trust.secret_file", "is set together with trust.secret; remove one of them");
  }
  if (config.role != Role::kSidecar) {
    trust.cache_dir = trust.dir.empty() ? default_cache_dir(sources) : trust.dir;
    return;
  }
  trust.sidecars_default_dir = default_trust_dir(sources);
  if (!trust.is_on()) {
    for (const char* key : {"trust.secret", "trust.secret_file", "trust.seeds", "trust.revoked"}) {
      loaded.warn(key, "has no effect, and any member is trusted; add --require-token");
    }
    return;
  }
  if (!config.gossip.enabled) {
    loaded.refuse(trust.reports_only ? "trust.report_only" : "trust.require_token",
                  "needs gossip, and gossip.enabled is false; with etcd alone, use etcd's own permissions instead");
  }
  if (trust.dir.empty()) trust.dir = config.proxy.is_on ? config.proxy.dir + "/trust" : trust.sidecars_default_dir;
  // Without this file, a restarted sidecar could not tell which of two tasks has had a port first.
  if (config.haproxy.state_file.empty()) config.haproxy.state_file = trust.dir + "/pool.json";
}

}  // namespace shoal::config
