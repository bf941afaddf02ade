// Guard stands between gossip and the rest of a process that uses tokens. It gives that process a list of members that
// cannot be forged, seals the process's queries, and lets in only what their senders may say.
//
//   serf's members ---- hints ----> Dialer ---- hello ----> HelloVerifier (at the proxy)
//          |                                                   |
//          +----------- hints ----> Roster <---- Sessions <----+
//                                     |             |
//                                 members()    MessageFilter ----> the queries and responses that pass
//
// src/trust/protocol.md describes the protocol. The Guard does no I/O: it acts through its Host. After each call,
// the caller should deliver take_events() and rearm its timer.
#pragma once

#include <cstdint>
#include <deque>
#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "trust/dialer.h"
#include "trust/hello_verifier.h"
#include "trust/ledger.h"
#include "trust/message_filter.h"
#include "trust/options.h"
#include "trust/roster.h"
#include "trust/sessions.h"

namespace shoal::trust {

class Guard {
 public:
  struct Question {
    std::uint64_t token = 0;  // on_response() returns this number with the response.
    std::string_view node;
    Endpoint to;
    std::string_view query;  // This text must outlive the Guard.
    Bytes payload{};
    serf::Route route = serf::Route::kDatagram;
    Duration timeout = 5s;
  };

  /// A KeyCaller has asked for the gossip keys with a token of this cluster.
  struct KeyCaller {
    Credential credential;
    std::uint64_t nonce = 0;
    Endpoint address{};
    std::string refusal{};
  };
  using SeedReports = std::map<TokenId, std::vector<std::uint32_t>>;

  /// `host` and `ledger` must outlive this object. Only a proxy uses the ledger.
  Guard(Options options, Host& host, Ledger& ledger);

  /// The first call starts the Guard. Another name or address ends all sessions, because they are bound to both.
  void set_self(Instant now, std::string_view name, const Endpoint& address);
  void set_tags(Instant now, Bytes tags);
  /// Opens new sessions with a later grant of this task's token. The present ones serve until then.
  void replace_token(Instant now, Credential credential);
  /// Returns true if every live proxy has taken the present token.
  [[nodiscard]] bool has_shown_token() const;
  void set_keys_mark(const announce::KeysMark& mark);
  /// A task or a command tells the proxies its seeds (history.h), which they then have in take_seed_reports().
  void set_seeds(std::vector<std::uint32_t> digests) { profile_.seeds = std::move(digests); }
  void leave();
  /// Tells all peers which change of the gossip keys they may carry out next. An empty permit allows none.
  void permit_key_change(Bytes permit);
  /// Returns true if every live peer has this node's current profile.
  [[nodiscard]] bool has_told_all() const;
  /// Call this after changing the ledger.
  void on_ledger_changed(Instant now);

  void on_gossip(Instant now, const serf::MemberEvent& event);
  /// This node has joined the cluster through a seed at this address.
  void on_seed(Instant now, const Endpoint& address);

  /// Returns true if the query is for the rest of the process. It then has its plain name and payload, and the name of
  /// its true sender.
  [[nodiscard]] bool on_query(Instant now, serf::QueryEvent& query);
  bool answer(const serf::QueryRef& query, Bytes payload);
  /// Returns the grant of a query's sender, or the reason why that sender has no rights.
  [[nodiscard]] Result<Grant> grant_of(const serf::QueryRef& query);

  /// Seals and sends a query. A query for a node without a session is dropped, because the response could not be
  /// believed. But if this proxy only reports, the result is false then, and the caller should send the query as it is.
  [[nodiscard]] bool ask(Instant now, const Question& question);
  [[nodiscard]] bool awaits(serf::QueryToken query) const { return open_.contains(query); }
  /// Returns the question's token if the response is for the rest of the process. REQUIRES: awaits(response.token).
  [[nodiscard]] std::optional<std::uint64_t> on_response(Instant now, serf::ResponseEvent& response);

  [[nodiscard]] announce::KeyRequest key_request(std::uint64_t nonce) const;
  /// Returns nullopt unless this is a proxy, and the request was made with a token of one of its secrets.
  [[nodiscard]] std::optional<KeyCaller> check_key_request(const announce::KeyRequest& request) const;
  /// Returns true while a starting proxy waits for the other proxies' revocations.
  [[nodiscard]] bool is_catching_up(Instant now) const;
  void on_keys_refused(std::string refusal) { own_refusal_ = std::move(refusal); }
  [[nodiscard]] bool has_seed_reports() const { return !seed_reports_.empty(); }
  [[nodiscard]] SeedReports take_seed_reports() { return std::exchange(seed_reports_, {}); }

