// Manages the node's gossip keys: it loads them, saves their changes, and runs `shoal keys` across the cluster.
#pragma once

#include <functional>
#include <string>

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

  KeyManager(reactor::Loop& loop, const config::Gossip& settings, Log& log);

  /// Reads the keys with which the node will start. The error names the setting and the fix.
  [[nodiscard]] Result<void> load();
  /// Adds those keys to `options`, and forgets them.
  void move_keys_to(swim::Options& options);
  /// Gives the running node the keys in the keyring file, and logs the outcome.
  void reload(NodeRunner& runner);
  /// Saves the node's keyring, and only then answers the queries that have changed it.
  void on_keyring_changed(NodeRunner& runner, const FixedVector<serf::KeyringChange>& changes);

  /// Asks every member to carry out the operation, and calls `done` later. Returns false, and never calls it, if
  /// another operation is running or the query cannot be sent.
  [[nodiscard]] bool begin_operation(NodeRunner& runner, serf::KeyOperation operation, Bytes key, Done done);
  /// Returns true if the response belongs to the running operation.
  [[nodiscard]] bool on_response(const serf::ResponseEvent& response);

 private:
  /// Returns an error text for the member that has changed the keys, or an empty one.
  [[nodiscard]] std::string save_keyring(const wire::Keyring& ring);
  void finish_operation();

  reactor::Loop& loop_;
  const config::Gossip& settings_;
  Log& log_;
  serf::KeyList initial_keys_;
  KeyringWriter writer_;
  serf::KeyTally tally_;
  Done done_;
  reactor::Timer timer_;
};

}  // namespace shoal::app
