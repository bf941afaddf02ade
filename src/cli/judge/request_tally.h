// Counts the requests that servers finish while a command watches them. A sidecar reports only a sliding window of the
// last 10 to 20 s, which may include the requests of a worker that has since been replaced.
#pragma once

#include <map>
#include <string>

#include "admin/servers.h"
#include "base/time.h"

namespace shoal::cli {

struct RequestTally {
  double requests = 0;  // This counts each attempt of a retried request, and includes the failures.
  double failures = 0;
  double refusals = 0;  // This counts the 4xx responses.

  [[nodiscard]] static RequestTally of(const admin::Traffic& traffic);
  RequestTally& operator+=(const RequestTally& other);
  /// Scales the counts down, so that at most `most` requests remain.
  void limit(double most);
  [[nodiscard]] double failure_rate() const { return requests > 0 ? failures / requests : 0; }
  /// Returns true if more than half of the requests failed that a version with `old_failure_rate` would have served.
  /// A few stray errors never suffice. If the new version got only a `part` of the requests, only that part counts.
  [[nodiscard]] bool fails_most(double old_failure_rate, double part = 1) const;
  /// Works like fails_most(), but a single failure can suffice.
  [[nodiscard]] bool suggests_failure(double old_failure_rate, double part) const;
  [[nodiscard]] double refusal_rate() const { return requests > 0 ? refusals / requests : 0; }
  /// Works like fails_most() for 4xx responses. Clients cause those too, so this demands more evidence.
  [[nodiscard]] bool refuses_nearly_all(double old_refusal_rate, double part) const;
};

class RequestMeter {
 public:
  /// Returns the requests that the server has finished since the previous call for it. When the window slides, the
  /// requests between two calls are lost.
  [[nodiscard]] RequestTally take(Instant now, const std::string& sidecar, const admin::Server& server);

 private:
  Instant began_at_ = kNever;
  std::map<std::string, RequestTally> windows_;
};

}  // namespace shoal::cli
