// A Node is one start of an honest process. It runs a real trust::Guard as the program's TrustDriver and GossipDriver
// do, and stands in for serf: it matches responses to queries, and holds the members that gossip reports.
#pragma once

#include <cstdint>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <vector>

#include "announce/member.h"
#include "sim/trust/judge.h"
#include "sim/trust/network.h"
#include "trust/guard.h"

namespace shoal::test::tokens {

inline constexpr std::size_t kMembersMax = 256;
inline constexpr Duration kReapAfter = 1min;

/// A Stage holds what all processes of a run share.
struct Stage {
  Stage(std::uint64_t seed, Plant planted) : rng(mix64(seed)), network(rng.fork()), judge(network), plant(planted) {}

  [[nodiscard]] Instant now() const { return network.now(); }
  [[nodiscard]] std::int64_t unix_ms() const { return 1'800'000'000'000 + to_ms(now() - Instant{}); }
  /// Returns a random element. REQUIRES: `list` is not empty.
  template <typename List>
  auto& pick(List& list) {
    return list[rng.below(std::uint64_t{std::size(list)})];
  }

  Rng rng;
  Network network;
  Judge judge;
  const Plant plant;
  std::size_t proxies = 1;
  bool rogue_listens = true;  // If this is true, ports that no honest task has had accept connections.
};

class Node : private trust::Host {
 public:
  Node(Stage& stage, std::string name, const Endpoint& address);
  virtual ~Node() = default;

  /// Makes gossip report this about a member. Without a row, gossip forgets the member.
  void hear_rumour(std::string_view member, const std::optional<trust::MemberTable::Row>& row);
  /// Ends the process without a word.
  virtual void kill();
  [[nodiscard]] Instant next_deadline() const;
  void on_deadline();

  [[nodiscard]] bool runs() const { return runs_; }
  [[nodiscard]] const std::string& name() const { return name_; }
  [[nodiscard]] const Endpoint& address() const { return address_; }
  [[nodiscard]] const std::string& tags() const { return tags_; }
  [[nodiscard]] const serf::Members& gossip() const override { return rumours_.members(); }
  [[nodiscard]] const trust::Guard& guard() const { return *guard_; }
  [[nodiscard]] const trust::Ledger& ledger() const { return ledger_; }

 protected:
  [[nodiscard]] Instant now() const { return stage_.now(); }
  [[nodiscard]] std::int64_t unix_seconds() const override { return stage_.unix_ms() / 1000; }
  [[nodiscard]] static MemberStatus status_of(const serf::Member* member);
  /// `entropy` determines the Guard's random numbers.
  void start(trust::Options options, std::uint64_t entropy, std::string tags, const std::optional<Endpoint>& seed);
  void set_tags(std::string tags);
  /// Calls `what` after a while, unless the process has ended by then.
  void after(Duration wait, std::function<void()> what);
  void ask(trust::Guard::Question question, announce::Route route);
  void answer(std::uint64_t ref, Bytes payload) { guard_->answer(received_[ref], payload); }
  /// Passes on the changes of the members that the Guard believes. Call this after each input.
  virtual void settle();

  virtual void on_member(std::string_view member_name, const serf::Member* member) = 0;
  virtual void on_rumour(std::string_view /*member_name*/) {}
  virtual void on_query(std::uint64_t ref, const serf::QueryEvent& query, bool is_forged) = 0;
  virtual void on_response(std::uint64_t token, const serf::ResponseEvent& response, bool is_forged) = 0;
  [[nodiscard]] virtual Instant core_deadline() const = 0;
  virtual void on_core_deadline() = 0;

  Stage& stage_;
  trust::Ledger ledger_;
  std::unique_ptr<trust::Guard> guard_;

 private:
  struct Asked {
    std::uint32_t id = 0;
    Instant until{};
    std::set<std::string> responders{};
  };

  void join(const Endpoint& seed);
  void receive_query(const Packet& packet);
  void receive_response(const Packet& packet);

  serf::QueryToken send(const Endpoint& to, std::string_view member, serf::Route route,
                        const serf::QueryParams& query) override;
  void close(serf::QueryToken query) override { asked_.erase(query); }
  bool respond(const serf::QueryRef& query, Bytes payload) override;
  [[nodiscard]] bool has_joined() const override { return has_joined_; }
  [[nodiscard]] bool is_allowed(const IpAddress&) const override { return true; }
  [[nodiscard]] std::optional<trust::TokenId> token_of_server(std::string_view) const override { return std::nullopt; }
  void on_key_permit(Bytes permit) override;
  void on_refusal(const trust::Refusal& refusal) override;
  void on_trouble(const Endpoint&, std::string_view) override {}

  const std::string name_;
  const Endpoint address_;
  std::string tags_;
  trust::MemberTable rumours_{kMembersMax, 1};
  std::map<serf::QueryToken, Asked> asked_;
  serf::QueryToken last_token_ = 0;
  std::vector<serf::QueryRef> received_;
  bool has_joined_ = false;
  bool runs_ = true;
};

}  // namespace shoal::test::tokens
