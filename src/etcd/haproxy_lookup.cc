#include "etcd/haproxy_lookup.h"

#include <utility>

#include "etcd/grpc_status.h"
#include "etcd/messages.h"

namespace shoal::etcd {
namespace {

constexpr std::int64_t kLookupKeysMax = 1024;
// This pause allows for ten attempts within HaproxyLookup::kTimeout.
constexpr Duration kLookupPause = 250ms;

}  // namespace

HaproxyLookup::HaproxyLookup(const ShareKeys& keys, std::string dismissed, Calls& calls, Instant now)
    : keys_(keys), dismissed_(std::move(dismissed)), calls_(calls), deadline_(now + kTimeout) {
  result_.end = call_end(Code::kDeadlineExceeded, "request timed out");
  start_call(now);
}

void HaproxyLookup::start_call(Instant now) {
  const PrefixRange range(step_ == Step::kHaproxies ? keys_.haproxy() : keys_.sidecar());
  const bool revokes = step_ == Step::kRevoke;
  const std::string request =
      revokes ? encode(LeaseRevokeRequest{.id = dismissed_lease_})
              : encode(RangeRequest{.key = range.key, .range_end = range.range_end, .limit = kLookupKeysMax});
  has_answer_ = false;
  call_ = calls_.start(now, revokes ? Method::kLeaseRevoke : Method::kRange, as_bytes(request), *this);
  retry_at_ = call_ == 0 ? now + kLookupPause : kNever;
}

void HaproxyLookup::on_message(Instant /*now*/, CallId /*call*/, Bytes message) {
  RangeResponse range;
  has_answer_ = step_ == Step::kRevoke || decode(message, range);
  if (!has_answer_ || step_ == Step::kRevoke) return;
  if (step_ == Step::kHaproxies) result_.haproxies.clear();
  for (KeyValue kv; range.kvs.next(kv);) {
    if (step_ == Step::kSidecars) {
      for (Haproxy& haproxy : result_.haproxies) {
        if (kv.key == keys_.sidecar(haproxy.sidecar)) haproxy.is_absent = false;
      }
    } else if (kv.lease == 0 || kv.value.empty()) {
      continue;  // No sidecar has written this key, and it would never expire.
    } else if (kv.value == dismissed_) {
      dismissed_lease_ = kv.lease;
    } else {
      result_.haproxies.push_back({std::string(kv.value)});
    }
  }
}

void HaproxyLookup::on_end(Instant now, CallId /*call*/, const CallEnd& end) {
  call_ = 0;
  if (step_ == Step::kRevoke && (has_answer_ || end.code == Code::kNotFound)) {
    // Read the list again, because several keys may have the name.
    result_.has_dismissed = true;
    dismissed_lease_ = 0;
    step_ = Step::kHaproxies;
  } else if (has_answer_ && step_ == Step::kHaproxies && (dismissed_lease_ != 0 || !result_.haproxies.empty())) {
    step_ = dismissed_lease_ != 0 ? Step::kRevoke : Step::kSidecars;
  } else if (has_answer_) {
    result_.end = call_end(Code::kOk, "");
    step_ = Step::kDone;
  } else {
    result_.end = end.code == Code::kOk ? call_end(Code::kUnknown, "malformed response") : end;
    retry_at_ = now + kLookupPause;
    if (end.code == Code::kUnavailable || end.code == Code::kDeadlineExceeded) return;
    step_ = Step::kDone;
  }
  if (!is_done()) start_call(now);
}

void HaproxyLookup::on_deadline(Instant now) {
  if (is_done()) return;
  if (now >= deadline_) {
    calls_.cancel(std::exchange(call_, 0));
    step_ = Step::kDone;
  } else if (now >= retry_at_) {
    start_call(now);
  }
}

}  // namespace shoal::etcd
