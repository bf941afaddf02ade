// These two interfaces show the cores of a renewal what they cannot know themselves: the running task, and the server
// lists that it has fetched from the sidecars. `shoal task` implements them, and so does test/sim/changes.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include "admin/servers.h"
#include "base/time.h"
#include "task/probation_clock.h"
#include "task/renewal_progress.h"

namespace shoal::change {

class Task {
 public:
  [[nodiscard]] virtual Instant now() const = 0;
  [[nodiscard]] virtual std::string_view name() const = 0;
  /// Returns the port that the task announces now, for each of its services.
  [[nodiscard]] virtual std::vector<std::uint32_t> ports() const = 0;
  /// Returns the best way of renewal that the worker and its sockets allow.
  [[nodiscard]] virtual task::RenewalWay allowed_way() const = 0;
  /// Returns true if this generation accepts on the socket of the serving worker.
  [[nodiscard]] virtual bool has_serving_socket(std::uint32_t generation) const = 0;

 protected:
  ~Task() = default;
};

class Sidecars {
 public:
  /// Returns the latest list of each sidecar that responds, if that list was requested at `since` or later.
  [[nodiscard]] virtual std::vector<admin::SidecarServers> lists(Instant since) const = 0;
  /// Returns a number that changes with each new list.
  [[nodiscard]] virtual std::uint64_t version() const = 0;
  [[nodiscard]] virtual task::Sight sight() const = 0;
  /// Returns false until the list of HAProxies has been read, or has turned out to be unreadable.
  [[nodiscard]] virtual bool has_haproxies() const = 0;
  /// Returns true if the HAProxy of this sidecar may be serving.
  [[nodiscard]] virtual bool is_listed(const std::string& sidecar) const = 0;
  /// Returns the sidecars whose lists are needed to see every HAProxy.
  [[nodiscard]] virtual std::vector<std::string> awaited() const = 0;

 protected:
  ~Sidecars() = default;
};

}  // namespace shoal::change
