// ReportSurvey collects a report from every sidecar (the shoal process beside HAProxy) in the cluster, for commands
// such as `shoal routes`. It fetches each report in parts, by gossip or through etcd. The sidecar's side of the
// protocol is in app/control/report_responder.h.
#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <map>
#include <optional>
#include <string>
#include <string_view>

#include "admin/sidecar_report.h"
#include "announce/report_codec.h"
#include "app/control/query_client.h"
#include "app/control/report_responder.h"
#include "app/control/share_service.h"
#include "app/gossip/gossip_driver.h"
#include "reactor/loop.h"

namespace shoal::app {

class ReportSurvey {
 public:
  using Done = std::function<void(const admin::ClusterReport&)>;

  // Each QueryClient in a process needs its own lane, which is a range of query ids.
  enum class Lane : std::uint8_t { kCommands = 3, kServices = 7 };

  /// `own` answers for this node if it is a sidecar. All references must outlive this object.
  ReportSurvey(reactor::Loop& loop, GossipDriver& gossip, ReportResponder& own, HaproxyDirectory& haproxies,
               Lane lane = Lane::kCommands);

  [[nodiscard]] bool is_busy() const { return done_ != nullptr; }
  /// Calls `done` once, with an entry for every sidecar, including those that are absent, silent or too old.
  /// `store` is null if etcd is not configured.
  /// If this node is a sidecar and the question is kAskFindings, the caller must pass this node's report as `own`.
  /// REQUIRES: !is_busy().
  void begin(std::string_view question, RuleStore* store, Done done, std::optional<admin::SidecarReport> own = {});
  [[nodiscard]] bool on_response(std::uint64_t token, std::string_view from, Bytes payload) {
    return queries_.on_response(token, from, payload);
  }

 private:
  struct Fetch {
    std::optional<Endpoint> address;           // The address is empty if the sidecar is queried through etcd.
    std::optional<std::uint32_t> etcd_offset;  // This is the offset of the next part to fetch through etcd.
    int etcd_misses = 0;
    announce::ReportAssembly parts;
    std::optional<admin::SidecarReport> result;  // The result is empty until the fetch ends.
  };

  void list_members();
  void ask_by_gossip();
  void ask_through_etcd(std::uint32_t offset);
  void on_etcd_answers(const RuleStore::Replies& answers);
  static void take_part(Fetch& fetch, std::uint32_t offset, const std::optional<announce::ReportPart>& part);
  void finish_if_done();

  reactor::Loop& loop_;
  GossipDriver& gossip_;
  ReportResponder& own_;
  HaproxyDirectory& haproxies_;
  std::optional<admin::Haproxies> listed_;  // This is empty until the directory has answered.
  QueryClient queries_;
  RuleStore* store_ = nullptr;
  announce::ReportRequest request_;
  Done done_;
  Instant deadline_ = kNever;
  std::map<std::string, Fetch> fetches_;  // The key is the sidecar's name.
  std::size_t pending_queries_ = 0;
  std::size_t etcd_rounds_ = 0;
  bool awaits_etcd_ = false;
  std::string etcd_error_;
};

}  // namespace shoal::app
