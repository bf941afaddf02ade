// serf::Node on the reactor: its socket, its listener, its streams, its timer, its seeds. Both roles have one.
//
// Packets and streams leave at once; news is given to the handler at the end of the turn, so that nothing happens in
// the middle of a core's input.
//
// With gossip.enabled = false it is the same to everybody who uses it, and this node is the only one there is: nothing
// is bound or sent, nobody joins, a leave is over at once. gossip_alone.cc has what is different then.
#pragma once

#include <array>
#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <span>
#include <string>
#include <utility>
#include <vector>

#include "announce/announcer_effects.h"
#include "announce/codec.h"
#include "announce/member.h"
#include "app/gossip/exposure_watch.h"
#include "app/gossip/gossip_address.h"
#include "app/gossip/gossip_keys.h"
#include "app/gossip/gossip_sockets.h"
#include "app/gossip/gossip_troubles.h"
#include "app/gossip/join_gate.h"
#include "app/gossip/refused_networks.h"
#include "app/gossip/seed_trouble.h"
#include "app/gossip/snapshot_file.h"
#include "base/log.h"
#include "base/result.h"
#include "config/config.h"
#include "reactor/dns/resolver.h"
#include "reactor/loop.h"
#include "reactor/net/tcp_stream.h"
#include "serf/key_tally.h"
#include "serf/node.h"
#include "serf/seeds.h"

namespace shoal::app {

class EcsTags;

/// What gossip has to tell. Called at the end of a turn; may give the driver any command.
class GossipHandler {
 public:
  /// `member` is null for a reaped one.
  virtual void on_member(const serf::MemberEvent& event, const serf::Member* member) = 0;
  /// Answer with GossipDriver::answer and this ref.
  virtual void on_query(std::uint64_t ref, const serf::QueryEvent& query) = 0;
  /// `token` as given to `ask`.
  virtual void on_response(std::uint64_t token, std::string_view from, Bytes payload) = 0;
  /// The question could not be sent at all.
  virtual void on_ask_failed(std::uint64_t token) = 0;
  virtual void on_left() = 0;
  /// This node goes on under another name or at another address: everything that was announced has to be said again.
  virtual void on_renamed() = 0;
  /// Tags from ECS have come after the start: GossipDriver::operator_tags has to be published again.
  virtual void on_tags_changed() {}

 protected:
  ~GossipHandler() = default;
};

/// Who hears gossip's news beside the role's app: serf's RPC. Called at the end of a turn, each time before the
/// handler.
class GossipListener {
 public:
  /// `member` is null for a reaped one.
  virtual void on_member(serf::MemberEventKind kind, std::string_view name, const serf::Member* member) = 0;
  virtual void on_user_event(serf::LamportTime ltime, std::string_view name, Bytes payload, bool coalesce) = 0;
  virtual void on_query(std::uint64_t ref, const serf::QueryEvent& query) = 0;
  /// An ack or an answer; true: to a query of this listener's own.
  virtual bool on_response(const serf::ResponseEvent& response) = 0;
  virtual void on_join(const serf::JoinEvent& join) = 0;

 protected:
  ~GossipListener() = default;
};

/// A question to one node.
struct Question {
  std::uint64_t token = 0;
  announce::Route route = announce::Route::kDirectUdp;
  Endpoint to;
  std::string_view node;
  std::string_view query;
  Bytes payload;
  Duration timeout = 5s;
};

using Tags = std::vector<std::pair<std::string, std::string>>;

/// Tag that tells shoal from a Go prototype or a stock agent with the same role: the version of our query fields.
inline constexpr std::string_view kShoalTag = "shoal";
/// From 2 on a sidecar knows several backends of one task; from 3 on a member knows rules for shares.
inline constexpr std::string_view kShoalTagValue = "3";

/// Of that tag's value; 0: no shoal. A word that is no number is a version that we do not know.
[[nodiscard]] std::uint32_t shoal_version(std::string_view tag);

/// The own tags and the operator's, of a node in this state.
[[nodiscard]] Tags tags_of(std::span<const config::Tag> operators, std::string_view role, std::string_view state);
/// All tags together have to fit into a member's 512 bytes, whatever its state.
[[nodiscard]] Result<void> check_tags(std::span<const config::Tag> operators);

/// Empty when the tags do not fit into a member's 512 bytes.
[[nodiscard]] Bytes encode_meta(const Tags& tags, MutableBytes memory);

class GossipDriver final : private reactor::StreamHandler {
 public:
  static constexpr std::size_t kMembersAlone = 16;  // Room for them where gossip is off; there is one.
  /// To whoever wants others told or asked then.
  static constexpr std::string_view kOffText = "gossip is off here (gossip.enabled), and this command needs it";

