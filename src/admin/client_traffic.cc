#include "admin/client_traffic.h"

#include "admin/json_fields.h"

namespace shoal::admin {

template <typename V>
void visit(V& v, ClientTraffic& x) {
  v("backend", x.backend);
  v("window_ms", x.window_ms);
  v("requests", x.requests);
  v("errors", x.errors);
  v("past_requests", x.past_requests);
  v("past_failures", x.past_failures);
}

std::string to_json(const std::vector<ClientTraffic>& backends) { return rows_json("backends", backends); }

}  // namespace shoal::admin
