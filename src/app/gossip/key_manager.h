// Manages the node's gossip keys: it loads them, saves their changes, and runs `shoal keys` across the cluster.
#pragma once

#include <functional>
#include <string>
#include <vector>

#include "app/gossip/gossip_keys.h"
#include "app/gossip/node_runner.h"
#include "base/log.h"
#include "base/result.h"
#include "config/config.h"
#include "reactor/loop.h"
#include "serf/key_tally.h"

namespace shoal::app {

class KeyManager {
 public:
  using Done = std::function<void(const serf::KeyTally&)>;

  /// `has_token` is true for a task or a command that can fetch the keys again after a restart.
  KeyManager(reactor::Loop& loop, const config::Gossip& settings, Log& log, bool has_token);

  /// Reads the node's initial keys. An error message names the setting and explains the fix.
  [[nodiscard]] Result<void> load();
  /// Moves the keys that load() has read into `options`, and clears this object's copy.
  void move_keys_to(swim::Options& options);
  /// Replaces the running node's keys with the contents of the keyring file, and logs the outcome. Returns why the
  /// file is not in force, or an empty string.
  std::string reload(NodeRunner& runner);
  /// Gives the node the keys of a proxy, and saves them. The keys are raw bytes of valid sizes.
  void take_keys(NodeRunner& runner, const std::vector<std::string>& keys);
  /// Changes and saves only this node's keys. Returns an error message, or an empty string.
  [[nodiscard]] std::string change_own_keys(NodeRunner& runner, serf::KeyOperation operation, Bytes key);
  /// Saves the node's keyring, and only then responds to the queries that requested the changes.
  void on_keyring_changed(NodeRunner& runner, const FixedVector<serf::KeyringChange>& changes);

  /// Sends the operation to every member, and calls `done` later with the results. Returns false, without calling
  /// `done`, if another operation is running or the query cannot be sent. At least `others_least` other members are
  /// expected to respond, even if gossip knows fewer.
  [[nodiscard]] bool begin_operation(NodeRunner& runner, serf::KeyOperation operation, Bytes key, Done done,
                                     std::size_t others_least = 0);
  [[nodiscard]] bool is_busy() const { return tally_.busy(); }
  /// Returns true if the response belongs to the running operation.
  [[nodiscard]] bool on_response(const serf::ResponseEvent& response);

 private:
  /// Returns an error message for the member that requested the change, or an empty string on success.
  [[nodiscard]] std::string save_keyring(const wire::Keyring& ring);
  void finish_operation();

  reactor::Loop& loop_;
  const config::Gossip& settings_;
  Log& log_;
  const bool has_token_;
  serf::KeyList initial_keys_;
  KeyringWriter writer_;
  serf::KeyTally tally_;
  Done done_;
  reactor::Timer timer_;
};

}  // namespace shoal::app
