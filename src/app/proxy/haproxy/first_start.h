// FirstStart writes the template with which the parent process of `shoal proxy` first starts HAProxy. If HAProxy fails
// with custom lines (proxy.lines) that have never served, it offers the last good lines for a second attempt. Once the
// sidecar runs, LinesTrial does this job. All calls block.
#pragma once

#include <optional>
#include <string>

#include "app/proxy/haproxy/lines_search.h"
#include "app/proxy/haproxy/proxy_files.h"

namespace shoal::app {

class FirstStart {
 public:
  explicit FirstStart(const config::Config& config) : config_(config), files_(config.proxy.dir) {}

  /// Chooses the lines. Fails if HAProxy refuses those in the settings, and there are no last good ones.
  /// REQUIRES: this process has no reactor::Reaper.
  [[nodiscard]] Result<void> choose(const route::Routes& routes, const proxy::Inputs& inputs);
  /// Writes the template, and the error pages that it names.
  [[nodiscard]] Result<void> write_template();
  /// Call this if HAProxy has exited before it was up. Returns true if the template now has the last good lines,
  /// with those of their addresses out of service that cannot be bound.
  [[nodiscard]] bool fall_back();
  /// Call this when the HAProxy that this process has started is up for the first time.
  void on_up() const;
  /// Returns what is known about the lines' share in a start that has failed for good, or an empty string.
  [[nodiscard]] std::string port_fault() const;
  [[nodiscard]] const std::string& good_fault() const { return good_fault_; }

 private:
  const config::Config& config_;
  const proxy::Files files_;
  proxy::Backends routed_;
  proxy::Inputs inputs_;
  std::string cookie_secret_;
  proxy::Lines lines_;
  std::optional<proxy::Lines> good_;
  std::optional<proxy::Lines> fallback_;
  std::optional<FailedLines> failed_;
  std::string good_fault_;
  bool may_fall_back_ = false;  // This is true until the second attempt, if there are good lines for it.
};

}  // namespace shoal::app
