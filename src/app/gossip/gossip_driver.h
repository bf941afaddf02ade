// Gossip as the roles use it. The driver starts its parts in order, passes commands on to them, and delivers the node's
// events. NodeRunner has the node and its sockets, ClusterJoiner the seeds, and KeyManager the keys.
//
// Packets and streams leave at once; news is given to the handler at the end of the turn, so that nothing happens in
// the middle of a core's input.
//
// With tokens, a trust::Guard stands between the node and the handler. The handler then hears only of members that have
// proved themselves, and gets only the queries and responses that their senders may send.
//
// With gossip.enabled = false it is the same to everybody who uses it, and this node is the only one there is: nothing
// is bound or sent, nobody joins, a leave is over at once.
#pragma once

#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "announce/announcer_effects.h"
#include "app/gossip/admission_driver.h"
#include "app/gossip/cluster_joiner.h"
#include "app/gossip/gossip_address.h"
#include "app/gossip/key_change.h"
#include "app/gossip/key_manager.h"
#include "app/gossip/node_runner.h"
#include "app/gossip/snapshot_file.h"
#include "app/gossip/trust_driver.h"
#include "app/gossip/user_event_relay.h"
#include "base/log.h"
#include "base/result.h"
#include "config/config.h"
#include "gossip/join_gate.h"
#include "gossip/questions.h"
#include "gossip/received_queries.h"
#include "gossip/refusal_counts.h"
#include "gossip/tags.h"
#include "gossip/trouble_log.h"
#include "reactor/loop.h"
#include "serf/node.h"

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

// The driver's users read and write tags with these.
using gossip::check_tags;
using gossip::encode_meta;
using gossip::kShoalTag;
using gossip::runs_shoal;
using gossip::Tags;
using gossip::tags_of;

class GossipDriver final {
 public:
  /// To whoever wants others told or asked then.
  static constexpr std::string_view kOffText = "gossip is off here (gossip.enabled), and this command needs it";

  GossipDriver(reactor::Loop& loop, const config::Config& config, Log& log, GossipHandler& handler);
  ~GossipDriver();

  /// False: gossip.enabled is.
  [[nodiscard]] bool is_on() const { return config_.gossip.enabled; }

  /// Reads the gossip keys, and the token or the secrets. The error names the setting and the fix.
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
  /// Makes `start` and `set_tags` append these bytes to the tags, if there is room (announce/haproxy_mark.h).
  void set_mark(std::string mark) { mark_ = std::move(mark); }
  void ask(const gossip::Question& question);
  void ask(const announce::SendQuery& q) { ask({q.token, q.route, q.to, q.sidecar, q.query, q.payload, q.timeout}); }
  /// False: too large, too late, or answered before.
  bool answer(std::uint64_t ref, Bytes payload);
  /// A connection that stays open when gossip has said its one word on it (announce/lifelines.h). `done` gets it, or
  /// one that is not open: it failed.
  void open_lifeline(std::uint64_t number, std::string_view sidecar, const Endpoint& to);
  void set_lifeline_done(OutboundLifelines::Done done) { runner_.set_lifeline_done(std::move(done)); }
  /// The connection that has brought this query `lifeline`; not open when it came another way. For the handler's
  /// on_query alone: what is not taken there is closed.
  [[nodiscard]] reactor::OwnedFd take_lifeline(const serf::QueryRef& ref) {
    return runner_.inbound_lifelines().take(ref);
  }
  /// Anti-entropy with that node, which need not be a member yet; with nobody else who may have its address.
  void push_pull(std::string_view node, const Endpoint& at);
  void leave();
  /// When the leave began nobody knew this node: there was nothing to leave.
  [[nodiscard]] bool left_alone() const { return left_alone_; }
  /// The last words of a program that ends.
  void close();
  /// Reads the keyring file anew. Returns why it is not in force, or an empty string.
  std::string reload_keys();
  /// Returns true if `key` is the primary key, which `shoal keys` may have changed since the start.
  [[nodiscard]] bool encrypts_with(Bytes key) const { return started() && node().keyring().is_primary(key); }
  void decrypt_also_with(Bytes key) { runner_.node().decrypt_also_with(key); }
  /// Seeds and gossip.allow may have changed.
  void settings_changed();

