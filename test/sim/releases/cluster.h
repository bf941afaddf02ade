// Cluster simulates a service during deployments. It runs the real sidecar::Core with tasks of several versions and a
// fake HAProxy that distributes requests by weight. Tests issue operator commands, and read how many requests each
// version received and failed.
#pragma once

#include <cstdint>
#include <deque>
#include <map>
#include <string>

#include "share/rollout.h"
#include "sim/releases/worker.h"
#include "unit/sidecar/harness.h"

namespace shoal::test::releases {

struct Setup {
  Overload overload = Overload::kQueues;
  bool ejects = false;
  bool has_random_arrivals = false;
};

struct Served {
  std::uint64_t requests = 0;
  std::uint64_t failed = 0;
};

class Cluster final : sidecar::TagSource {
 public:
  Cluster(const Setup& setup, Rng rng);

  Worker& start(int version);
  /// Gracefully stops the oldest task of `version`.
  void stop(int version);
  [[nodiscard]] std::uint32_t tasks(int version) const;
  void restart_sidecar();
  void set_rate(std::uint32_t per_second) { rate_ = per_second; }
  void pass(Duration time);

  /// Sets the version's share of the traffic, like `shoal share`. `amount` is in hundredths of a percent.
  void share(int version, std::uint16_t amount);
  /// Shifts traffic to `version` in steps, like `shoal rollout`. Returns true if the rollout succeeded.
  [[nodiscard]] bool rollout(int version, bool keeps_clients);

  [[nodiscard]] std::string rule() const { return share::to_text(rule_); }
  [[nodiscard]] Served served_by(int version) { return served_[version]; }
  [[nodiscard]] Served served() const { return all_; }

 private:
  struct Task {
    std::string node;  // The node name combines the version and the host number, as in "v2-17".
    std::string server;
    int version;
    int host;
    std::uint64_t start_id;
    Worker worker;
    std::int64_t credit = 0;  // The weighted round robin sends each request to the task with the most credit.
  };

  [[nodiscard]] std::optional<std::string_view> find(const sidecar::TaskRecord& task,
                                                     std::string_view name) const override;
  [[nodiscard]] std::uint64_t wall_clock_ms() const;
  [[nodiscard]] share::RuleFacts facts() const;
  [[nodiscard]] share::RolloutSnapshot look(int version, std::uint16_t amount) const;
  void announce(Task& task);
  void set_rule(const share::Rule& rule, std::uint64_t version, const std::optional<share::RuleMemory>& memory = {});
  void send_request();
  void amend(const std::string& line, std::string& answer);

  Setup setup_;
  Rng rng_;
  sidecar::Harness stage_;
  std::deque<Task> tasks_;
  int hosts_ = 0;
  std::uint32_t rate_ = 0;
  std::uint64_t owed_ = 0;  // Holds the fraction of a request that is carried over to the next tick, in thousandths.
  share::Rule rule_;
  std::uint64_t rule_version_ = 0;
  std::uint64_t sidecar_started_ms_ = 0;
  std::map<int, Served> served_;
  Served all_;
};

}  // namespace shoal::test::releases
