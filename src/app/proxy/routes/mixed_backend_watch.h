// MixedBackendWatch reports mixed backends to the log and to `shoal doctor`. Each `shoal task` process declares the
// routes (host and path) that its server handles. A backend is mixed if its tasks have no route in common, which
// suggests that different services share it by mistake. See route/mixed_backends.h.
#pragma once

#include <set>
#include <string>
#include <vector>

#include "admin/findings.h"
#include "base/log.h"
#include "reactor/loop.h"
#include "route/router.h"
#include "sidecar/tasks/registry.h"

namespace shoal::app {

class MixedBackendWatch {
 public:
  /// All arguments outlive this object.
  MixedBackendWatch(reactor::Loop& loop, Log& log, const sidecar::Registry& registry, const route::Router& router);

  /// Call this when a task may have been added, removed or changed. After a short delay, newly mixed backends are
  /// logged.
  void on_tasks_changed();
  void find_trouble(std::vector<admin::Finding>& out) const;

 private:
  void log_news();

  reactor::Loop& loop_;
  Log& log_;
  const sidecar::Registry& registry_;
  const route::Router& router_;
  std::set<std::string> logged_;  // These backends were mixed at the last check.
  reactor::Timer timer_;
};

}  // namespace shoal::app
