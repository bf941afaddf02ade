// Who has a place that several tasks or keys tell (registry.h).
#include <algorithm>
#include <utility>

#include "base/hash.h"
#include "sidecar/registry.h"

namespace shoal::sidecar {
namespace {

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

}  // namespace

std::uint64_t Registry::place_key(const Endpoint& place) {
  const IpAddress plain = place.addr.unmapped();
  return hash64(plain.raw(), place.port) | 1;  // 0 = no place.
}

void Registry::set_place_key(std::uint32_t index) {
  const TaskRecord& record = records_[index];
  place_keys_[index] =
      record.announcement.exists() && record.announcement->port != 0 && !record.membership.address().empty()
          ? place_key(record.endpoint())
          : 0;
}

bool Registry::speaks(const TaskRecord& record) {
  return record.is_present() && record.servable && !record.announcement.is_outdated();
}

bool Registry::wants_its_place(const TaskRecord& record) {
  return speaks(record) && !record.announcement.has_departed() &&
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

/// The highest order of a key at this task's place that says nothing new beside the task's own word: of one that is
/// there all keys', of one that failed those that were there before. 0 = none.
std::uint64_t Registry::keys_overruled(const TaskRecord& record) {
  if (record.by_key || !record.announcement.exists() || !record.servable) return 0;
  if (record.is_present()) return UINT64_MAX;
  return record.membership.has_failed() && !record.announcement.has_departed() ? record.membership.order_when_gone()
                                                                               : 0;
}

/// Among the tasks that are there and want requests at one place, the one that announced last has it; among keys of one
/// backend that no task overrules the first, so that it does not go from one to the other.
void Registry::settle_places(const Endpoint& place) {
  if (place.port == 0 || place.addr.empty()) return;
  const std::uint64_t key = place_key(place);
  const auto counts = [](const TaskRecord& record) { return wants_its_place(record); };
  // One that departs keeps its place until it has left: who else announced it before is not there any more, whatever
  // answers there now.
  const auto holds = [&](const TaskRecord& record) { return counts(record) || (speaks(record) && record.departs()); };
  std::uint64_t last = 0;
  std::uint64_t overruled = 0;
  Serving serving;
  for (std::uint32_t i = 0; i < place_keys_.size(); ++i) {
    if (place_keys_[i] != key || records_[i].by_key) continue;
    if (holds(records_[i])) last = std::max(last, records_[i].order);
    overruled = std::max(overruled, keys_overruled(records_[i]));
    if (counts(records_[i])) serving.take(records_[i]);
  }
  FirstKeys first_keys;                   // That have the place.
  std::uint64_t oldest_key = UINT64_MAX;  // That is there at all.
  for (std::uint32_t i = 0; i < place_keys_.size(); ++i) {
    if (place_keys_[i] != key || !records_[i].by_key || !counts(records_[i])) continue;
    oldest_key = std::min(oldest_key, records_[i].order);
    if (records_[i].order <= overruled) continue;
    first_keys.take(records_[i]);
    serving.take(records_[i]);
  }
  for (std::uint32_t i = 0; i < place_keys_.size(); ++i) {
    if (place_keys_[i] != key) continue;
    TaskRecord& record = records_[i];
    const bool vouched = oldest_key != UINT64_MAX && oldest_key <= keys_overruled(record);
    if (std::exchange(record.vouched, vouched) != vouched) mark_changed(i);
    // Who is gone has no place that another one serves: what answers there is that other one.
    const bool is_beaten = record.by_key ? !first_keys.has(record) : record.order < last;
    // Nor one that a later task departs from: held by the floor, its server would send requests to that task.
    const bool is_anothers = serving.has_others_than(record) || (!record.by_key && record.order < last);
    const bool shadowed =
        counts(record) ? is_beaten : is_anothers && !speaks(record) && !record.announcement.has_departed();
    if (shadowed == record.shadowed) continue;
    record.shadowed = shadowed;
    record.reachability.reset();  // Who answers there now is another question than before.
    mark_changed(i);
  }
}

void Registry::set_servable(std::uint32_t index, bool servable) {
  TaskRecord& record = records_[index];
  if (record.servable == servable) return;
  record.servable = servable;
  settle_places(record.endpoint());
}

}  // namespace shoal::sidecar
