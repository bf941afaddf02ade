// Reads a process's token or secrets, and works out the settings that follow from them. A proxy keeps these files in
// trust.dir:
//
//   secret         the root secrets, one on each line, unless the settings give them
//   keyring.json   the gossip keys, unless the settings give them or the cluster has never had one
//   tokens         the ledger (trust/ledger.h), whose presence also shows that this is not the first start
//   history        digests of the last secrets and keys (trust/history.h)
//
// A task or a command keeps only the file keys-ID, which has the proxies and keys that its token has last led to.
#pragma once

#include <optional>
#include <string>
#include <vector>

#include "base/log.h"
#include "base/result.h"
#include "config/load.h"
#include "config/task_backends.h"
#include "trust/history.h"
#include "trust/token.h"

namespace shoal::app {

class TrustSettings {
 public:
  /// `loaded` is the result of loading `sources`, which lack implied().
  TrustSettings(const config::Sources& sources, const config::Loaded& loaded);

  [[nodiscard]] const std::vector<config::Given>& implied() const { return implied_; }
  /// Returns true if a task's token leads only to this host, so that the task should keep to loopback.
  [[nodiscard]] bool is_local() const { return is_local_; }
  /// Adds the errors and warnings to the final settings, and the contents of the files that those settings name.
  void complete(config::Loaded& loaded) const;

 private:
  void read_token(const config::Loaded& loaded);
  /// Takes what root has made for a unit that has no token of its own, or makes it for a process of root's.
  void take_roots_token(const config::Sources& sources, const config::Loaded& loaded);
  void use_token(const config::Loaded& loaded, bool implies_service);
  void imply_way(const config::Loaded& loaded, const trust::Way& way);
  void imply_service(const config::Loaded& loaded, const trust::Grant& grant);
  void read_secrets(const config::Loaded& loaded);
  void check_secrets(const config::Trust& settings);
  void imply_keyring(const config::Loaded& loaded);
  void imply(std::string_view key, config::Words words, const config::Origin& origin);
  void refuse(const config::Given& given, std::string_view what);

  std::optional<config::Given> source_;  // This is the setting that holds or names the token.
  std::string token_;
  std::vector<std::vector<std::uint8_t>> secrets_;
  std::vector<config::Given> implied_;
  std::vector<config::Problem> errors_;
  std::vector<std::string> remembered_proxies_;
  bool is_local_ = false;
};

/// Returns the defaults with which a packaged proxy requires tokens, if it serves only this machine and its owner has
/// not chosen otherwise.
[[nodiscard]] std::vector<config::Given> defaults_of_packaged_proxy(const config::Sources& sources,
                                                                    const config::Loaded& loaded);

// The functions below take settings that TrustSettings has completed.

/// Adds an error if a proxy or sidecar has lost --require-token. It would serve none of its tasks, and trust any other
/// member.
void refuse_forgotten_requirement(config::Loaded& loaded);
/// Returns the grant of the process's token, or nullopt if it has no token.
[[nodiscard]] std::optional<trust::Grant> own_grant(const config::Trust& settings);
/// Returns the secrets that the settings give, which may be none.
[[nodiscard]] trust::RootSecrets given_secrets(const config::Trust& settings);
/// Returns a proxy's given or saved secrets, which are none before its first start.
[[nodiscard]] Result<trust::RootSecrets> existing_secrets(const config::Trust& settings);
/// Returns a proxy's secrets. At its first start, this makes the secret if it is not given.
[[nodiscard]] Result<trust::RootSecrets> load_or_make_secrets(const config::Trust& settings);
/// Is like load_or_make_secrets(), and also records whether the proxy requires tokens.
[[nodiscard]] Result<trust::RootSecrets> prepare_secrets(const config::Config& config);
/// Writes the proxy's own keyring file if it needs one that it lacks, and then resets the keys in `history`.
[[nodiscard]] Result<void> prepare_keyring(const config::Config& config, const trust::RootSecrets& roots,
                                           trust::History& history, Log& log);
/// Returns true if `keys` come from the proxy's own keyring file, and are not those that it has derived.
[[nodiscard]] bool has_changed_own_keyring(const config::Config& config, const trust::RootSecrets& roots,
                                           const std::vector<std::string>& keys);
[[nodiscard]] Result<trust::History> saved_history(const config::Trust& settings);
[[nodiscard]] std::string history_path(const config::Trust& settings);
inline constexpr std::string_view kRememberedKeysPrefix = "keys-";
[[nodiscard]] std::string remembered_keys_path(const config::Trust& settings, trust::TokenId id);
[[nodiscard]] std::string ledger_path(const config::Trust& settings);
/// Returns the settings' way into the cluster, for a new token. `gossip_key` holds raw bytes.
[[nodiscard]] trust::Way way_in(const config::Config& config, std::string gossip_key);
/// Removes the variables that give more rights than a task needs, from the environment of a command that starts tasks.
void withhold_operators_rights(const config::Loaded& loaded, std::vector<std::string>& environment);

/// Says which of a task's routes or backends its token does not allow, or returns an empty string.
[[nodiscard]] std::string objection_of_token(std::string_view token, const std::vector<config::TaskBackend>& backends);

}  // namespace shoal::app
