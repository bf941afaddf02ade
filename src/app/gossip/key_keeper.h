// KeyKeeper runs a trust::KeyFollower on the event loop. It gives the node the keys that the follower has fetched, and
// saves what the process should know at its next start: a proxy's trust::History, or the keys and proxies of a token.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "app/gossip/key_courier.h"
#include "app/gossip/key_manager.h"
#include "app/gossip/memory_file.h"
#include "app/gossip/trust_driver.h"
#include "gossip/wrong_key_reports.h"
#include "trust/history.h"
#include "trust/key_follower.h"

namespace shoal::app {

class KeyKeeper {
 public:
  /// All arguments must outlive this object. REQUIRES: the node has started, and `trust` knows that.
  KeyKeeper(reactor::Loop& loop, const config::Config& config, Log& log, NodeRunner& runner, ClusterJoiner& joiner,
            KeyManager& keys, TrustDriver& trust, gossip::TroubleLog& troubles);
  void close() { file_.close(); }

  /// Call this after a query, a command or the keyring file has changed the node's keys.
  void on_keys_changed(bool is_commanded = false);
  /// Returns true if the join has failed and needs no report yet, because a fetch of the keys will probably mend it.
  [[nodiscard]] bool on_join(const serf::JoinEvent& join);
  /// Reports a message that no key has decrypted, unless a fetch of the keys follows or a proxy can judge that.
  void on_wrong_key(const serf::ForeignEvent& event);
  /// A proxy has made a token with these seeds.
  void on_token_made(trust::TokenId id, const std::vector<std::string>& seeds);

  [[nodiscard]] const trust::KeyFollower& follower() const { return follower_; }
  void find_trouble(std::vector<admin::Finding>& out) const;

 private:
  [[nodiscard]] bool is_proxy() const { return trust_.guard().options().is_proxy(); }
  [[nodiscard]] std::uint32_t epoch_at_start() const;
  void on_guard_settled();
  void advance();
  [[nodiscard]] std::string answer(std::string_view request, const IpAddress& from);
  void on_answer(const trust::KeyFollower::Fetch& fetch, std::string_view answer);
  void note_seeds(trust::TokenId id, const trust::SeedDigests& seeds);
  void tell_node_who_may_list_keys();
  void save_if_changed();
  [[nodiscard]] Result<void> write_file() const;

  reactor::Loop& loop_;
  const config::Config& config_;
  Log& log_;
  NodeRunner& runner_;
  ClusterJoiner& joiner_;
  KeyManager& keys_;
  TrustDriver& trust_;
  gossip::TroubleLog& troubles_;
  const std::string path_;  // This is empty for a command that has the secret, which remembers nothing.
  trust::History history_;
  trust::KeyFollower follower_;
  gossip::WrongKeyReports wrong_keys_;
  std::uint64_t state_of_proxies_ = 0;
  std::uint64_t revocations_seen_ = 0;
  std::optional<std::uint64_t> saved_hash_;
  bool has_had_ledger_ = false;  // True if another proxy has sent its tokens since this process has started.
  bool has_given_way_ = false;   // True if this process could join only with a proxy's keys.
  KeyCourier courier_;
  MemoryFile file_;
  reactor::Timer timer_;
};

}  // namespace shoal::app
