#include "etcd/quorum_probe.h"

#include "etcd/messages.h"

namespace shoal::etcd {

QuorumProbe::QuorumProbe(std::string_view key, Calls& calls)
    : request_(encode(RangeRequest{.key = key})), calls_(calls) {}

void QuorumProbe::on_deadline(Instant now) {
  if (now < next_at_) return;
  next_at_ = now + kInterval;
  if (call_ != 0) return;
  call_ = calls_.start(now, Method::kRange, as_bytes(request_), *this);
  sent_at_ = now;
}

Instant QuorumProbe::failed_at(Instant now) const { return call_ != 0 && now >= sent_at_ + kLate ? now : failed_at_; }

void QuorumProbe::on_end(Instant now, CallId, const CallEnd& end) {
  // "Permission denied" also proves that there is a quorum, because etcd checks permissions only after a quorum has
  // confirmed the linearizable read.
  failed_at_ = end.code == Code::kOk || end.code == Code::kPermissionDenied ? failed_at(now) : now;
  call_ = 0;
}

}  // namespace shoal::etcd
