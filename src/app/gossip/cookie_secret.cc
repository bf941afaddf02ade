#include "app/gossip/cookie_secret.h"

#include <unistd.h>

#include "app/common/trust_settings.h"
#include "app/gossip/gossip_keys.h"
#include "base/base64.h"
#include "reactor/fs/directory.h"
#include "reactor/fs/file.h"
#include "reactor/fs/stall_guard.h"
#include "reactor/system.h"
#include "wire/hmac.h"

namespace shoal::app {
namespace {

std::string cookie_secret_from(Bytes source) { return base64_text(wire::hmac(source, {as_bytes("cookie key")})); }

/// Returns an empty string if a sidecar has no place for the file.
std::string cookie_secret_path(const config::Config& config) {
  if (config.proxy.is_on) return config.proxy.dir + "/cookie.key";
  if (!config.haproxy.state_file.empty()) return config.haproxy.state_file + ".cookie";
  const config::RuntimeSocket& socket = config.haproxy.sockets.front();
  return socket.kind == config::RuntimeSocket::Kind::kPath ? socket.name + ".shoal-cookie" : "";
}

/// If the file cannot be used, the result lasts only as long as this process.
std::string lasting_random_text(const std::string& path) {
  wire::Digest random{};
  reactor::fill_with_entropy(random);
  std::string fresh = base64_text(random) + "\n";
  if (path.empty()) return fresh;
  const Result<std::string> kept = reactor::call_at_start(path, [&]() -> Result<std::string> {
    Result<std::string> saved = reactor::read_file(path, fresh.size());
    // Other users may be able to create files beside a socket, and a power cut can leave a file of zeros.
    const bool is_ours = reactor::owner_of(path) == ::geteuid();
    if (is_ours && saved.ok() && saved.value().size() == fresh.size() && saved.value().ends_with("=\n")) return saved;
    reactor::remove_file(path);  // replace_file() would follow a link.
    if (!reactor::owner_of(path)) static_cast<void>(reactor::replace_file(path, fresh, 0600));
    return fresh;
  });
  return kept.ok() ? kept.value() : fresh;
}

}  // namespace

CookieSecret::CookieSecret(const config::Config& config) {
  // GossipDriver reports a secret or a keyring that cannot be read, and the process then exits.
  const Result<trust::RootSecrets> roots =
      config.trust.is_on() ? load_or_make_secrets(config.trust) : trust::RootSecrets();
  if (config.haproxy.dry_run) {
    text_ = "***";  // A dry run logs its commands instead of sending them.
  } else if (roots.ok() && !roots.value().empty()) {
    text_ = cookie_secret_from(as_bytes(roots.value().front()));
  } else if (const Result<serf::KeyList> keys = load_gossip_keys(config.gossip); keys.ok() && !keys.value().empty()) {
    derive_from_gossip_key(keys.value()[0].view());
  } else {
    text_ = cookie_secret_from(as_bytes(lasting_random_text(cookie_secret_path(config))));
  }
}

bool CookieSecret::follow(const wire::Keyring& keys) {
  if (gossip_key_.empty() || keys.empty() || keys.is_primary(gossip_key_)) return false;
  derive_from_gossip_key(keys.primary().raw());
  return true;
}

void CookieSecret::derive_from_gossip_key(Bytes key) {
  gossip_key_.assign(key.begin(), key.end());
  text_ = cookie_secret_from(key);
}

}  // namespace shoal::app
