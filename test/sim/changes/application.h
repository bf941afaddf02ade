// Application simulates the workers of both versions, and keeps the truth about what their clients have got.
#pragma once

#include <cstdint>
#include <deque>
#include <vector>

#include "sim/changes/scenario.h"

namespace shoal::test::changes {

struct Worker {
  int host = 0;
  std::uint16_t port = 0;
  bool is_new = false;
  bool accepts = false;
  Instant first_request_at = kNever;
};

struct Response {
  enum class Kind : std::uint8_t { kOk, kRefusal, kError, kNone, kNoConnection };
  Kind kind = Kind::kOk;
  Duration after{};
  const Worker* worker = nullptr;
};

class Application {
 public:
  Application(const Scenario& scenario, Rng rng) : scenario_(scenario), rng_(rng) {}

  /// The reference stays valid.
  Worker& add_worker(int host, std::uint16_t port, bool is_new);
  [[nodiscard]] Response serve(Instant now, int host, std::uint16_t port);
  /// Returns true if the route's options keep this request from the tasks.
  [[nodiscard]] bool turns_away(Instant now);
  [[nodiscard]] bool is_due_to_crash(Instant now, const Worker& worker) const;
  [[nodiscard]] bool has_worker(int host, std::uint16_t port, bool is_new) const;

  /// Counts the requests, sent before `time`, which the new version has failed and the old one would have served.
  [[nodiscard]] std::size_t harm_before(Instant time) const;

  bool has_outage = false;
  bool is_counted = true;        // False while no sidecar counts the requests.
  bool has_new_options = false;  // True while the new version's route options apply.

 private:
  void add_harm(Instant now);
  [[nodiscard]] bool is_faulty(Instant now, const Worker& worker) const;

  const Scenario& scenario_;
  Rng rng_;
  std::deque<Worker> workers_;
  std::vector<Instant> harms_;
};

}  // namespace shoal::test::changes