  GossipDriver(reactor::Loop& loop, const config::Config& config, Log& log, GossipHandler& handler);
  ~GossipDriver();

  /// False: gossip.enabled is.
  [[nodiscard]] bool is_on() const { return config_.gossip.enabled; }

  /// Reads the operator's gossip keys. The error names the setting and the fix.
  [[nodiscard]] Result<void> load_keys();
  /// Binds UDP and TCP, where gossip is on. The error names the address and the fix.
  [[nodiscard]] Result<void> bind();
  /// Finds the address to tell the others (at most a second), then calls `ready`. From `start` on it is followed: when
  /// this host has it no longer, the others are told another one, and the handler hears of it by on_renamed.
  /// With node.ecs_tags it first waits for those, for at most 5 s.
  void find_address(std::function<void()> ready);
  /// Before `start`: this node will only read the members and ask them; see swim::Options::is_observer.
  void observe() { is_observer_ = true; }
  [[nodiscard]] bool is_observer() const { return is_observer_; }
  /// Joins for ever. REQUIRES: find_address is done.
  void start(const Tags& tags);

  void set_tags(const Tags& tags);
  void ask(const Question& question);
  void ask(const announce::SendQuery& q) { ask({q.token, q.route, q.to, q.sidecar, q.query, q.payload, q.timeout}); }
  /// False: too large, too late, or answered before.
  bool answer(std::uint64_t ref, Bytes payload);
  /// A connection that stays open when gossip has said its one word on it (announce/lifelines.h). `done` gets it, or
  /// one that is not open: it failed.
  using LifelineDone = std::function<void(std::uint64_t number, reactor::OwnedFd connection)>;
  void open_lifeline(std::uint64_t number, std::string_view sidecar, const Endpoint& to);
  void set_lifeline_done(LifelineDone done) { lifeline_done_ = std::move(done); }
  /// The connection that has brought this query `lifeline`; not open when it came another way. For the handler's
  /// on_query alone: what is not taken there is closed.
  [[nodiscard]] reactor::OwnedFd take_lifeline(const serf::QueryRef& query);
  /// Anti-entropy with that node, which need not be a member yet; with nobody else who may have its address.
  void push_pull(std::string_view node, const Endpoint& at);
  void leave();
  /// When the leave began nobody knew this node: there was nothing to leave.
  [[nodiscard]] bool left_alone() const { return left_alone_; }
  /// The last words of a program that ends.
  void close();
  /// Reads the keyring file anew.
  void reload_keys();
  /// Seeds and gossip.allow may have changed.
  void settings_changed();

  // For the operator's commands.
  using KeysDone = std::function<void(const serf::KeyTally&)>;
  /// One at a time: false while another is under way. `done` comes later, always.
  [[nodiscard]] bool key_operation(serf::KeyOperation operation, Bytes key, KeysDone done);
  /// False: our own name, or none that a member can have.
  [[nodiscard]] bool force_leave(std::string_view node, bool prune);
  /// False: larger than serf::kUserEventLimit, or without a name.
  [[nodiscard]] bool user_event(std::string_view name, Bytes payload, bool coalesce);
  /// The listener hears of what comes back. 0 = too large.
  [[nodiscard]] serf::QueryToken query(const serf::QueryParams& params);
  /// As serf's own `join`, once. The listener hears how it ended.
  void join(const Endpoint& to, bool replay);
  /// Changes the operator's tags of this node until its end: deletes, then sets. The role's app tells the others, by
  /// set_tags. The error says which tag is wrong; then nothing has changed.
  [[nodiscard]] Result<void> change_tags(std::span<const std::string_view> without,
                                         std::span<const std::pair<std::string_view, std::string_view>> with);
  [[nodiscard]] std::span<const config::Tag> operator_tags() const { return operator_tags_; }
  /// Null: nobody. It outlives this, or takes itself away.
  void set_listener(GossipListener* listener) { listener_ = listener; }
  /// One line about what came and could not be used; nothing when all was well.
  void log_refused();
  /// Calls `visit(reason, count)` for each reason why gossip was not used, with 0 too.
  void each_refusal(const std::function<void(std::string_view, std::uint64_t)>& visit) const;

