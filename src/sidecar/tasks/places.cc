// Who has a place that several tasks or keys tell (registry.h).
#include <algorithm>
#include <utility>

#include "base/hash.h"
#include "sidecar/tasks/registry.h"

namespace shoal::sidecar {
namespace {

constexpr Duration kPutTogetherWithin = 500ms;  // Keys of one worker, whatever they are called.

/// Of each backend the key that was told first. A port is in few backends; what is told for more has no place.
class FirstKeys {
 public:
  void take(const TaskRecord& key) {
    const std::uint64_t pool = hash64(key.announcement->pool.bytes());
    auto* const known = std::find_if(firsts_.begin(), firsts_.end(), [pool](const First& f) { return f.pool == pool; });
    if (known != firsts_.end()) {
      known->order = std::min(known->order, key.order);
    } else if (!firsts_.full()) {
      firsts_.push_back({pool, key.order});
    }
  }
  [[nodiscard]] bool has(const TaskRecord& key) const {
    return std::any_of(firsts_.begin(), firsts_.end(), [&key](const First& f) { return f.order == key.order; });
  }

 private:
  struct First {
    std::uint64_t pool = 0;  // Hash of its name.
    std::uint64_t order = 0;
  };
  InlineVector<First, 16> firsts_;
};

/// Who serves there. A task's backends have one order.
class Serving {
 public:
  void take(const TaskRecord& record) {
    least_ = std::min(least_, record.order);
    most_ = std::max(most_, record.order);
  }
  [[nodiscard]] bool has_others_than(const TaskRecord& record) const {
    return most_ != 0 && (least_ != record.order || most_ != record.order);
  }

