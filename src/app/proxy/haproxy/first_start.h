// FirstStart writes the template with which the parent process of `shoal proxy` first starts HAProxy, and offers other
// lines for a second attempt. It chooses the lines as the sidecar's proxy::Loader does afterwards. All calls block.
#pragma once

#include <map>
#include <string>

#include "app/proxy/haproxy/proxy_files.h"

namespace shoal::app {

class FirstStart {
 public:
  explicit FirstStart(const config::Config& config) : config_(config), files_(config.proxy.dir) {}

  /// Chooses the lines. Fails if HAProxy refuses those in the settings, and there are no last good ones.
  /// REQUIRES: this process has no reactor::Reaper.
  [[nodiscard]] Result<void> choose(const route::Routes& routes, const proxy::Inputs& inputs);
  [[nodiscard]] Result<void> write_template();
  /// Call this if HAProxy has exited before it was up. Returns true, at most once, if the template now has other lines.
  [[nodiscard]] bool fall_back();
  /// Call this when the HAProxy that this process has started is up for the first time.
  void on_up();
  /// Returns what is known about the lines' share in a start that has failed for good, or an empty string.
  [[nodiscard]] std::string port_fault() const;
  [[nodiscard]] const std::string& good_fault() const { return good_fault_; }

 private:
  [[nodiscard]] proxy::LinesChoice choose_with(const proxy::LinesRecord& record, const proxy::Judge& judge) const;
  /// Returns the record as it would be after HAProxy had failed with the chosen lines.
  [[nodiscard]] proxy::LinesRecord record_of_failure() const;

  const config::Config& config_;
  const proxy::Files files_;
  proxy::Backends routed_;
  proxy::Inputs inputs_;
  std::string cookie_secret_;
  proxy::LinesRecord record_;
  std::map<std::string, proxy::Verdict> verdicts_;  // The key is the proxy::lines_mark().
  proxy::LinesChoice choice_;
  std::string good_fault_;
  bool has_fallen_back_ = false;
};

}  // namespace shoal::app
