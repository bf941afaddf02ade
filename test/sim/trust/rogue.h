// Rogue is an attacker who has broken into one service, and so holds the gossip key and that service's token. It shares
// a host with some honest tasks. It decides what gossip tells each node, and sees and can copy every message.
//
// It does not use a Guard, but speaks the protocol itself, under several names at once. It does nothing that amounts to
// dropping a stream, and does not flood, because tokens protect against neither.
#pragma once

#include <array>
#include <cstdint>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "announce/messages.h"
#include "route/route.h"
#include "sim/trust/node.h"
#include "trust/queries.h"
#include "trust/sessions.h"

namespace shoal::test::tokens {

[[nodiscard]] IpAddress rogue_host();

class Rogue {
 public:
  /// `nodes` holds all honest processes, also those that have ended. Both references must outlive this object.
  Rogue(Stage& stage, const std::vector<std::unique_ptr<Node>>& nodes, trust::Credential own);

  /// Carries out one attack, which it chooses at random.
  void attack();
  /// Replays the first messages that a proxy's predecessor has received, in their order.
  void greet_restarted_proxy(const Endpoint& proxy);
  void vanish();
  /// Returns an address that the rogue has proved in a handshake and has then given up, if there is one.
  [[nodiscard]] std::optional<Endpoint> abandoned_address() const;

  // A proxy without a state file cannot know who had a port first, so the rogue claims ports only if this is true.
  bool claims_ports = true;
  // The first copy of a lost request is a true sign of life, which may keep a dead task in rotation for longer.
  bool replays_lost_packets = true;

 private:
  /// A Mask is one member that the rogue pretends to be.
  struct Mask {
    std::string name;
    Endpoint address;
    bool is_bound = false;  // This is false if the address belongs to another process.
    bool is_guest = false;
    // If this is true, the mask gives up its address after the welcome, and uses the session when a task has come
    // there.
    bool lies_in_wait = false;
    trust::Credential credential{};
    std::uint64_t run = 0;
    std::uint64_t version = 0;
    std::map<std::uint32_t, std::uint64_t> nonces{};  // The key is the id of a hello.
    std::array<std::optional<trust::Session>, kProxiesMax> sessions{};
    announce::Announcement claim{};
    route::Declaration routes{};
  };

  [[nodiscard]] Node& any_node() { return *stage_.pick(nodes_); }
  [[nodiscard]] const TaskFacts& any_task() { return stage_.pick(stage_.judge.tasks); }
  [[nodiscard]] std::size_t any_proxy() { return stage_.rng.below(std::uint64_t{stage_.proxies}); }
  [[nodiscard]] const Network::Record* any_record();
  [[nodiscard]] std::uint32_t new_id() { return static_cast<std::uint32_t>(stage_.rng.next() >> 33U); }

  void change_mask(Mask& mask);
  [[nodiscard]] trust::Credential forged_credential();
  void change_claim(Mask& mask);
  [[nodiscard]] std::uint16_t port_to_claim();
  [[nodiscard]] std::string forged_tags();
  [[nodiscard]] std::string forged_profile(Mask& mask);
  [[nodiscard]] share::RulePage forged_rules();
  [[nodiscard]] std::string announcement_of(const Mask& mask, std::uint64_t nonce);
  /// Returns the name and the payload of any query that exists, aimed at another service.
  [[nodiscard]] std::pair<std::string_view, std::string> forbidden_query(Mask& mask);
  [[nodiscard]] std::string forged_payload(Mask& mask, trust::Query query);
  [[nodiscard]] std::string forged_shares_request();
  [[nodiscard]] std::string forged_call();

  void lie_in_wait(Mask& mask);
  /// Makes one mask claim the same port for the whole run, as a task with --attach would.
  void squat();
  void spread_rumour();
  void replay();
  void say_hello(Mask& mask, std::size_t proxy);
  void send_sealed(Mask& mask, std::size_t proxy, std::string_view query, const std::string& payload);
  void send_plain(Mask& mask);
  void send_query(const Mask& mask, const Endpoint& to, std::string_view query, std::string payload, std::uint32_t id);
  void respond(const Mask& mask, const Packet& query, std::string payload);

  void overhear(const Packet& packet);
  void receive(Mask& mask, const Packet& packet);
  void on_welcome(Mask& mask, const Packet& packet);
  void on_sealed_query(Mask& mask, const Packet& packet);
  void pose_as_proxy(Mask& mask, const Packet& hello);

  Stage& stage_;
  const std::vector<std::unique_ptr<Node>>& nodes_;
  const trust::Credential own_;
  std::array<Mask, 3> masks_;
  Mask squatter_;
  std::uint16_t masks_made_ = 0;
};

}  // namespace shoal::test::tokens
