// TrackRecords remembers what the sidecars have said about each of a task's services. One sidecar's bad word counts
// only until any sidecar has had a good one. Only the task has the whole story, because sidecars come and go.
#pragma once

#include <algorithm>
#include <cstddef>
#include <vector>

#include "base/time.h"

namespace shoal::task {

class TrackRecords {
 public:
  /// A sidecar repeats a bad word every 2 s. In etcd, that word can be absent for almost 4 s.
  static constexpr Duration kBadWordLasts = 6s;

  explicit TrackRecords(std::size_t services) : services_(services) {}

  void add(Instant now, std::size_t service, bool is_good, bool is_bad) {
    Record& record = services_[service];
    record.has_good_word = record.has_good_word || is_good;
    if (is_bad) record.bad_until = now + kBadWordLasts;
  }

  /// Returns true if some service has a recent bad word, and has never had a good one.
  [[nodiscard]] bool is_bad(Instant now) const {
    return std::any_of(services_.begin(), services_.end(),
                       [now](const Record& record) { return !record.has_good_word && now < record.bad_until; });
  }

 private:
  struct Record {
    bool has_good_word = false;
    Instant bad_until{};
  };

  std::vector<Record> services_;
};

}  // namespace shoal::task
