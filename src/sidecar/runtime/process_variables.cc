#include "sidecar/runtime/process_variables.h"

namespace shoal::sidecar {
namespace {

// The "lease" (proc.shoal_serve_until) is the deadline up to which a HAProxy process may keep using its own servers
// after a reload. It lasts 2 s, or 1 h for a long lease, and is renewed after half that time.
constexpr Duration kLeaseRenewalGap = 1s;
constexpr Duration kLongLeaseRenewalGap = 30min;

bool leaks_at_set_var(std::string_view version) {
  constexpr haproxy::Version kFirst{3, 4};
  return !(haproxy::parse_version(version).value_or(kFirst) < kFirst);
}

}  // namespace

void ProcessVariables::on_up(bool is_replaced) {
  stage_ = Stage::kUnused;
  has_predecessor_ = has_predecessor_ || is_replaced;
  is_unlocked_ = false;
  renew_at_ = {};
  if (is_replaced) renewals_ = 0;
}

void ProcessVariables::query() {
  const haproxy::Traits& traits = session_.traits();
  if (session_.level() != haproxy::Level::kAdmin || !traits.dynamic_servers || traits.experimental) return;
  SHOAL_ASSERT(session_.add({haproxy::CommandKind::kGetHold}));
}

void ProcessVariables::on_pass(const Pass& pass) {
  if (stage_ == Stage::kNew && pass.adds) {
    stage_ = Stage::kHeld;
    set(haproxy::Assignment::kHold);
    return;
  }
  if (stage_ == Stage::kUnused || stage_ == Stage::kFilled || pass.restores || pass.waits) return;
  const bool was_held = stage_ == Stage::kHeld;
  stage_ = Stage::kFilled;
  // Both assignments release the requests that packaging/hold.lua has kept waiting. kRestored also tells the script
  // that no more servers are coming. We know that only if we have the list of servers from a previous HAProxy process.
  if (has_predecessor_ || was_held)
    set(has_predecessor_ ? haproxy::Assignment::kRestored : haproxy::Assignment::kEndHold);
}

Instant ProcessVariables::next_deadline() const {
  const bool has_clients = session_.info().connections > 0U || session_.info().connection_rate > 0;
  return may_lease() && has_clients ? renew_at_ : kNever;
}

void ProcessVariables::renew_lease(Instant now) {
  if (now < next_deadline()) return;
  const bool is_long = renewals_ >= kShortLeasesMax && leaks_at_set_var(session_.info().version.view());
  if (!set(is_long ? haproxy::Assignment::kLongLease : haproxy::Assignment::kRenewLease)) return;
  ++renewals_;
  renew_at_ = now + (is_long ? kLongLeaseRenewalGap : kLeaseRenewalGap);
}

bool ProcessVariables::set(haproxy::Assignment assignment, const haproxy::BackendName& backend) {
  is_unlocked_ = is_unlocked_ || session_.add({haproxy::CommandKind::kUnlockVariables});
  return session_.add({.kind = haproxy::CommandKind::kSetVariable, .assignment = assignment, .backend = backend});
}

}  // namespace shoal::sidecar
