#include "sim/ejection/steady_errors.h"

#include <cmath>
#include <vector>

#include "sidecar/policy/outliers.h"

namespace shoal::test::ejection {

std::uint64_t count_outliers(const Steady& load, std::uint64_t seed) {
  struct Counted {
    haproxy::CountRow row;
    sidecar::ServerTraffic traffic;
    sidecar::OutlierDetector detector;
  };
  Rng rng(seed);
  std::vector<Counted> servers(load.servers);
  const double log_good = std::log1p(-1e-6 * load.errors_ppm);
  const auto requests_to_error = [&] {
    return 1 + static_cast<std::uint64_t>(std::log(static_cast<double>((rng.next() >> 11) + 1) * 0x1p-53) / log_good);
  };
  std::uint64_t outliers = 0, next_error = requests_to_error();
  for (Duration gone{}; gone < load.time; gone += load.read_every) {
    // Requests are distributed round-robin, so request n goes to server n % servers.
    const std::uint64_t sent = static_cast<std::uint64_t>(to_ms(gone)) * load.rate / 1000;
    for (; next_error < sent; next_error += requests_to_error())
      ++servers[next_error % load.servers].row.totals.status_5xx;
    const Instant now = Instant{} + gone;
    sidecar::BackendSample backend;
    std::uint64_t number = 0;
    for (Counted& server : servers) {
      haproxy::Totals& totals = server.row.totals;
      server.row.is_http = true;
      totals.started = (sent + load.servers - ++number) / load.servers;
      totals.answered = totals.started - totals.status_5xx;
      server.traffic.on_counters(now, server.row);
      server.detector.add_to(backend, now, server.traffic);
    }
    for (Counted& server : servers) {
      if (server.detector.judge(now, server.traffic, backend, false) == sidecar::Outlier::kNo) continue;
      ++outliers;
      server.detector = {};
    }
  }
  return outliers;
}

}  // namespace shoal::test::ejection