 private:
  std::uint64_t least_ = UINT64_MAX;
  std::uint64_t most_ = 0;
};

/// Of two keys at one endpoint: `key` has a lease, and is another task's for another backend.
bool conflicts_with(const TaskRecord& key, const TaskRecord& other) {
  return key.owner != 0 && key.owner != other.owner && !(key.announcement->pool == other.announcement->pool);
}

}  // namespace

std::uint64_t Registry::place_key(const Endpoint& place) {
  const IpAddress plain = place.addr.unmapped();
  return hash64(plain.raw(), place.port) | 1;  // 0 = no place.
}

void Registry::set_place_key(std::uint32_t index) {
  const Endpoint place = records_[index].endpoint();
  place_keys_[index] = place.port != 0 && !place.addr.empty() ? place_key(place) : 0;
}

bool Registry::speaks(const TaskRecord& record) {
  return record.is_present() && record.servable && !record.announcement.is_outdated() && !record.is_displaced;
}

bool Registry::wants_its_place(const TaskRecord& record) {
  return speaks(record) && record.announcement.exists() && !record.announcement.has_departed() &&
         record.announcement->state == announce::TaskState::kReady;
}

bool Registry::is_taken(const Endpoint& place) const {
  if (place.port == 0 || place.addr.empty()) return false;
  const std::uint64_t key = place_key(place);
  for (std::uint32_t i = 0; i < place_keys_.size(); ++i) {
    if (place_keys_[i] == key && speaks(records_[i])) return true;
  }
  return false;
}

std::uint32_t Registry::find_occupant(const Endpoint& place) const {
  const std::uint64_t key = place_key(place);
  std::uint32_t found = kNone;
  for (std::uint32_t i = 0; i < place_keys_.size(); ++i) {
    if (place_keys_[i] != key || !records_[i].occupies_endpoint()) continue;
    if (!records_[i].by_key) return i;
    found = i;
  }
  return found;
}

std::uint32_t Registry::find_place(std::string_view pool, const Endpoint& place) const {
  if (place.port == 0 || place.addr.empty()) return kNone;
  const std::uint64_t key = place_key(place);
  std::uint32_t found = kNone;
  for (std::uint32_t i = 0; i < place_keys_.size(); ++i) {
    if (place_keys_[i] != key || records_[i].announcement->pool != pool || records_[i].name_taken) continue;
    if (wants_its_place(records_[i]) && !records_[i].shadowed) return i;
    if (found == kNone || !records_[i].announcement.has_departed()) found = i;
  }
  return found;
}

/// The key says nothing new beside the task's own word. A task that is there overrules all keys at its endpoint. One
/// that has failed or is only remembered overrules those of its own backend, if they were there before it failed.
bool Registry::overrules(const TaskRecord& task, const TaskRecord& key) {
  if (task.by_key || !task.servable || task.is_displaced) return false;
  if (task.is_present() && !task.is_remembered()) return true;
  if (task.announcement->pool != key.announcement->pool) return false;
  return task.is_present() || (task.membership.has_failed() && !task.announcement.has_departed() &&
                               key.order <= task.membership.order_when_gone());
}

bool Registry::is_overruled(const TaskRecord& key) const {
  return std::any_of(at_place_.begin(), at_place_.end(), [&](std::uint32_t i) { return overrules(records_[i], key); });
}

/// Among the tasks that are there and want requests at one place, the one that announced last has it; among keys of one
/// backend that no task overrules the first, so that it does not go from one to the other. A record that is gone,
/// remembered or unready loses it to any later occupant, ready or not and of whichever backend: what answers there is
/// that one.
void Registry::settle_places(Instant now, const Endpoint& place) {
  if (place.port == 0 || place.addr.empty()) return;
  const std::uint64_t key = place_key(place);
  at_place_.clear();
  for (std::uint32_t i = 0; i < place_keys_.size(); ++i) {
    if (place_keys_[i] == key) at_place_.push_back(i);
  }
  std::uint64_t last = 0;           // Of the tasks that want the place.
  std::uint64_t last_task = 0;      // Of the tasks that occupy it,
  std::uint64_t last_occupant = 0;  // and of the keys too.
  bool has_keys = false;
  Serving serving;
  FirstKeys first_keys;  // That have the place.
  for (const std::uint32_t i : at_place_) {
    const TaskRecord& record = records_[i];
    has_keys = has_keys || record.by_key;
    if (record.by_key && is_overruled(record)) continue;
    const bool counts = wants_its_place(record);
    if (counts) serving.take(record);
    if (record.occupies_endpoint()) last_occupant = std::max(last_occupant, record.order);
    if (record.by_key) {
      if (counts) first_keys.take(record);
      continue;
    }
    if (record.occupies_endpoint()) last_task = std::max(last_task, record.order);
    // One that departs keeps its place until it has left: who else announced it before is not there any more.
    if (counts || (speaks(record) && record.departs())) last = std::max(last, record.order);
  }
  for (const std::uint32_t i : at_place_) {
    TaskRecord& record = records_[i];
    const bool vouched =
        has_keys && !record.by_key && std::any_of(at_place_.begin(), at_place_.end(), [&](std::uint32_t k) {
          return records_[k].by_key && wants_its_place(records_[k]) && overrules(record, records_[k]);
        });
    if (std::exchange(record.vouched, vouched) != vouched) mark_changed(i);
    bool shadowed = record.is_displaced;
    if (wants_its_place(record) && record.by_key) {
      shadowed = !first_keys.has(record) || (record.is_remembered() && last_task != 0);
    } else if (wants_its_place(record)) {
      shadowed = record.order < (record.is_remembered() ? std::max(last, last_task) : last);
    } else if (!record.departs() || !speaks(record)) {
      // A later key may be the same task's, for another of its backends, while a key vouches for this one.
      const std::uint64_t later = speaks(record) || vouched ? last_task : last_occupant;
      shadowed = shadowed || serving.has_others_than(record) || record.order < std::max(last, later) ||
                 (last_task != 0 && (record.by_key || !record.occupies_endpoint()) && last_task != record.order);
    }
    shadowed = shadowed && record.announcement.exists() && !record.announcement.has_departed();
    if (shadowed == record.shadowed) continue;
    record.shadowed = shadowed;
    record.reachability.reset();  // Who answers there now is another question than before.
    if (!shadowed && record.is_present()) doubt(now, i);
    mark_changed(i);
  }
}

void Registry::suspend_keys(Instant now, const TaskRecord& later) {
  for (const std::uint32_t i : at_place_) {
    TaskRecord& record = records_[i];
    const Instant since = record.announcement.ready_since();
    if (!conflicts_with(record, later) || since == kNever) continue;
    if (now - since >= kPutTogetherWithin) {
      // In the first reading it is known from the state file, which does not show that it was put before the other.
      has_watched_ ? record.conflict.suspend(now) : record.conflict.suspect(now);
    } else if (watched_since_ != kNever && since < watched_since_ + kPutTogetherWithin) {
      record.conflict.suspect(now);  // It came with a reading of all keys, or with missed changes: its age is unknown.
    } else {
      continue;
    }
    record.reachability.reset();
    if (can_ask_leases_ && record.is_present()) contest(now, i);
    mark_changed(i);
  }
}

/// If another owner's key names it for another backend, one of the two may be dead: both have to renew their leases.
/// So does a key that waits behind another of its own backend, since it gets the endpoint when that one ends.
void Registry::contest_shared_endpoint(Instant now, std::uint32_t index) {
  TaskRecord& key = records_[index];
  key.conflict.on_compared();
  for (std::uint32_t i = 0; place_keys_[index] != 0 && i < place_keys_.size(); ++i) {
    if (place_keys_[i] != place_keys_[index]) continue;
    const TaskRecord& other = records_[i];
    if (!conflicts_with(other, key) || !other.is_present()) continue;
    for (const std::uint32_t each : {i, index}) {
      records_[each].conflict.suspect(now);
      contest(now, each);
    }
  }
}

/// The record has just named its endpoint. Other tasks that count as there, and keep it, have to show that they live.
/// REQUIRES: that endpoint was the last to be settled.
void Registry::contest_endpoint(Instant now, std::uint32_t index) {
  const TaskRecord& later = records_[index];
  if (!later.occupies_endpoint() || place_keys_[index] == 0) return;
  if (later.owner != 0) {
    suspend_keys(now, later);
    if (watched_since_ != kNever) records_[index].conflict.on_compared();
  }
  for (const std::uint32_t i : at_place_) {
    const TaskRecord& record = records_[i];
    if (record.by_key || record.shadowed || !record.is_present()) continue;
    bool is_its_own = first_of(i) == first_of(index);
    each_of_node(first_of(i), [&](std::uint32_t k) {
      is_its_own = is_its_own || (later.by_key && records_[k].announcement->pool == later.announcement->pool);
    });
    if (!is_its_own && record.announcement.exists()) contest(now, i);
  }
}

void Registry::set_servable(Instant now, std::uint32_t index, bool servable) {
  TaskRecord& record = records_[index];
  if (record.servable == servable) return;
  record.servable = servable;
  settle_places(now, record.endpoint());
}

}  // namespace shoal::sidecar
