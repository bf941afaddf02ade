#include "app/sidecar/failure_notifier.h"

#include <algorithm>
#include <string>
#include <utility>
#include <vector>

#include "base/hash.h"
#include "sidecar/tasks/shared_failure.h"

namespace shoal::app {
namespace {

// A task doubles its restart delay each time its worker fails. If most workers of the backend are failing, the cause is
// probably external, so the sidecar sends a notice that stops the doubling. Notices are repeated at this interval,
// because the sidecar is not told of each further crash. etcd::SidecarNotices drops a notice that is not repeated
// within 5 s.
constexpr Duration kNoticesEvery = 2s;
/// A scan visits every task, so scans are rate-limited. The pause grows with the number of failing tasks that the last
/// scan found.
constexpr Duration kScanRestMin = 200ms;
constexpr Duration kScanRestPerNotice = 5ms;

std::uint64_t id_of_server(const sidecar::TaskRecord& task, std::int64_t lease) {
  return hash64(as_bytes(task.server.view()), static_cast<std::uint64_t>(lease));
}

}  // namespace

FailureNotifier::FailureNotifier(reactor::Loop& loop, GossipDriver& gossip, EtcdSource* etcd, const sidecar::Core& core,
                                 TellCore tell_core)
    : loop_(loop),
      gossip_(gossip),
      etcd_(etcd),
      core_(core),
      tell_core_(std::move(tell_core)),
      sender_(loop, gossip),
      timer_(loop,
             [this] {
               if (loop_.now() >= scan_at_) scan();
               if (etcd_ != nullptr) etcd_->notices().on_deadline(loop_.now());
             }),
      told_served_(core.registry().capacity()),
      told_in_rotation_(core.registry().capacity()) {}

void FailureNotifier::poll(bool has_passed_gate) {
  has_passed_gate_ = has_passed_gate;
  std::uint64_t changes = core_.file_changes();
  for (std::size_t proxy = 0; proxy < core_.proxies(); ++proxy) {
    changes += core_.instance(proxy).ejector().verdict_changes();
  }
  if (std::exchange(changes_seen_, changes) != changes) scan_soon();
  if (etcd_ == nullptr) return timer_.at(scan_at_);
  etcd_->notices().on_answers(loop_.now(), [this](std::string_view node, News news) {
    tell_core_(node, news);
    scan_soon();
  });
  timer_.at(earlier(scan_at_, etcd_->notices().next_deadline()));
}

bool FailureNotifier::on_query(std::uint64_t ref, const serf::QueryEvent& query) {
  if (query.name != kReadmitNotice) return false;
  if (!is_notice_from(MemberRole::kTask, gossip_, query)) return true;
  tell_core_(query.source.view(), News::kReadmit);
  gossip_.answer(ref, {});
  return true;
}

void FailureNotifier::scan() {
  const std::size_t records =
      core_.options().dry_run ? 0
                              : tell_shared_failures() + follow_ejected_keys() + tell_rotation() + tell_track_records();
  const Duration rest = kScanRestPerNotice * static_cast<std::int64_t>(records);
  rests_until_ = loop_.now() + std::clamp(rest, kScanRestMin, kNoticesEvery);
  scan_at_ = records > 0 ? loop_.now() + kNoticesEvery : kNever;
}

std::size_t FailureNotifier::tell_shared_failures() {
  const std::vector<std::uint32_t> records = sidecar::find_shared_failures(core_.registry());
  for (const std::uint32_t record : records) {
    const sidecar::TaskRecord& task = core_.registry()[record];
    if (task.by_key && etcd_ != nullptr) {
      etcd_->notices().tell_shared_failure(loop_.now(), task.node.view());
    } else if (core_.registry().node_of(task).peer.is_shoal) {
      sender_.send(kOutageNotice, task.node.view(), std::to_string(task.announcement->port));
    }
  }
  return records.size();
}

std::size_t FailureNotifier::follow_ejected_keys() {
  std::size_t count = 0;
  for (std::uint32_t record = 0; etcd_ != nullptr && record < core_.registry().size(); ++record) {
    const sidecar::TaskRecord& task = core_.registry()[record];
    if (!task.by_key || !task.has_server()) continue;
    for (std::size_t proxy = 0; proxy < core_.proxies(); ++proxy) {
      const sidecar::Server* const server = core_.instance(proxy).find(task);
      if (server == nullptr || !server->ejection.is_active()) continue;
      etcd_->notices().on_ejected(loop_.now(), task.node.view(), etcd_->lease_of(task));
      ++count;
      break;
    }
  }
  return count;
}

std::size_t FailureNotifier::tell_rotation() {
  std::size_t count = 0;
  for (std::uint32_t record = 0; etcd_ != nullptr && record < core_.registry().size(); ++record) {
    const sidecar::TaskRecord& task = core_.registry()[record];
    if (!task.by_key || !task.has_server() || !task.is_present() || task.departs()) continue;
    const std::int64_t lease = etcd_->lease_of(task);
    const std::uint64_t id = id_of_server(task, lease);
    if (lease == 0 || told_in_rotation_[record] == id || core_.registry().claim_of(task).is_taken()) continue;
    const announce::Standing standing = core_.standing(task, task.announcement->generation);
    if (standing.in_rotation && !standing.lacks_route) {
      told_in_rotation_[record] = id;
      etcd_->notices().tell(loop_.now(), task.node.view(), {lease, etcd::Flag::kInRotation});
      continue;
    }
    if (standing.proxies_up == 0) continue;
    ++count;
    const bool is_for_others = objection(task, core_.options().policy) == sidecar::Objection::kPoolNotAllowed;
    if (!has_passed_gate_ || standing.reason == announce::Reason::kNone || standing.by_operator || is_for_others)
      continue;
    etcd_->notices().tell(loop_.now(), task.node.view(), {lease, etcd::Flag::kRefused});
  }
  return count;
}

std::size_t FailureNotifier::tell_track_records() {
  using Verdict = sidecar::TrackRecord::Verdict;
  std::size_t count = 0;
  for (std::uint32_t record = 0; record < core_.registry().size(); ++record) {
    const sidecar::TaskRecord& task = core_.registry()[record];
    if (!task.has_server() || !task.is_present()) continue;
    Verdict verdict = Verdict::kUntried;
    for (std::size_t proxy = 0; proxy < core_.proxies(); ++proxy) {
      const sidecar::Server* const server = core_.instance(proxy).find(task);
      if (server != nullptr) verdict = std::max(verdict, server->track_record.verdict());
    }
    if (verdict == Verdict::kUntried) continue;
    const bool is_key = task.by_key && etcd_ != nullptr;
    const std::int64_t lease = is_key ? etcd_->lease_of(task) : 0;
    const bool has_served = verdict == Verdict::kServedWell;
    const std::uint64_t id = id_of_server(task, lease);
    if (has_served && std::exchange(told_served_[record], id) == id) continue;
    count += has_served ? 0 : 1;
    if (is_key) {
      const etcd::Flag flag = has_served ? etcd::Flag::kServedWell : etcd::Flag::kFailsUntried;
      etcd_->notices().tell(loop_.now(), task.node.view(), {lease, flag});
    } else if (core_.registry().node_of(task).peer.is_shoal) {
      sender_.send(has_served ? kServedNotice : kFailsNotice, task.node.view(),
                   std::to_string(task.announcement->port));
    }
  }
  return count;
}

}  // namespace shoal::app
