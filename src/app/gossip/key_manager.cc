#include "app/gossip/key_manager.h"

#include <algorithm>
#include <cstddef>
#include <utility>

namespace shoal::app {

KeyManager::KeyManager(reactor::Loop& loop, const config::Gossip& settings, Log& log, bool has_token)
    : loop_(loop),
      settings_(settings),
      log_(log),
      has_token_(has_token),
      writer_(loop, settings, log),
      timer_(loop, [this] { finish_operation(); }) {}

Result<void> KeyManager::load() {
  if (!settings_.enabled) return {};
  auto keys = load_gossip_keys(settings_);
  if (!keys.ok()) return Error{keys.error().code, "gossip.keyring_file: " + keys.error().message};
  initial_keys_ = keys.value();
  return {};
}

void KeyManager::move_keys_to(swim::Options& options) {
  for (serf::Key& key : initial_keys_) {
    options.keys.push_back(key);
    key = serf::Key{};
  }
}

void KeyManager::on_keyring_changed(NodeRunner& runner, const FixedVector<serf::KeyringChange>& changes) {
  const std::string error = save_keyring(runner.node().keyring());
  for (std::size_t i = 0; i < changes.size(); ++i) {
    runner.drive([&](serf::Node& core, Instant now, serf::Outbox& out) {
      core.answer_key_change(now, changes[i].ref, error, out);
    });
  }
}

void KeyManager::take_keys(NodeRunner& runner, const std::vector<std::string>& keys) {
  serf::KeyList list;
  for (const std::string& raw : keys) {
    serf::Key key;
    SHOAL_ASSERT(key.assign(as_bytes(raw)));
    list.push_back(key);
  }
  SHOAL_ASSERT(runner.node().set_keys({list.begin(), list.size()}, true));
  // A command must not rewrite a keyring file that may be a member's.
  if (!runner.node().is_observer()) static_cast<void>(save_keyring(runner.node().keyring()));
}

std::string KeyManager::change_own_keys(NodeRunner& runner, serf::KeyOperation operation, Bytes key) {
  const wire::KeyResult result = runner.node().change_keys(operation, key);
  return result == wire::KeyResult::kOk ? save_keyring(runner.node().keyring()) : std::string(to_text(result));
}

std::string KeyManager::save_keyring(const wire::Keyring& ring) {
  log_.info("gossip keys changed", {{"keys", ring.size()}});
  if (settings_.keyring_file.empty()) {
    if (has_token_) return {};
    log_.warn(
        "the changed keys live in memory only; after a restart gossip.key is all that is known. Set "
        "gossip.keyring_file to keep them");
    return {};
  }
  const auto saved = writer_.save(ring);
  if (saved.ok()) return {};
  log_.error("the changed keys could not be written; after a restart the old ones are used",
             {{"reason", saved.error().message}});
  return "the change is in memory, and could not be written: " + saved.error().message;
}

std::string KeyManager::reload(NodeRunner& runner) {
  if (settings_.keyring_file.empty() || !runner.started()) {
    log_.info("SIGHUP: nothing to read anew; change the settings by a restart",
              {{"reason", "no settings file or keyring file to reload"}});
    return {};
  }
  const auto refuse = [this](std::string reason) {
    log_.error("SIGHUP: the keys stay as they are", {{"reason", reason}});
    return reason;
  };
  if (writer_.is_behind()) return refuse("the last change is still being written");
  const auto keys = load_gossip_keys(settings_);
  if (!keys.ok()) return refuse(keys.error().message);
  if (!runner.node().set_keys({keys.value().begin(), keys.value().size()})) {
    return refuse("gossip was not encrypted at the start");
  }
  log_.info("SIGHUP: gossip keys read anew", {{"keys", runner.node().keyring().size()}});
  return {};
}

bool KeyManager::begin_operation(NodeRunner& runner, serf::KeyOperation operation, Bytes key, Done done,
                                 std::size_t others_least) {
  if (tally_.busy() || !runner.started()) return false;
  const std::size_t others = std::max<std::size_t>(runner.node().swim().others_alive(), others_least);
  const std::size_t nodes = others + (runner.node().is_observer() ? 0 : 1);
  const Duration timeout = runner.node().default_query_timeout();
  serf::QueryToken query = 0;
  runner.drive(
      [&](serf::Node& core, Instant now, serf::Outbox& out) { query = core.key_query(now, operation, key, out); });
  if (query == 0) return false;
  tally_.begin(loop_.now(), operation, query, nodes, timeout);
  done_ = std::move(done);
  timer_.at(tally_.next_deadline());
  return true;
}

void KeyManager::finish_operation() {
  if (!tally_.busy()) return;
  timer_.stop();
  const Done done = std::exchange(done_, nullptr);
  done(tally_);
  tally_.end();
}

bool KeyManager::on_response(const serf::ResponseEvent& response) {
  if (!tally_.on_answer(response.token, response.from.view(), response.payload.view())) return false;
  if (tally_.done(loop_.now())) finish_operation();
  return true;
}

}  // namespace shoal::app
