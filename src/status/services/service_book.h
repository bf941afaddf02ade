// ServiceBook keeps what a verdict needs from the past: since when it has held, and the crash that began an outage. It
// does no I/O.
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <string>

#include "admin/exposition.h"
#include "admin/services.h"
#include "status/services/crash_log.h"
#include "status/services/service_facts.h"

namespace shoal::status {

class ServiceBook {
 public:
  /// Judges all services, and records the verdicts that have changed.
  [[nodiscard]] admin::Services update(Instant now, const ServiceSources& sources);
  /// Call this when the tags of a node have changed, because the next update() may be too late to see a crash.
  void observe(Instant now, const sidecar::Core& core, const sidecar::TagSource& tags, std::string_view node);

  /// Returns a number that changes when the requests or the time alone may have changed a verdict. All other causes of
  /// a verdict show in the log. Allocates nothing.
  [[nodiscard]] std::uint64_t fingerprint(Instant now, const sidecar::Core& core, const HungServers& hung) const;

 private:
  struct Entry {
    admin::Verdict verdict = admin::Verdict::kUnknown;
    Instant since{};
  };

  std::map<std::string, Entry, std::less<>> entries_;
  CrashLog crashes_;
};

void measure_services(const admin::Services& all, admin::Exposition& out);

}  // namespace shoal::status
