// Lets any member find out how each sidecar applies the share rules, which split a backend's traffic between groups of
// tasks. The gossip query `shares` is sent directly to each sidecar, which returns its report in parts. A report is an
// admin::ShareAnswer that lists only the responding sidecar.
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

/// Responds to the query `shares`. This class runs in a sidecar.
class SharesResponder {
 public:
  // A report waits at most this long for HAProxy to apply a rule's weights. Switching 100 servers under load was
  // measured at a median of 34 to 38 ms.
  static constexpr Duration kWaitMost = 300ms;
  static constexpr std::size_t kWaitingMax = 32;
  static constexpr std::size_t kKeptMax = 32;
  /// A report stays cached for longer than SharesSurvey::kTimeout, so that a client can fetch all its parts.
  static constexpr Duration kKeepFor = 3s;

  using Report = std::function<admin::ShareAnswer(std::string_view backend)>;
  using Done = std::function<void(const admin::ShareAnswer&)>;

  SharesResponder(reactor::Loop& loop, GossipDriver& gossip, Report report);

  /// Calls `done` once with the report. If `waits` is true, first waits up to kWaitMost for HAProxy to apply the
  /// backend's rule, unless kWaitingMax reports are already waiting.
  void report(std::string_view backend, bool waits, Done done);
  void on_request(std::uint64_t ref, const announce::SharesRequest& request);

 private:
  struct Waiting {
    std::string backend;
    Instant until;
    Done done;
  };
  struct Kept {  // Caches a long report while a client fetches its parts.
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
  std::vector<Kept> kept_;  // The oldest report comes first.
  reactor::Timer timer_;
};

/// Collects a report from every other live sidecar. This class runs in the member that received the operator's command.
class SharesSurvey {
 public:
  /// This deadline for the whole survey allows for a query's three attempts, which take about 2.7 s.
  static constexpr Duration kTimeout = 2800ms;
  // At most this many sidecars are queried in parallel. With a much lower limit, a few unresponsive sidecars could use
  // up kTimeout before the rest are queried.
  static constexpr std::size_t kAtOnce = 32;

  /// Receives one report per sidecar. If a sidecar timed out or its version is too old, its report holds an error.
  using Done = std::function<void(std::vector<admin::ShareAnswer>)>;

  SharesSurvey(reactor::Loop& loop, GossipDriver& gossip, QueryClient& client)
      : loop_(loop), gossip_(gossip), client_(client) {}

  /// Calls `done` exactly once, and does so immediately if there is no sidecar to query.
  /// REQUIRES: the previous survey has finished.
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
  void fail(std::string_view node, std::string error, ErrorKind kind = ErrorKind::kOther);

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
