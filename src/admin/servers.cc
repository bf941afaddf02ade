#include "admin/servers.h"

#include "admin/json_fields.h"

namespace shoal::admin {

template <typename V>
void visit(V& v, Totals& x) {
  v("asked", x.asked);
  v("answers", x.answers);
  v("requests", x.requests);
  v("failures", x.failures);
  v("status_4xx", x.status_4xx);
}

template <typename V>
void visit(V& v, Traffic& x) {
  v("window_ms", x.window_ms);
  v("requests", x.requests);
  v("errors", x.errors);
  v("retries", x.retries);
  v("aborts", x.aborts);
  v("status_4xx", x.status_4xx);
  v("unanswered", x.unanswered);
  v("waiting", x.waiting);
  v("response_ms", x.response_ms);
  v("past_requests", x.past_requests);
  v("past_failures", x.past_failures);
  v("totals", x.totals);
}

template <typename V>
void visit(V& v, Server& x) {
  v("node", x.node);
  v("pool", x.pool);
  v("server", x.server);
  v("address", x.address);
  v("weight", x.weight);
  v("state", x.state);
  v("proxies", x.proxies);
  v("proxies_in_rotation", x.proxies_in_rotation);
  v("requests_now", x.requests_now);
  v("requests", x.requests);
  v("traffic", x.traffic);
  v("reason", x.reason);
  v("key", x.key);
  v("told_by", x.told_by);
  v("by_hand", x.by_hand);
  v("proxies_standby", x.proxies_standby);
  v("tags", x.tags);
  v("backup", x.backup);
  v("proxies_excused", x.proxies_excused);
  v("lacks_spare_slot", x.lacks_spare_slot);
  v("is_backend_in_maintenance", x.is_backend_in_maintenance);
  v("is_warming_up", x.is_warming_up);
}

template <typename V>
void visit(V& v, SidecarServers& x) {
  v("name", x.name);
  v("error", x.error);
  v("doubt", x.doubt);
  v("age_ms", x.age_ms);
  v("servers", x.servers);
  v("is_absent", x.is_absent);
}

std::string to_json(const std::vector<SidecarServers>& sidecars) { return rows_json("sidecars", sidecars); }

bool from_json(std::string_view text, std::vector<SidecarServers>& out) {
  return read_rows_json(text, "sidecars", out);
}

std::string to_json(const std::vector<Server>& servers) { return rows_json("servers", servers); }

bool from_json(std::string_view text, std::vector<Server>& out) { return read_rows_json(text, "servers", out); }

}  // namespace shoal::admin
