// MemberTable is the list of members that a node with tokens believes. It has the same form as serf's own list and
// reports the same events, so the code above gossip works with either.
#pragma once

#include <cstddef>
#include <cstdint>
#include <string_view>
#include <utility>
#include <vector>

#include "serf/members.h"
#include "serf/outbox.h"

namespace shoal::trust {

class MemberTable {
 public:
  struct Row {
    Endpoint address;
    Bytes tags;
    serf::Status status = serf::Status::kAlive;
    swim::Versions versions{};
  };

  MemberTable(std::size_t capacity, std::uint64_t hash_seed)
      : texts_(2 * capacity + 2, hash_seed), members_(capacity, hash_seed) {}

  /// Adds or changes a member. If the member fails, `said_by` names the node that has found that out. A full table
  /// forgets a member that is gone, or else does not add the new one.
  void put(Instant now, std::string_view name, const Row& row, std::string_view said_by);
  void erase(std::string_view name);

  [[nodiscard]] const serf::Members& members() const { return members_; }
  [[nodiscard]] std::vector<serf::MemberEvent> take_events() { return std::exchange(events_, {}); }

 private:
  void emit(serf::MemberEventKind kind, std::string_view name, std::string_view detail = {});

  TextStore texts_;
  serf::Members members_;
  std::vector<serf::MemberEvent> events_;
};

[[nodiscard]] inline bool is_gone(serf::Status status) {
  return status == serf::Status::kLeft || status == serf::Status::kFailed;
}

}  // namespace shoal::trust