  /// What is wrong with gossip now.
  void find_trouble(std::vector<admin::Finding>& out) const;
  /// Returns who can join without a key; see app/common/exposure.h.
  [[nodiscard]] std::optional<admin::Finding> exposure() const { return exposure_.verdict(); }

  /// Bytes of gossip, in the clear or sealed, without the headers of IP, UDP and TCP.
  struct Traffic {
    std::uint64_t udp_in = 0, udp_out = 0, tcp_in = 0, tcp_out = 0;
  };
  [[nodiscard]] const Traffic& traffic() const { return traffic_; }

  [[nodiscard]] const serf::Node& node() const { return *node_; }
  /// 0 where gossip is off.
  [[nodiscard]] std::uint16_t bound_port() const { return bound_.port; }
  /// Port 0 where gossip is off.
  [[nodiscard]] const Endpoint& advertise() const { return address_.advertised(); }
  /// Why the others cannot reach this node at the address that they are told; empty when nothing is known against it.
  [[nodiscard]] const std::string& unreachable() const { return address_.unreachable(); }
  [[nodiscard]] bool started() const { return node_ != nullptr; }
  /// This node's, as the cluster knows it: it may have got another one than the settings say.
  [[nodiscard]] std::string_view name() const { return started() ? node_->name() : config_.node.name; }
  /// A join has succeeded, or there is nobody to join.
  [[nodiscard]] bool joined() const { return joined_; }
  /// Open from the beginning, except in a sidecar with seeds.
  [[nodiscard]] const JoinGate& gate() const { return gate_; }

 private:
  struct OpenQuestion {
    serf::QueryToken query = 0;
    std::uint64_t token = 0;
  };
  struct PendingAsk {  // Waits for its push/pull.
    Question question;
    serf::NodeName node;
    std::array<std::uint8_t, announce::kPayloadBytesMax> payload{};
    std::size_t payload_size = 0;
  };

  void on_accepted(reactor::TcpStream& stream) override;
  void on_connected(reactor::TcpStream& stream) override;
  void on_failed(reactor::TcpStream& stream, reactor::StreamEnd why) override;
  void on_bytes(reactor::TcpStream& stream, Bytes bytes) override;
  void on_end(reactor::TcpStream& stream) override;
  void on_written(reactor::TcpStream& stream) override;
  void on_closed(reactor::TcpStream& stream, reactor::StreamEnd why) override;

  /// Runs one command or input of the node: f(now).
  template <typename F>
  void drive(F&& f) {
    SHOAL_ASSERT(!driving_);
    driving_ = true;
    f(loop_.now());
    drain();
    driving_ = false;
  }
  void drain();
  void carry_out(const swim::StreamEffect& effect);
  void stream_over(reactor::TcpStream& stream, std::string_view why, bool refused = false);
  void end_stream(reactor::TcpStream& stream);

  // gossip_lifelines.cc
  [[nodiscard]] bool has_brought_lifeline(const reactor::TcpStream& stream) const;
  void keep_lifeline(reactor::TcpStream& stream);
  void hold_lifeline(reactor::TcpStream& stream);
  void fail_lifeline(std::uint32_t index);
  void give_news();
  void tell_join(const serf::JoinEvent& join);
  void tell_conflict(const serf::ConflictEvent& conflict);
  void tell_rename(const serf::RenameEvent& rename);
  void tell_blocked(const serf::BlockedEvent& blocked);
  void tell_foreign(const serf::ForeignEvent& foreign);
  /// Returns true, and reports it, if gossip.public_needs_key forbids reading anything from this address.
  [[nodiscard]] bool shuts_out(const IpAddress& source);
  void tell_not_allowed(const IpAddress& address);
  void tell_user_event(serf::LamportTime ltime, std::string_view name, Bytes payload, bool coalesce);
  void give_user_events();
  void give_queries();
  void give_responses();
  void on_member(const serf::MemberEvent& event);
  void keep_keyring();
  [[nodiscard]] std::string written_keyring();
  void finish_keys();
  void rejoin_next();
  void on_stranger(const serf::StrangerEvent& stranger);
  void send_question(const Question& question, serf::Route route);
  void run_seeds(serf::Seeds::Effects& effects);
  void on_resolved(const reactor::Resolved& answer);
  void join_seed(std::size_t seed, std::span<const Endpoint> addresses, std::size_t preferred = SIZE_MAX);
  void update_contact();
  void arm_seeds();
  void look_for_address(std::function<void()> ready);
  void check_address();

