// StartHistory decides whether a task's message to the sidecar (an announcement or a departure) is new, repeated or
// stale. A "start" is one run of a `shoal task` process, identified by its start time. A start that has departed or
// been forgotten leaves a temporary tombstone, so that a delayed message cannot revive it.
#pragma once

#include <cstdint>

#include "announce/messages.h"
#include "base/containers.h"
#include "sidecar/tasks/task_record.h"

namespace shoal::sidecar {

/// Classifies a message relative to earlier messages from tasks with the same name.
enum class Freshness : std::uint8_t {
  kNews,
  kRepeat,
  // The message repeats the last message of a task that has since failed or left. It counts as new only if the task has
  // just sent it, and not if it is a delayed copy.
  kAgain,
  // The message comes from a start with an earlier start time than the known start. It counts as new only if its sender
  // turns out to be running, as happens after the clock was set back.
  kEarlierStart,
  kStale,
  kDeparted,  // The message comes from a start that has departed permanently.
};

class StartHistory {
 public:
  /// Beyond `tombstones_max` tombstones, the oldest is dropped.
  StartHistory(std::size_t tombstones_max, Duration tombstone_life, const announce::PoolName& default_backend)
      : tombstones_(tombstones_max), tombstone_life_(tombstone_life), default_backend_(default_backend) {}

  [[nodiscard]] Freshness freshness(Instant now, const TaskRecord& record, const announce::Announcement& word) const;
  [[nodiscard]] Freshness freshness(Instant now, const TaskRecord& record, const announce::Departure& word) const;
  /// Returns the announcement with defaults for its omitted fields. Announcements are stored and compared in this form.
  [[nodiscard]] announce::Announcement filled_in(announce::Announcement word) const;
  void bury(Instant now, const TaskRecord& record);

 private:
  struct Tombstone {
    std::uint64_t start = 0;  // This is a hash that identifies the task and its start.
    std::uint64_t token = 0;  // Hashes can be made to collide, so a tombstone applies only to the same token.
    std::uint64_t seq = 0;
    bool departed = false;
    Instant until;
  };
  [[nodiscard]] Freshness freshness_of_start(Instant now, const TaskRecord& record,
                                             const announce::Generation& generation) const;

  Ring<Tombstone> tombstones_;
  Duration tombstone_life_;
  announce::PoolName default_backend_;
};

}  // namespace shoal::sidecar
