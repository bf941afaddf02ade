// FailureNotifier exchanges messages about failures between the sidecar beside HAProxy and the `shoal task` processes,
// by gossip (notice_sender.h) or through etcd (etcd/notices.h).
//
// When most workers (the user's server processes) of a backend are failing (a "shared failure"), it notifies their
// tasks, which then stop increasing the delay between worker restarts, because the cause probably lies elsewhere. It
// also receives a task's request, after `shoal ready`, to restore a server that the sidecar has "ejected", that is,
// taken out of rotation for failed or slow responses. Finally, it tells each task its server's track record
// (sidecar/policy/track_record.h), on which `shoal health` depends.
#pragma once

#include <cstddef>
#include <cstdint>
#include <string_view>

#include "app/control/notice_sender.h"
#include "app/gossip/gossip_driver.h"
#include "app/sidecar/etcd_source.h"
#include "base/containers.h"
#include "etcd/notices.h"
#include "reactor/loop.h"
#include "sidecar/core.h"

namespace shoal::app {

class FailureNotifier {
 public:
  using News = etcd::SidecarNotices::News;
  using TellCore = etcd::SidecarNotices::OnNews;

  /// `etcd` must be null or already started. All references must outlive this object.
  FailureNotifier(reactor::Loop& loop, GossipDriver& gossip, EtcdSource* etcd, const sidecar::Core& core,
                  TellCore tell_core);

  /// Call this at the end of each event loop iteration. A sidecar that may be at fault itself tells no task that it is
  /// refused.
  void poll(bool has_passed_gate);
  void on_server_ejected() { scan_soon(); }
  // on_query() and on_response() return false if the message is meant for another handler.
  [[nodiscard]] bool on_query(std::uint64_t ref, const serf::QueryEvent& query);
  [[nodiscard]] bool on_response(std::uint64_t token, std::string_view from, Bytes payload) {
    return sender_.on_response(token, from, payload);
  }

 private:
  void scan_soon() { scan_at_ = earlier(scan_at_, rests_until_); }
  void scan();
  // tell_shared_failures() returns the number of tasks affected by a shared failure. follow_ejected_keys() returns the
  // number of tasks in etcd whose server is ejected.
  std::size_t tell_shared_failures();
  std::size_t follow_ejected_keys();
  /// Returns the number of tasks whose notice must be repeated.
  std::size_t tell_track_records();
  /// Does through etcd what the response to an announcement does in gossip. Returns the number of keys left waiting.
  std::size_t tell_rotation();

  reactor::Loop& loop_;
  GossipDriver& gossip_;
  EtcdSource* etcd_;
  const sidecar::Core& core_;
  TellCore tell_core_;
  NoticeSender sender_;
  reactor::Timer timer_;
  // For each record, this identifies the last server whose task was told that it has served well.
  ZeroedArray<std::uint64_t> told_served_;
  ZeroedArray<std::uint64_t> told_in_rotation_;  // This does the same for the entry into rotation.
  bool has_passed_gate_ = false;
  std::uint64_t changes_seen_ = 0;
  Instant scan_at_ = kNever;
  Instant rests_until_{};
};

}  // namespace shoal::app
