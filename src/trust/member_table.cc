#include "trust/member_table.h"

#include "serf/tag_changes.h"

namespace shoal::trust {

void MemberTable::emit(serf::MemberEventKind kind, std::string_view name, std::string_view detail) {
  events_.push_back({kind, name, detail});
}

void MemberTable::put(Instant now, std::string_view name, const Row& row, std::string_view said_by) {
  using serf::MemberEventKind;
  using serf::Status;
  Slot slot = members_.find(name);
  if (slot == kNoSlot) {
    Text evicted;
    slot = members_.insert(texts_.intern(name), evicted);
    if (!evicted.empty()) emit(MemberEventKind::kReap, evicted.view());
    if (slot == kNoSlot) return;
  }
  serf::Member& member = members_[slot];
  const Status before = std::exchange(member.status, row.status);
  const bool has_moved = member.endpoint() != row.address;
  const bool has_other_tags = !same_bytes(member.meta(), row.tags);
  const serf::TagChanges changes =
      has_other_tags ? serf::describe_tag_changes(member.meta(), row.tags) : serf::TagChanges();
  member.profile = swim::Profile(texts_, row.address, row.versions, row.tags);

  if (row.status == before) {
    if (has_moved || has_other_tags) emit(MemberEventKind::kUpdate, name, changes);
  } else if (row.status == Status::kAlive) {
    emit(MemberEventKind::kJoin, name);
  } else {
    member.gone_since = now;
    if (row.status == Status::kFailed) return emit(MemberEventKind::kFailed, name, said_by);
    emit(row.status == Status::kLeaving ? MemberEventKind::kLeaving : MemberEventKind::kLeave, name);
  }
}

void MemberTable::erase(std::string_view name) {
  const Slot slot = members_.find(name);
  if (slot == kNoSlot) return;
  emit(serf::MemberEventKind::kReap, name);
  members_.erase(slot);
}

}  // namespace shoal::trust
