// What a role's app shows of itself to those who ask over the control socket.
#pragma once

#include <functional>
#include <optional>
#include <string_view>
#include <vector>

#include "admin/exposition.h"
#include "admin/findings.h"
#include "admin/health.h"
#include "admin/servers.h"
#include "admin/services.h"
#include "admin/shares.h"
#include "admin/status.h"
#include "base/time.h"

namespace shoal::app {

class RoleView {
 public:
  /// At the end of each turn of the loop. Cheap.
  virtual void observe(Instant now) = 0;
  /// What only others know (whether HAProxy has us in rotation) is asked of them, unless they have said it since.
  virtual void refresh(Instant now, Instant since) = 0;
  /// Nothing is left to wait for.
  [[nodiscard]] virtual bool is_fresh(Instant since) const = 0;
  /// The answer would change with a refresh.
  [[nodiscard]] virtual bool health_is_open() const = 0;

  [[nodiscard]] virtual admin::Health health(Instant now) const = 0;
  /// Counts what was said since `since` alone.
  [[nodiscard]] virtual admin::Health ready(Instant now, Instant since) const = 0;
  /// /joinedz. It is about sidecars: a task has neither of its causes.
  [[nodiscard]] virtual admin::Health joined() const { return {true, "not a sidecar"}; }
  /// The role's part, and both answers.
  virtual void fill(Instant now, Instant since, admin::Status& out) const = 0;

  /// Every server that it knows of. Others are asked first, as for `refresh`.
  virtual void refresh_servers(Instant now, Instant since) = 0;
  [[nodiscard]] virtual bool has_fresh_servers(Instant since) const = 0;
  [[nodiscard]] virtual std::vector<admin::Server> servers(Instant now) const = 0;
  /// Of a sidecar: why that list may not be what its HAProxies have, in at most 47 bytes.
  [[nodiscard]] virtual std::string_view doubt_about_servers(Instant /*now*/) const { return {}; }
  /// Of a sidecar: that backend, or with an empty name all that have a rule. Nobody is asked.
  [[nodiscard]] virtual std::vector<admin::BackendShares> shares(Instant /*now*/, std::string_view /*backend*/) const {
    return {};
  }
  /// Returns nullopt unless the role is a sidecar.
  [[nodiscard]] virtual std::optional<admin::Services> services(Instant /*now*/) const { return std::nullopt; }
  /// Makes the checks that are too slow to keep fresh all the time, and calls `done` once, inside the call or later.
  virtual void prepare_findings(const std::function<void()>& done) { done(); }
  /// What is wrong now, as far as this role knows.
  virtual void find_trouble(Instant now, Instant since, std::vector<admin::Finding>& out) const = 0;
  /// Tries again what has failed, so that the next findings do not have what has been mended.
  virtual void recheck() {}
  /// For a scraper, which comes often: nobody is asked.
  virtual void measure(Instant now, admin::Exposition& out) const = 0;

 protected:
  ~RoleView() = default;
};

}  // namespace shoal::app
