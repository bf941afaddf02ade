// TrackRecords remembers what the sidecars have said about each of a task's services: that it has served well, or that
// they have ejected it before they saw it do so. Only the task has the whole story, because sidecars come and go.
#pragma once

#include <cstddef>
#include <vector>

#include "base/time.h"

namespace shoal::task {

class TrackRecords {
 public:
  /// A sidecar repeats its word of an ejection every 2 s. In etcd, that word can be absent for almost 4 s.
  static constexpr Duration kEjectionLasts = 6s;

  explicit TrackRecords(std::size_t services) : services_(services) {}

  void on_served_well(std::size_t service) { services_[service].has_served_well = true; }
  void on_ejected(Instant now, std::size_t service) { services_[service].ejected_until = now + kEjectionLasts; }

  /// Returns true if some service has been ejected without ever having served well.
  [[nodiscard]] bool is_ejected_untried(Instant now) const {
    for (const Service& service : services_) {
      if (!service.has_served_well && now < service.ejected_until) return true;
    }
    return false;
  }

 private:
  struct Service {
    bool has_served_well = false;
    Instant ejected_until{};
  };

  std::vector<Service> services_;
};

}  // namespace shoal::task
