// SidecarPoll keeps fetching the server lists of the sidecars (the shoal processes beside HAProxy) while a task renews
// its worker. It compares the responses with the list of HAProxies that may be serving, and so knows which of those it
// cannot see. A silent sidecar does not hold up the lists of the others.
#pragma once

#include <cstdint>
#include <map>
#include <memory>
#include <string>
#include <vector>

#include "admin/haproxies.h"
#include "admin/servers.h"
#include "app/control/server_queries.h"
#include "app/task/task_parts.h"
#include "change/surroundings.h"
#include "cli/judge/lost_haproxies.h"

namespace shoal::app {

class SidecarPoll final : public change::Sidecars {
 public:
  struct Cluster {
    QueryClient& queries;
    const GossipDriver& gossip;
  };

  /// This object must stay alive until the event loop stops.
  SidecarPoll(const TaskParts& task, Cluster cluster) : task_(task), cluster_(cluster) {}

  /// Sends the queries that are due. Call this several times a second.
  void poll();
  /// Forgets all responses. The next call of poll() begins afresh.
  void stop() { began_at_ = kNever; }

  [[nodiscard]] std::vector<admin::SidecarServers> lists(Instant since) const override;
  [[nodiscard]] std::uint64_t version() const override { return version_; }
  [[nodiscard]] task::Sight sight() const override;
  [[nodiscard]] bool has_haproxies() const override { return began_at_ != kNever && has_haproxies_ && has_asked_etcd_; }
  [[nodiscard]] bool is_listed(const std::string& sidecar) const override {
    return haproxies_.find(sidecar) != nullptr;
  }
  [[nodiscard]] std::vector<std::string> awaited() const override;

  /// Returns true if some HAProxy may be serving whose sidecar can be asked, now or after its return.
  [[nodiscard]] bool expects_a_sidecar() const { return !awaited().empty() || is_etcd_lost(); }
  /// Says what keeps the task from seeing every HAProxy, or returns an empty string.
  [[nodiscard]] std::string obstacle() const;

 private:
  struct Turn {
    Instant next_at{};  // This is kNever while a query is in progress.
    void end(Instant asked_at, Instant now);
  };
  struct Source {
    std::unique_ptr<ServersSurvey> survey;  // This is null until gossip has reached the sidecar.
    Turn turn;
    bool is_member = false;   // True if gossip shows the sidecar as alive.
    bool is_foreign = false;  // True if that member is not shoal, and so cannot be asked for its servers.
    bool has_failed = false;  // True if the last query got no response.
    Instant asked_at{};       // The query for `list` was sent at this time.
    Instant heard_at{};
    admin::SidecarServers list;
  };

  void begin();
  void poll_haproxies();
  void poll_members();
  /// Asks either the sidecars that have failed to respond, or all others. A survey through etcd is as slow as its
  /// slowest sidecar, so the two groups are asked separately.
  void poll_etcd(bool asks_silent);
  void take_from_etcd(Instant asked_at, const EtcdRuleStore::Answers& answers);
  /// `list` is null if the sidecar has not responded.
  void take(Source& source, Instant asked_at, const admin::SidecarServers* list);
  /// Returns null if there are too many sidecars.
  [[nodiscard]] Source* source_of(const std::string& name);
  [[nodiscard]] bool responds(const Source& source) const;
  [[nodiscard]] bool is_unseen(const std::string& sidecar) const;
  [[nodiscard]] bool is_etcd_lost() const { return !haproxies_.error.empty() && !is_etcd_forbidden_; }

  const TaskParts& task_;
  Cluster cluster_;
  Instant began_at_ = kNever;
  std::map<std::string, Source> sources_;
  cli::LostHaproxies lost_;
  std::size_t queries_pending_ = 0;
  std::uint64_t version_ = 0;
  admin::Haproxies haproxies_;
  Turn haproxies_turn_;
  Turn etcd_turn_;
  Turn silent_turn_;
  bool has_haproxies_ = false;
  bool has_asked_etcd_ = false;
  bool is_etcd_forbidden_ = false;  // True if the task's account in etcd may not ask the sidecars.
};

}  // namespace shoal::app
