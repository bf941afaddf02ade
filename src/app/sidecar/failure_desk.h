// The sidecar's exchange with tasks about their failures, by gossip (notice_sender.h) or through etcd (etcd/notices.h).
// It tells tasks when their failure is shared, and hears from them when `shoal ready` is to end an ejection.
#pragma once

#include <cstddef>
#include <cstdint>
#include <string_view>

#include "app/control/notice_sender.h"
#include "app/gossip/gossip_driver.h"
#include "app/sidecar/etcd_source.h"
#include "etcd/notices.h"
#include "reactor/loop.h"
#include "sidecar/core.h"

namespace shoal::app {

class FailureDesk {
 public:
  using News = etcd::SidecarNotices::News;
  using TellCore = etcd::SidecarNotices::OnNews;

  /// `etcd` is null, or has been started. All references outlive this object.
  FailureDesk(reactor::Loop& loop, GossipDriver& gossip, EtcdSource* etcd, const sidecar::Core& core,
              TellCore tell_core);

  /// Call this at the end of each turn of the loop.
  void poll();
  void on_server_ejected() { scan_soon(); }
  // These return false if the message is not for this class.
  [[nodiscard]] bool on_query(std::uint64_t ref, const serf::QueryEvent& query);
  [[nodiscard]] bool on_response(std::uint64_t token, std::string_view from, Bytes payload) {
    return sender_.on_response(token, from, payload);
  }

 private:
  void scan_soon() { scan_at_ = earlier(scan_at_, rests_until_); }
  void scan();
  // These return the number of records concerned.
  std::size_t tell_shared_failures();
  std::size_t follow_ejected_keys();

  reactor::Loop& loop_;
  GossipDriver& gossip_;
  EtcdSource* etcd_;
  const sidecar::Core& core_;
  TellCore tell_core_;
  NoticeSender sender_;
  reactor::Timer timer_;
  std::uint64_t changes_seen_ = 0;
  Instant scan_at_ = kNever;
  Instant rests_until_{};
};

}  // namespace shoal::app
