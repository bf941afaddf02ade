#include "app/gossip/key_change.h"

#include <algorithm>
#include <memory>
#include <utility>

namespace shoal::app {
namespace {

// The control socket allows a change of the keys 12 s.
constexpr Duration kFollowWaitMax = 10s;
constexpr Duration kFollowPollInterval = 20ms;

bool should_follow(const trust::Peer& peer) { return peer.is_alive() && peer.refusal.empty(); }

}  // namespace

KeyChange::KeyChange(reactor::Loop& loop, NodeRunner& runner, KeyManager& keys, KeyKeeper& keeper,
                     const TrustDriver& trust)
    : loop_(loop), runner_(runner), keys_(keys), keeper_(keeper), trust_(trust), timer_(loop, [this] { poll(); }) {}

bool KeyChange::has_revocations() const { return trust_.ledger().has_revoked_tokens(); }

std::vector<std::string_view> KeyChange::strangers() const {
  std::vector<std::string_view> out;
  const serf::Members& members = runner_.node().members();
  for (const Slot slot : members.slots()) {
    const serf::Member& member = members[slot];
    if (member.status != serf::Status::kAlive || member.name == runner_.node().name()) continue;
    if (!trust_.guard().roster().has_peer_at(member.endpoint())) out.push_back(member.name.view());
  }
  return out;
}

std::size_t KeyChange::followers() const {
  const auto& peers = trust_.guard().roster().peers();
  return static_cast<std::size_t>(
      std::count_if(peers.begin(), peers.end(), [](const auto& row) { return should_follow(row.second); }));
}

bool KeyChange::is_possible() const {
  if (trust_.guard().options().reports_only || runner_.node().keyring().empty()) return false;
  // A member without a token may be a serf agent. After a revocation, it may just as well be the intruder.
  return has_revocations() || strangers().empty();
}

std::string KeyChange::warning_about_query() const {
  if (!has_revocations() || !trust_.guard().options().reports_only) return {};
  return "the proxy only reports who lacks a token, so the key has gone through gossip, where the holder of a revoked "
         "token can read it";
}

void KeyChange::begin(serf::KeyOperation operation, Bytes key, KeyManager::Done done) {
  operation_ = operation;
  own_error_ = keys_.change_own_keys(runner_, operation, key);
  keeper_.on_keys_changed(true);
  done_ = std::move(done);
  until_ = loop_.now() + kFollowWaitMax;
  timer_.at(loop_.now());
}

void KeyChange::poll() {
  std::vector<std::string_view> followed;
  std::vector<std::string_view> behind;
  for (const auto& [id, peer] : trust_.guard().roster().peers()) {
    if (!should_follow(peer)) continue;
    (peer.keys.digest == keeper_.follower().mark().digest ? followed : behind).push_back(peer.name);
  }
  if (!behind.empty() && loop_.now() < until_) return timer_.at(loop_.now() + kFollowPollInterval);

  // After the first step, it is too late to give such a member the key.
  const std::vector<std::string_view> left_out =
      operation_ == serf::KeyOperation::kInstall ? strangers() : std::vector<std::string_view>();
  const auto tally = std::make_unique<serf::KeyTally>();
  tally->begin_without_query(operation_, 1 + followed.size() + behind.size() + left_out.size());
  tally->count(runner_.node().name(), own_error_);
  for (const std::string_view name : followed) tally->count(name, "");
  for (const std::string_view name : behind) {
    tally->count(name,
                 "it has not fetched the keys; repeat the command, and if that fails too, check that it "
                 "reaches the proxies' gossip ports by TCP");
  }
  for (const std::string_view name : left_out) {
    tally->count(name,
                 "it has no token, so it does not get the key; if it is yours, add the key to its keyring file, "
                 "and otherwise go on to lock it out");
  }
  std::exchange(done_, nullptr)(*tally);
}

}  // namespace shoal::app
