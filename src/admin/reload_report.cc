#include "admin/reload_report.h"

#include "admin/json_fields.h"
#include "base/hash.h"

namespace shoal::admin {

template <typename V>
void visit(V& v, ReloadReport& x) {
  v("is_starting", x.is_starting);
  v("count", x.count);
  v("awaits", x.awaits);
  v("refusal", x.refusal);
  v("for_restart", x.for_restart);
  v("faults", x.faults);
  v("has_reloaded_haproxy", x.has_reloaded_haproxy);
  v("primary_key", x.primary_key);
}

std::string key_fingerprint(Bytes key) { return std::to_string(static_cast<std::uint32_t>(hash64(key))); }

std::string to_json(const ReloadReport& report) { return object_json(report); }

bool from_json(std::string_view text, ReloadReport& out) { return read_object_json(text, out); }

}  // namespace shoal::admin