  // gossip_alone.cc
  void start_alone(const Tags& tags);
  void become_alone(Bytes meta);
  void move_alone();
  void resolve_etcd();

  [[nodiscard]] Result<void> bind_port(std::uint16_t port);
  [[nodiscard]] reactor::TcpStream* stream_of(swim::StreamId id);

  reactor::Loop& loop_;
  const config::Config& config_;
  Log& log_;
  GossipHandler& handler_;
  GossipListener* listener_ = nullptr;
  std::vector<config::Tag> operator_tags_;
  std::unique_ptr<EcsTags> ecs_tags_;  // None unless node.ecs_tags is set.
  Endpoint bound_;
  GossipAddress address_;
  ExposureWatch exposure_{loop_, config_, log_, address_.advertised()};
  JoinGate gate_;

  std::unique_ptr<TextStore> texts_;  // Of the node.
  std::unique_ptr<serf::Node> node_;
  std::unique_ptr<serf::Seeds> seeds_;
  serf::Outbox outbox_;
  serf::Outbox news_;  // Of this turn.
  bool driving_ = false;
  bool giving_news_ = false;
  bool contact_stale_ = true;
  bool joined_ = false;
  bool left_alone_ = false;
  bool is_observer_ = false;
  SeedTrouble seed_trouble_;
  GossipTroubles troubles_;
  RefusedNetworks refused_networks_;
  static constexpr Duration kStrangerPause = 1s;
  Endpoint stranger_;  // With whom an exchange is under way.
  Instant stranger_after_{};
  Instant conflict_after_{};
  Instant blocked_after_{};
  std::array<Instant, static_cast<std::size_t>(swim::Refusal::kCount)> foreign_after_{};

  serf::KeyList keys_;  // Until the node has them.
  serf::KeyTally key_tally_;
  KeysDone keys_done_;
  serf::EventCoalescer coalescer_;
  SnapshotFile snapshot_;
  KeyringWriter keyring_writer_;
  std::vector<serf::SnapshotNode> rejoin_;  // Of an earlier life, not tried yet.
  Endpoint rejoining_;

  FixedVector<OpenQuestion> questions_;
  FixedVector<PendingAsk> pending_asks_;
  FixedVector<std::uint64_t> failed_asks_;
  FixedVector<serf::QueryRef> refs_;  // Of the last queries, in a ring.
  std::uint64_t last_ref_ = 0;
  Traffic traffic_;

  reactor::StreamPool streams_;
  std::vector<swim::StreamId> stream_ids_;  // Beside the pool: which stream of the core a slot serves; 0 = none.
  std::vector<bool> peer_ended_;            // It has said all while we were still writing.
  struct BroughtLifeline {
    serf::LamportTime ltime = 0;
    std::uint32_t id = 0;
    reactor::OwnedFd connection;
  };
  std::vector<std::uint64_t> lifelines_;  // Beside the pool: of our own that are being opened; 0 = none.
  std::uint64_t opening_lifeline_ = 0;
  LifelineDone lifeline_done_;
  FixedVector<BroughtLifeline> brought_lifelines_;  // Of this turn.
  const reactor::TcpStream* speaking_ = nullptr;
  GossipSockets sockets_;
  reactor::Resolver resolver_;
  reactor::Timer node_timer_;
  reactor::Timer seeds_timer_;
  reactor::Timer keys_timer_;
  reactor::Timer events_timer_;
};

}  // namespace shoal::app