  // For the operator's commands.
  /// One at a time: false while another is under way. `done` comes later, always.
  [[nodiscard]] bool key_operation(serf::KeyOperation operation, Bytes key, KeyManager::Done done);
  /// Returns what the operator should know about a change of the keys that begins now, or an empty string.
  [[nodiscard]] std::string key_change_warning() const;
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
                                         std::span<const std::pair<std::string_view, std::string_view>> with) {
    return gossip::change_tags(operator_tags_, without, with);
  }
  [[nodiscard]] std::span<const config::Tag> operator_tags() const { return operator_tags_; }
  /// Null: nobody. It outlives this, or takes itself away.
  void set_listener(GossipListener* listener) { listener_ = listener; }
  /// One line about what came and could not be used; nothing when all was well.
  void log_refused();
  /// Calls `visit(reason, count)` for each reason why gossip was not used, with 0 too.
  void each_refusal(const gossip::RefusalVisitor& visit) const;

  /// What is wrong with gossip now.
  void find_trouble(std::vector<admin::Finding>& out) const;
  /// Returns who can join without a key; see gossip/admission.h.
  [[nodiscard]] std::optional<admin::Finding> exposure() const { return admission_.admission().exposure(); }
  /// Returns true if a member may have this address. REQUIRES: started().
  [[nodiscard]] bool admits(const IpAddress& address) const { return node().swim().allowed(address); }

  using Traffic = NodeRunner::Traffic;
  [[nodiscard]] Traffic traffic() const { return runner_.traffic(); }

  [[nodiscard]] const serf::Node& node() const { return runner_.node(); }
  /// Returns the members that this node may act on. With tokens, node().members() is only what gossip claims.
  [[nodiscard]] const serf::Members& members() const {
    return trust_ == nullptr ? node().members() : trust_->guard().members();
  }
  /// Returns null if this process uses no tokens.
  [[nodiscard]] TrustDriver* trust() const { return trust_.get(); }
  /// Returns null if this process uses no tokens, or has not started.
  [[nodiscard]] KeyKeeper* key_keeper() const { return key_keeper_.get(); }
  /// Returns the id of the token that a member has proved, or 0.
  [[nodiscard]] trust::TokenId token_of(std::string_view member) const;
  /// 0 where gossip is off.
  [[nodiscard]] std::uint16_t bound_port() const { return runner_.bound().port; }
  /// Port 0 where gossip is off.
  [[nodiscard]] const Endpoint& advertise() const { return address_.advertised(); }
  [[nodiscard]] IpAddress host_address() const { return address_.host_address(); }
  /// Why the others cannot reach this node at the address that they are told; empty when nothing is known against it.
  [[nodiscard]] const std::string& unreachable() const { return address_.unreachable(); }
  [[nodiscard]] bool started() const { return runner_.started(); }
  /// This node's, as the cluster knows it: it may have got another one than the settings say.
  [[nodiscard]] std::string_view name() const { return started() ? node().name() : config_.node.name; }
  /// A join has succeeded, or there is nobody to join.
  [[nodiscard]] bool joined() const { return joiner_.joined(); }
  // ClusterJoiner describes the next two methods.
  void seek(std::string_view name, const Endpoint& at) { joiner_.seek(name, at); }
  [[nodiscard]] bool is_searching() const { return joiner_.is_searching(); }
  /// Open from the beginning, except in a sidecar with seeds.
  [[nodiscard]] const gossip::JoinGate& gate() const { return joiner_.gate(); }

 private:
  void look_for_address(std::function<void()> ready);
  void check_address();
  [[nodiscard]] bool listens_to(const IpAddress& source);
  [[nodiscard]] Bytes marked_meta(const Tags& tags, MutableBytes memory) const;
  /// Starts the node of a process whose gossip is off. Others still ask it for names, tags and members.
  void start_lone_node(Bytes meta);
  void move_lone_node();

  void collect_news(const serf::Outbox& outbox);
  void give_news();
  void give_member(const serf::MemberEvent& event);
  void give_trusted_members();
  void give_joins();
  void give_queries();
  void give_query(serf::QueryEvent query);
  void give_responses();
  void give_troubles();
  void update_contact();

  reactor::Loop& loop_;
  const config::Config& config_;
  Log& log_;
  GossipHandler& handler_;
  GossipListener* listener_ = nullptr;
  std::vector<config::Tag> operator_tags_;
  std::string mark_;
  serf::Outbox news_;  // Of this turn.
  bool giving_news_ = false;
  bool left_alone_ = false;
  bool is_observer_ = false;

  std::unique_ptr<EcsTags> ecs_tags_;  // None unless node.ecs_tags is set.
  GossipAddress address_;
  gossip::Questions questions_;
  gossip::ReceivedQueries received_queries_;
  // These two may wait for the disk when they are destroyed. They precede the runner, so its ports are closed by then.
  SnapshotFile snapshot_;
  KeyManager keys_;
  NodeRunner runner_;
  AdmissionDriver admission_{config_, log_, runner_};
  gossip::TroubleLog troubles_{config_, admission_.admission(), log_};
  ClusterJoiner joiner_;
  UserEventRelay user_events_;
  std::unique_ptr<TrustDriver> trust_;
  std::unique_ptr<KeyKeeper> key_keeper_;
  std::unique_ptr<KeyChange> key_change_;  // Only a proxy with tokens has one.
};

}  // namespace shoal::app
