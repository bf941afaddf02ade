// Roster holds the peers of a node, which are the processes that it has a session with. A task's peers are proxies, and
// a proxy's peers are tasks and other proxies. The roster decides what to believe about each, and when to contact it.
//
// A peer's name, address and tags are what the peer itself has said in its session. Gossip is only a hint:
//
//   1. Gossip reports that the task web-1 has failed or left, or it has never heard of web-1.
//   2. The proxy asks web-1 every second. While web-1 answers, it counts as alive.
//   3. If web-1 misses three attempts in a row, which take 2 s, the proxy believes gossip.
//
// Silence is counted in attempts instead of time, so a pause of this process does not fail its peers. A task's own
// requests are no answer, because it could send them from anywhere and so hold on to an address that it has lost.
#pragma once

#include <array>
#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <utility>

#include "base/quota.h"
#include "trust/ledger.h"
#include "trust/member_table.h"
#include "trust/options.h"
#include "trust/sessions.h"

namespace shoal::trust {

struct Peer {
  PeerId id = 0;
  Identity identity;
  // The rest of this process knows the peer by this name. It has a suffix if the peer's own name was taken.
  std::string name{};
  // The newer session comes first. Two proxies that say hello at the same time use both.
  std::array<SessionId, 2> sessions{};
  std::string tags{};
  announce::KeysMark keys{};
  std::uint64_t heard_version = 0;  // This is the version of the peer's last profile, or 0 before the first.
  std::string refusal{};            // If the peer's token is revoked or was expired, this says so.
  serf::Status status = serf::Status::kNone;
  bool is_leaving = false;
  bool is_replaced = false;  // True if another process has proved that it is at the peer's address.
  // True if the process at the peer's address has said that it does not know the peer's newest session.
  bool is_disowned = false;
  bool has_former_token = false;  // True if our newest session with the peer is from before Guard::replace_token().
  Instant status_since{};

  std::uint64_t told_version = 0;              // The peer has acknowledged this version of our profile.
  std::optional<std::uint64_t> told_change{};  // The peer has acknowledged our ledger up to this change.
  bool has_sent_ledger = false;                // True if we have had the peer's whole ledger.
  std::size_t proxies_named = 0;

  bool is_in_question = false;  // True if some hint calls for a contact now.
  bool is_awaited = false;      // True if our last contact is unanswered.
  std::uint32_t misses = 0;     // This counts our contacts since the peer has last answered.
  Instant heard_at{};
  Instant answered_at{};  // The peer has last shown at this time that it receives at its address.
  Instant asked_at{};
  Instant due_at = kNever;

  [[nodiscard]] bool is_proxy() const { return trust::is_proxy(identity.grant); }
  [[nodiscard]] bool is_alive() const { return status == serf::Status::kAlive && !is_replaced; }
};

class Roster {
 public:
  /// These numbers say what the peers should have heard from this node.
  struct News {
    std::uint64_t profile_version = 1;
    std::uint64_t ledger_change = 0;
  };

  /// All arguments must outlive this object.
  Roster(const Options& options, const Host& host, const Ledger& ledger, Sessions& sessions);

  void set_self(Instant now, std::string_view name, const Endpoint& address, Bytes tags);
  void set_news(const News& news);
  /// Forgets all peers.
  void clear();

  /// Returns true if a newcomer must wait, because a peer with another token has its address and may still be there.
  [[nodiscard]] bool contest(const Identity& newcomer);
  /// Returns true if this proxy already has a server for the newcomer, such as from its state file.
  [[nodiscard]] bool has_server(const Identity& newcomer) const;
  /// Returns false if the newcomer would take its token beyond half of the peers or servers. To make room, this forgets
  /// a task of that token that has left.
  [[nodiscard]] bool find_quota(const Identity& newcomer);
  /// Adds the other side of a session, or gives a known peer the new session. Returns null if there is no room.
  Peer* add(Session& session);
  /// Call these after each request or response of the peer, and after changing its fields. They may forget the peer.
  void on_request(Instant now, Peer& peer);
  void on_response(Instant now, Peer& peer);
  void on_profile(Peer& peer, const announce::PeerProfile& profile) const;
  void refuse(Instant now, Peer& peer, std::string refusal);
  void forget(Instant now, Peer& peer);
  void question(Peer& peer);
  void on_gossip(Instant now, const serf::MemberEvent& event);

  /// Returns the next peer that should be contacted now, and counts the contact.
  [[nodiscard]] Peer* poll(Instant now);
  [[nodiscard]] Instant next_deadline() const { return schedule_.empty() ? kNever : schedule_.begin()->first; }

  [[nodiscard]] Peer* find(PeerId id);
  [[nodiscard]] Peer* named(std::string_view name);
  [[nodiscard]] const Peer* named(std::string_view name) const;
  /// Returns the newest peer at this gossip address, or null.
  [[nodiscard]] Peer* at(const Endpoint& address);
  [[nodiscard]] bool has_peer_at(const Endpoint& address) const { return by_address_.contains(address); }
  [[nodiscard]] const std::map<PeerId, Peer>& peers() const { return peers_; }
  /// Returns the peers that are proxies.
  [[nodiscard]] const std::set<PeerId>& proxies() const { return proxies_; }
  [[nodiscard]] MemberTable& table() { return table_; }
  [[nodiscard]] const MemberTable& table() const { return table_; }

 private:
  using Names = std::array<std::string, 3>;
  struct PlaceOrder {
    bool operator()(const Endpoint& a, const Endpoint& b) const { return higher_place(a, b); }
  };

  [[nodiscard]] bool is_name_free(const std::string& name, const Identity& newcomer) const;
  [[nodiscard]] Names names_of(const Identity& identity) const;
  [[nodiscard]] std::string name_for(const Session& session) const;
  [[nodiscard]] bool make_room();
  void erase(Peer& peer);
  void copy_from_gossip(Instant now, std::string_view name, std::string_view said_by);
  /// Returns gossip's record of the peer, or null if it has none at the peer's address.
  [[nodiscard]] const serf::Member* rumour_of(const Peer& peer) const;
  [[nodiscard]] serf::Status status_of(Instant now, const Peer& peer) const;
  [[nodiscard]] Instant contact_time(const Peer& peer) const;
  void review(Instant now, Peer& peer);
  void reschedule(Peer& peer);

  const Options& options_;
  const Host& host_;
  const Ledger& ledger_;
  Sessions& sessions_;
  MemberTable table_;
  std::string own_name_;
  Endpoint own_address_;
  News news_;
  std::map<PeerId, Peer> peers_;
  std::set<PeerId> proxies_;
  std::map<std::string, PeerId, std::less<>> by_name_;
  std::map<Endpoint, PeerId, PlaceOrder> by_address_;
  std::set<std::pair<Instant, PeerId>> schedule_;
  Quota quota_;
  std::set<std::pair<TokenId, PeerId>> left_;  // These peers have left in good order.
  PeerId last_id_ = 0;
};

}  // namespace shoal::trust
