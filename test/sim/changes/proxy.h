// Proxy runs the real sidecar::Core beside a fake HAProxy, which sends requests to the Application and counts them. It
// answers commands with the real reports, and stores the backend's rule as the cluster would.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <vector>

#include "admin/servers.h"
#include "admin/shares.h"
#include "sim/changes/application.h"
#include "unit/sidecar/harness.h"

namespace shoal::test::changes {

inline constexpr const char* kBackend = "shoal";
inline constexpr const char* kSidecar = "proxy";

class Proxy final : sidecar::TagSource {
 public:
  Proxy(const Scenario& scenario, Application& application, Rng rng);

  [[nodiscard]] Instant now() const { return stage_.now; }
  /// Lets the clients send their requests, and the time pass.
  void pass(Duration time);

  /// Returns null while the sidecar is away.
  [[nodiscard]] sidecar::Harness* sidecar() { return has_sidecar_ ? &stage_ : nullptr; }
  /// Counts the starts of the sidecar. The tasks announce themselves to each.
  [[nodiscard]] std::uint64_t starts() const { return starts_; }
  void kill_sidecar() { has_sidecar_ = false; }
  void start_sidecar();
  void reload_haproxy();

  /// Returns nullopt while the sidecar is away.
  [[nodiscard]] std::optional<admin::SidecarServers> list();
  [[nodiscard]] admin::ShareAnswer shares() const;
  /// Returns false if no sidecar can take the rule.
  [[nodiscard]] bool set_rule(const std::string& text);
  void remember(const std::string& memory);

  /// Returns true if HAProxy would send some new requests to a worker of this version.
  [[nodiscard]] bool uses(bool is_new);

 private:
  struct Counters {
    haproxy::Totals totals;
    std::uint64_t open = 0;
    std::uint64_t time_ms = 0;
    std::int64_t credit = 0;  // The weighted round robin sends each request to the server with the most credit.
  };
  struct Request {
    std::string server;
    Response response;
    Instant ends_at;
  };

  [[nodiscard]] std::optional<std::string_view> find(const sidecar::TaskRecord& task,
                                                     std::string_view name) const override;
  void apply_rule(bool is_new);
  void send_request();
  void finish(const Request& request);
  void finish_requests();
  void add_counters(const std::string& line, std::string& answer);

  const Scenario& scenario_;
  Application& application_;
  Rng rng_;
  sidecar::Harness stage_;
  bool has_sidecar_ = true;
  std::uint64_t starts_ = 0;
  Instant gets_rule_at_ = kNever;  // A restarted sidecar is still fetching the rule until this time.
  share::Rule rule_;
  std::uint64_t revision_ = 0;
  share::RuleMemory memory_;
  std::map<std::string, Counters> counters_;
  std::vector<Request> open_;
  std::uint64_t requests_ = 0;
};

}  // namespace shoal::test::changes
