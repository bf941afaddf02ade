#include "sidecar/sidecar.h"

#include <algorithm>
#include <utility>

#include "base/hash.h"

namespace shoal::sidecar {

Sidecar::Sidecar(const Options& options, const TalkOptions& talk, Rng rng, Instant now)
    : core_(options, rng.fork(), now),
      solicits_(talk, core_.registry(), rng.fork(), now),
      queries_(talk, core_.registry(), solicits_, *this, now) {}

void Sidecar::on_member(Instant now, const Member& member, SidecarOutbox& out) {
  failures_.on_member(now, member, out.tasks);
  act(now, out);
}

void Sidecar::on_query(Instant now, const Query& query, SidecarOutbox& out) {
  queries_.on_query(now, query, out.tasks);
  act(now, out);
}

void Sidecar::on_solicit_answer(Instant now, std::uint64_t token, std::string_view from, Bytes payload,
                                SidecarOutbox& out) {
  const std::uint32_t index = solicits_.on_answer(now, token, from, payload, out.tasks);
  const bool warns = index != Registry::kNone && failures_.on_answer(now, index, out.tasks);
  act(now, out);
  if (!warns || out.haproxy.events.full()) return;
  const TaskRecord& task = core_.registry()[index];
  out.haproxy.events.push_back({.kind = EventKind::kWronglyFailed, .node = task.node, .place = task.peer.endpoint});
}

std::uint32_t Sidecar::lifeline_owner(std::string_view node, const Endpoint& source) const {
  const std::uint32_t owner = core_.registry().find(node);
  if (owner == Registry::kNone) return owner;
  const TaskRecord& record = core_.registry()[owner];
  return record.peer.may_speak && record.is_present() && same_place(record.peer.endpoint, source) ? owner
                                                                                                  : Registry::kNone;
}

std::uint64_t Sidecar::on_lifeline(Instant now, std::uint32_t owner, std::uint64_t id, SidecarOutbox& out) {
  const std::uint64_t replaced = std::exchange(core_.registry()[owner].lifeline, id);
  core_.registry().mend(owner);
  silent_hosts_.on_lifeline(now, owner, kNever);
  act(now, out);
  return replaced;
}

void Sidecar::on_lifeline_end(Instant now, std::uint32_t owner, std::uint64_t id, SidecarOutbox& out) {
  // The registry entry may have been reused for another task since this connection was opened.
  if (core_.registry()[owner].lifeline != id) return;
  core_.registry()[owner].lifeline = 0;
  if (!core_.registry().cut(now, owner)) return;
  solicits_.want(owner, true);
  solicits_.start_wanted(now, out.tasks);
  act(now, out);
}

void Sidecar::on_silent_hosts_changed(Instant now, SidecarOutbox& out) {
  solicits_.start_wanted(now, out.tasks);
  act(now, out);
}

void Sidecar::on_deadline(Instant now, SidecarOutbox& out) {
  if (now >= queries_.next_deadline()) queries_.on_deadline(now, out.tasks);
  if (now >= failures_.next_deadline()) failures_.on_deadline(now);
  if (now >= solicits_.next_deadline()) solicits_.on_deadline(now, out.tasks);
  act(now, out);
}

Instant Sidecar::next_deadline() const {
  return std::min(
      {core_.next_deadline(), queries_.next_deadline(), solicits_.next_deadline(), failures_.next_deadline()});
}

/// Runs the core if its deadline has passed or the registry has changed.
void Sidecar::act(Instant now, SidecarOutbox& out) {
  if (core_.registry().has_changed() || now >= core_.next_deadline()) {
    core_.on_deadline(now, out.haproxy);
    tell_standings(out);
  }
  ask_for_proofs(now, out);
}

announce::Standing Sidecar::standing(const TaskRecord& record) const {
  return core_.standing(record, record.announcement->generation);
}

void Sidecar::ask_for_proofs(Instant now, SidecarOutbox& out) {
  for (std::uint32_t first = 0; core_.registry().endpoints().take_asked(first);) {
    solicits_.want(first, false);
    solicits_.start_wanted(now, out.tasks);
  }
}

void Sidecar::tell_standings(SidecarOutbox& out) {
  for (Event& event : out.haproxy.events) {
    if (event.kind != EventKind::kStandingChanged) continue;
    const std::uint32_t index = event.fact;
    const TaskRecord& record = core_.registry()[index];
    const announce::Standing now_stands = standing(record);
    note_refusal(record, now_stands, event);
    queries_.on_standing(index, now_stands, out.tasks);
  }
}

/// Logs why a task's server is not in rotation, once per node and reason. The caller has finished with `changed`, so
/// that event is overwritten with the log event.
void Sidecar::note_refusal(const TaskRecord& record, const announce::Standing& standing, Event& changed) {
  // There is nothing to log for a member that has not announced itself yet, or has left.
  if (standing.reason == announce::Reason::kNone || !record.announcement.exists() ||
      record.announcement.has_departed() || !record.is_present())
    return;
  // If this server came from an etcd key and another task has taken over its address, that address still gets requests
  // under the other server's name, so there is nothing to log.
  if (record.by_key && core_.registry().claim_of(record).is_taken()) return;
  const std::uint64_t of =
      hash64(record.node.bytes(), record.is_further() ? hash64(record.announcement->pool.bytes()) : 0);
  const std::uint64_t mark = hash64(standing.reason_text.bytes(), of);
  for (std::size_t i = 0; i < refusals_told_.size(); ++i) {
    if (refusals_told_[i] == mark) return;
  }
  if (refusals_told_.full()) refusals_told_.pop();
  refusals_told_.push(mark);
  changed.kind = standing.reason == announce::Reason::kFix ? EventKind::kTaskNeedsFix : EventKind::kTaskWaits;
  changed.text = standing.reason_text;
  changed.by_operator = standing.by_operator;
  changed.is_haproxy_unreachable = standing.is_haproxy_unreachable;
  if (const auto pool = haproxy::BackendName::parse(record.announcement->pool)) changed.pool = *pool;
}

}  // namespace shoal::sidecar
