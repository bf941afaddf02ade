// CrashLog remembers how each backend's workers have crashed, because a sidecar forgets a task soon after its end. It
// does no I/O.
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <string>
#include <string_view>
#include <vector>

#include "base/time.h"
#include "sidecar/policy/share_rules.h"
#include "sidecar/tasks/task_record.h"

namespace shoal::status {

/// Returns how the task's worker has failed, such as "exited with status 3", or nothing if it has been ready since.
[[nodiscard]] std::string_view worker_failure_of(const sidecar::TaskRecord& task, const sidecar::TagSource& tags);

/// Returns the backends that a task will join, to judge by its tags. It has no server until its worker is ready.
[[nodiscard]] std::vector<std::string_view> backends_named_by(const sidecar::TaskRecord& task,
                                                              const sidecar::TagSource& tags,
                                                              std::string_view default_backend);

class CrashLog {
 public:
  static constexpr Duration kRecent = 2min;

  struct Backend {
    std::string last;  // An example is "the worker of web-1 exited with status 3".
    Instant last_at{};
    // These are the times of the latest crashes. A task that has never been ready has had no clients, so it has none.
    std::vector<Instant> times;

    [[nodiscard]] std::uint32_t recent(Instant now) const;
  };
  using Backends = std::map<std::string, Backend, std::less<>>;

  /// Call this whenever the task or its tags may have changed.
  void observe(Instant now, const sidecar::TaskRecord& task, const sidecar::TagSource& tags,
               std::string_view default_backend);
  /// Forgets the backends without recent crashes, unless `is_needed` returns true for them.
  void prune(Instant now, const std::function<bool(const std::string&)>& is_needed);

  [[nodiscard]] const Backends& backends() const { return backends_; }

 private:
  /// Seen holds what the last call of observe() has seen of one task.
  struct Seen {
    std::uint64_t node = 0;  // This and `failure` are hashes.
    std::uint64_t failure = 0;
    std::uint32_t failures = 0;  // Counts the different values of the task's tag for failures.
    std::uint32_t first_restarts = 0;
    std::uint32_t crashes = 0;
  };

  void add(Instant now, std::string_view backend, const std::string& text, std::uint32_t crashes);

  std::vector<Seen> seen_;  // The index is that of the task's record.
  Backends backends_;
};

}  // namespace shoal::status