  void on_deadline(Instant now);
  [[nodiscard]] Instant next_deadline() const;

  [[nodiscard]] const serf::Members& members() const { return roster_.table().members(); }
  [[nodiscard]] std::vector<serf::MemberEvent> take_events() { return roster_.table().take_events(); }
  [[nodiscard]] const Identity& self() const { return self_; }
  [[nodiscard]] const Options& options() const { return options_; }
  [[nodiscard]] const Roster& roster() const { return roster_; }
  [[nodiscard]] const Dialer& dialer() const { return dialer_; }
  [[nodiscard]] const MessageFilter& filter() const { return filter_; }
  /// Returns the refusals of members that are still there, and of the last hour's commands.
  [[nodiscard]] std::vector<Refusal> refusals() const;
  /// Returns null unless this node is a proxy.
  [[nodiscard]] const HelloVerifier* verifier() const { return verifier_ ? &*verifier_ : nullptr; }
  /// Returns why a proxy has last refused this node's token, or an empty string.
  [[nodiscard]] const std::string& own_refusal() const { return own_refusal_; }
  [[nodiscard]] bool has_live_proxy() const;

 private:
  /// An OpenQuery is a query of this node that awaits its response.
  struct OpenQuery {
    std::string_view query;
    Instant until;
    Endpoint to;
    std::uint64_t token = 0;
    SessionId session = 0;
    std::uint64_t counter = 0;  // For a hello, this is the nonce.
    std::uint64_t told = 0;     // This is the version of the profile, or the last change of the ledger, that was sent.
  };
  struct Knock {
    std::string member;
    Endpoint to;
    serf::Route route = serf::Route::kDatagram;
  };

  [[nodiscard]] std::uint64_t draw_random();
  void on_profile_changed();
  void hint(Instant now, const Endpoint& address, Dialer::Hint hint);
  void invite(Instant now, const serf::Member& member, bool is_news);
  void sweep(Instant now);
  void show_token(Instant now);
  void list_token(Instant now, const Grant& grant);
  void forget_outdated_refusals(Instant now);
  [[nodiscard]] bool is_current(const Refusal& refusal) const;

  void send(const OpenQuery& open, const std::string& name, const std::string& payload, serf::Route route,
            Duration timeout);
  void send_sealed(Instant now, Peer& peer, const Question& question, std::uint64_t told = 0);
  void send_hello(Instant now, const Dialer::Attempt& attempt);
  void send_contact(Instant now, Peer& peer);
  void send_knock(const Knock& knock);
  void close(serf::QueryToken query);

  /// Returns the refusal of a task whose token has no room for it, after recording that refusal, or an empty string.
  [[nodiscard]] std::string refuse_beyond_quota(Instant now, const Identity& task);
  void on_hello(Instant now, const serf::QueryEvent& query);
  void on_welcome(Instant now, const OpenQuery& hello, Bytes payload);
  [[nodiscard]] bool on_plain_query(Instant now, serf::QueryEvent& query);
  [[nodiscard]] bool on_sealed_query(Instant now, serf::QueryEvent& query);
  [[nodiscard]] bool pass_filter(Instant now, const Sender& sender, serf::QueryEvent& query);
  void on_profile_query(Instant now, Session& session, const serf::QueryEvent& query);
  void on_ledger_query(Instant now, Peer& peer, const serf::QueryEvent& query);
  [[nodiscard]] std::string profile_for(Peer* peer);
  void take_profile(Instant now, Peer& peer, const announce::PeerProfile& profile);

  Options options_;
  Host& host_;
  Ledger& ledger_;
  std::optional<HelloVerifier> verifier_;
  Sessions sessions_;
  Roster roster_;
  Dialer dialer_;
  MessageFilter filter_;

  std::uint64_t draws_ = 0;
  Identity self_;
  announce::PeerProfile profile_{1};
  std::string ticket_;
  std::string own_refusal_;
  std::map<serf::QueryToken, OpenQuery> open_;  // The oldest comes first.
  std::deque<Knock> knocks_;
  SeedReports seed_reports_;
  std::uint64_t revocations_seen_ = 0;
  Instant started_at_ = kNever;
  Instant sweep_at_ = kNever;
  Instant paused_until_{};
};

}  // namespace shoal::trust
