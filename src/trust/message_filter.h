// MessageFilter decides which queries and responses of other members reach the rest of this process. It knows who has
// sent each message, because the Guard has already checked the seal. Whatever it does not allow, it drops or refuses.
//
//   a proxy takes                         from
//   anything                              another proxy
//   announce, depart, lifeline, readmit   a task, within the routes and backends of its token
//   rules for shares                      any holder of a token, if a proxy has sealed the rule
//   questions that change nothing         anybody with the gossip key
//
// A task takes nothing but the messages of proxies. Operators' commands go through a proxy (rights.h).
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <string_view>

#include "base/quota.h"
#include "route/route.h"
#include "serf/outbox.h"
#include "share/rule_page.h"
#include "trust/hello_verifier.h"
#include "trust/options.h"

namespace shoal::trust {

struct Sender {
  std::string_view name;
  Endpoint address;
  const Grant* grant = nullptr;  // This is null if the message has no seal.
  std::string_view refusal{};    // If the token is revoked or has expired, this says so.
  bool is_guest = false;
};

/// Returns a task's tags, without those that would make it pass for a proxy or for a task of another backend.
[[nodiscard]] std::string task_tags(Bytes tags, const Grant& grant, const Options& options);
/// Returns why a token does not allow a task's routes and backend, with the fix, or an empty string if it does.
[[nodiscard]] std::string objection_to(const Grant& grant, std::string_view backend, const route::Declaration& routes);

class MessageFilter {
 public:
  using Payload = FixedBytes<serf::kQueryBytesMax>;
  struct Verdict {
    bool passes = false;
    std::optional<std::string> answer{};  // If a query does not pass, its sender may be told why.
  };

  /// `verifier` is null unless this node is a proxy. All arguments must outlive this object.
  MessageFilter(const Options& options, Host& host, const HelloVerifier* verifier)
      : options_(options), host_(host), verifier_(verifier), quota_(options.peers_max) {}

  /// Both methods may remove parts of the payload.
  [[nodiscard]] Verdict on_query(Instant now, const Sender& sender, std::string_view query, Payload& payload);
  [[nodiscard]] bool on_response(Instant now, const Sender& sender, std::string_view query, Payload& payload);

  template <typename Condition>
  void forget_if(Condition&& is_over) {
    std::erase_if(refusals_, [&](const auto& row) {
      if (!is_over(row.second)) return false;
      quota_.remove(row.second.token);
      return true;
    });
  }
  /// Records a refusal, and reports it to the host if it is new.
  void note(Refusal refusal);
  [[nodiscard]] const std::map<std::string, Refusal>& refusals() const { return refusals_; }
  [[nodiscard]] std::uint64_t refusal_count() const { return refusal_count_; }

 private:
  [[nodiscard]] Verdict filter_for_proxy(Instant now, const Sender& sender, std::string_view query, Payload& payload);
  [[nodiscard]] Verdict filter_announcement(Instant now, const Sender& sender, Payload& payload);
  [[nodiscard]] Verdict filter_departure(const Sender& sender, Bytes payload) const;
  /// Returns true if a task asks about routes that its token allows. The answer would confirm a guess of other options.
  [[nodiscard]] bool is_own_proposal(const Sender& sender, std::string_view question) const;
  [[nodiscard]] Verdict filter_shares(Instant now, const Sender& sender, Payload& payload);
  [[nodiscard]] bool filter_rules(Payload& payload) const;
  void keep_sealed_rules(share::RulePage& page) const;
  [[nodiscard]] std::string_view backend_named(std::string_view announced) const;

  const Options& options_;
  Host& host_;
  const HelloVerifier* verifier_;
  std::map<std::string, Refusal> refusals_;
  Quota quota_;
  std::uint64_t refusal_count_ = 0;
};

}  // namespace shoal::trust
