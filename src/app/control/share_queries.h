// How each sidecar applies the rules, for a command at any member. The query `shares` goes straight to each sidecar,
// which answers with its report in parts. A report is an admin::ShareAnswer with that one sidecar.
#pragma once

#include <cstdint>
#include <functional>
#include <string>
#include <string_view>
#include <vector>

#include "admin/shares.h"
#include "announce/rule_codec.h"
#include "app/control/query_client.h"
#include "app/gossip/gossip_driver.h"
#include "reactor/loop.h"

namespace shoal::app {

/// At a sidecar.
class SharesTeller {
 public:
  static constexpr Duration kWaitMost = 300ms;  // For HAProxy to get a rule's weights.
  static constexpr std::size_t kWaitingMax = 32;
  static constexpr std::size_t kKeptMax = 32;
  static constexpr Duration kKeepFor = 3s;

  using Report = std::function<admin::ShareAnswer(std::string_view backend)>;
  using Done = std::function<void(const admin::ShareAnswer&)>;

  SharesTeller(reactor::Loop& loop, GossipDriver& gossip, Report report);

  /// Calls `done` once: at once unless it `waits`.
  void report(std::string_view backend, bool waits, Done done);
  void on_request(std::uint64_t ref, const announce::SharesRequest& request);

 private:
  struct Waiting {
    std::string backend;
    Instant until;
    Done done;
  };
  struct Kept {  // A report of several parts.
    std::uint64_t report = 0;
    Instant until;
    std::string text;
  };
  void settle();
  [[nodiscard]] const Kept* find(std::uint64_t report) const;
  void answer(std::uint64_t ref, std::string_view text, std::size_t offset);

  reactor::Loop& loop_;
  GossipDriver& gossip_;
  Report report_;
  std::vector<Waiting> waiting_;
  std::vector<Kept> kept_;  // The oldest first.
  reactor::Timer timer_;
};

/// At the member that has the command: one round of questions to all other living sidecars.
class SharesSurvey {
 public:
  static constexpr Duration kTimeout = 2800ms;
  static constexpr std::size_t kAtOnce = 32;

  /// One for each sidecar, also for one that is too old or silent.
  using Done = std::function<void(std::vector<admin::ShareAnswer>)>;

  SharesSurvey(reactor::Loop& loop, GossipDriver& gossip, QueryClient& client)
      : loop_(loop), gossip_(gossip), client_(client) {}

  /// `done` is called once; if nobody can be asked, at once. REQUIRES: the last one has been called.
  void begin(const announce::SharesRequest& request, Done done);

 private:
  struct Fetch {
    std::string node;
    Endpoint to;
    std::string text;
  };
  void begin_fetches();
  [[nodiscard]] bool request_part(Fetch& fetch);
  void on_part(Fetch& fetch, std::optional<Bytes> payload);
  void fail(std::string_view node, std::string error);

  reactor::Loop& loop_;
  GossipDriver& gossip_;
  QueryClient& client_;
  announce::SharesRequest request_;
  Done done_;
  std::vector<Fetch> fetches_;
  std::size_t begun_ = 0;
  std::size_t pending_ = 0;
  Instant deadline_ = kNever;
  std::vector<admin::ShareAnswer> reports_;
};

}  // namespace shoal::app
