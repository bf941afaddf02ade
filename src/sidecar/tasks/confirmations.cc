// The part of the registry that knows whether a task is still the one at its address (registry.h).
#include <utility>

#include "sidecar/tasks/registry.h"

namespace shoal::sidecar {

void Registry::doubt(Instant now, std::uint32_t index) {
  TaskRecord& record = records_[index];
  const std::uint32_t first = first_of(index);
  const bool is_task = records_[first].peer.is_shoal && records_[first].peer.is_task;
  const bool has_lease = record.owner != 0 && record.is_present() && can_ask_leases_;
  const bool is_new_wait = has_lease && !record.awaits_renewal();
  if (is_new_wait) ++lease_doubts_;
  const bool could_confirm = std::exchange(record.can_confirm, is_task || has_lease);
  const bool is_news = record.lapsed_at == kNever || is_new_wait || (could_confirm && !record.can_confirm);
  // Of one that cannot be asked the last lapse counts: see set_member.
  if (is_news || !record.can_confirm) record.lapsed_at = now;
  // A change starts a probe, whose result may lead here again.
  if (is_news) mark_changed(index);
  if (is_task) doubted_.insert(first);
}

void Registry::contest(Instant now, std::uint32_t index) {
  doubt(now, index);
  records_[index].is_contested = true;
  mark_changed(index);
}

bool Registry::take_doubted(std::uint32_t& first) {
  if (doubted_.empty()) return false;
  first = doubted_.pop();
  return true;
}

bool Registry::is_doubted(std::uint32_t first) const {
  bool found = false;
  each_of_node(first,
               [&](std::uint32_t i) { found = found || records_[i].needs_confirmation() || records_[i].is_unproven; });
  return found;
}

void Registry::end_doubt(Instant now, std::uint32_t index) {
  TaskRecord& record = records_[index];
  record.is_contested = false;
  if (std::exchange(record.is_unproven, false)) mark_changed(index);
  const Instant since = std::exchange(record.lapsed_at, kNever);
  if (since == kNever) return;
  // Its server may be in maintenance by now, and HAProxy takes one that leaves it as up, whatever its check had said.
  if (now - since >= kConfirmWithin && record.can_confirm) record.reachability.reset();
  mark_changed(index);
}

void Registry::on_renewal(Instant now, std::uint32_t index) {
  records_[index].wait_ended_at = now;
  records_[index].conflict.on_renewal();
  records_[index].reachability.reset();
  end_doubt(now, index);
}

/// The lapse is kept, as for a key without a lease: if the key goes, the floor does not hold its server.
void Registry::stop_waiting(Instant now, std::uint32_t index) {
  TaskRecord& record = records_[index];
  if (!record.awaits_renewal()) return;
  record.can_confirm = false;
  record.wait_ended_at = now;
  record.reachability.reset();
  mark_changed(index);
}

void Registry::set_can_ask_leases(Instant now, bool can_ask) {
  can_ask_leases_ = can_ask;
  has_watched_ = has_watched_ || can_ask;
  if (can_ask) watched_since_ = earlier(watched_since_, now);
  for (std::uint32_t i = 0; i < records_.size(); ++i) {
    if (can_ask) {
      records_[i].conflict.on_watch_resumed(now);
    } else {
      stop_waiting(now, i);
    }
  }
}

void Registry::on_watch_lost(Instant now) {
  watched_since_ = kNever;
  set_can_ask_leases(now, false);
  for (std::uint32_t i = 0; i < records_.size(); ++i) records_[i].conflict.on_watch_lost(now);
}

void Registry::on_long_wait(Instant now, std::uint32_t index) {
  std::uint32_t all = 0;
  std::uint32_t left = 0;
  for (std::uint32_t i = 0; i < records_.size(); ++i) {
    const TaskRecord& other = records_[i];
    if (!wants_its_place(other) || other.shadowed || other.announcement->pool != records_[index].announcement->pool)
      continue;
    ++all;
    if (!other.needs_confirmation() && !other.silence.is_silent() && !other.reachability.has_failed()) ++left;
  }
  if (2 * left < all) stop_waiting(now, index);
}

void Registry::on_gossip_silent(std::uint32_t first) {
  each_of_node(first, [&](std::uint32_t i) {
    records_[i].is_unproven = false;
    mark_changed(i);
  });
}

void Registry::set_displaced(Instant now, std::uint32_t index, bool is_displaced) {
  TaskRecord& record = records_[index];
  if (std::exchange(record.is_displaced, is_displaced) != is_displaced) settle_places(now, record.endpoint());
}

void Registry::displace(Instant now, std::uint32_t first) {
  each_of_node(first, [&](std::uint32_t i) { set_displaced(now, i, true); });
}

template <typename Visit>
void Registry::each_other_at_gossip_address(std::uint32_t first, Visit&& visit) {
  const std::uint64_t key = gossip_keys_[first];
  for (std::uint32_t i = 0; key != 0 && i < records_.size(); ++i) {
    if (gossip_keys_[i] == key && i != first) visit(i);
  }
}

void Registry::set_gossip_address(Instant now, std::uint32_t first, const Endpoint& address) {
  TaskRecord& record = records_[first];
  record.peer.endpoint = address;
  gossip_keys_[first] = address.port == 0 ? 0 : place_key(address);
  // Which of two living members is the later one gossip does not say: that takes an answer.
  const auto is_alive = [](const TaskRecord& r) { return r.is_present() && !r.is_remembered() && !r.is_displaced; };
  each_other_at_gossip_address(first, [&](std::uint32_t i) {
    if (is_alive(record) && !records_[i].is_present()) displace(now, i);
    if (is_alive(records_[i]) && !record.is_present()) displace(now, first);
  });
}

void Registry::on_answer(Instant now, std::uint32_t first, const announce::Announcement& answer) {
  TaskRecord& node = records_[first];
  node.peer.backends = answer.backends;
  each_other_at_gossip_address(first, [&](std::uint32_t i) { displace(now, i); });
  each_of_node(first, [&](std::uint32_t i) {
    const LastAnnouncement& known = records_[i].announcement;
    const bool is_of_another_start = known.exists() && !known.is_of_start(answer.generation.start_id);
    set_displaced(now, i, is_of_another_start);
    if (!is_of_another_start) end_doubt(now, i);
  });
  if (node.announcement.exists() || !node.is_present() || answer.bound_port == node.announcement->port) return;
  node.announcement.set_bound_port(answer.bound_port);
  node.order = ++announced_;
  set_place_key(first);
  mark_changed(first);
  settle_places(now, node.endpoint());
  contest_endpoint(now, first);
}

bool Registry::knows_all_backends(std::uint32_t index) const {
  if (!records_[index].announcement.exists()) return true;  // It serves none yet.
  const std::uint32_t first = first_of(index);
  const std::uint64_t start_id = records_[index].announcement->generation.start_id;
  std::uint32_t known = 0;
  each_of_node(first, [&](std::uint32_t i) { known += records_[i].announcement.is_of_start(start_id) ? 1 : 0; });
  return known == records_[first].peer.backends;
}

}  // namespace shoal::sidecar
