// Whether what a task says is news. Starts that have departed or were forgotten leave a tombstone, so that a late
// message cannot revive them.
#pragma once

#include <cstdint>

#include "announce/messages.h"
#include "base/containers.h"
#include "sidecar/tasks/task_record.h"

namespace shoal::sidecar {

/// What a word is beside those that are known of its node. There is no other rule of what is fresh.
enum class Freshness : std::uint8_t {
  kNews,
  kRepeat,        // The last word again.
  kAgain,         // The last word of one that was gone since: news if it is said now, and no late copy.
  kEarlierStart,  // Of another start, with a smaller number than the present one's: news if that is the one that lives.
  kStale,
  kDeparted,  // Its start has departed for good.
};

class StartHistory {
 public:
  /// When the tombstones are full, the oldest goes.
  StartHistory(std::size_t tombstones_max, Duration tombstone_life, const announce::PoolName& default_backend)
      : tombstones_(tombstones_max), tombstone_life_(tombstone_life), default_backend_(default_backend) {}

  [[nodiscard]] Freshness freshness(Instant now, const TaskRecord& record, const announce::Announcement& word) const;
  [[nodiscard]] Freshness freshness(Instant now, const TaskRecord& record, const announce::Departure& word) const;
  /// With the defaults for what it leaves out, as it is stored and compared.
  [[nodiscard]] announce::Announcement filled_in(announce::Announcement word) const;
  void bury(Instant now, const TaskRecord& record);

 private:
  struct Tombstone {
    std::uint64_t start = 0;  // A hash.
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
