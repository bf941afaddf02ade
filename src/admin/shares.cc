#include "admin/shares.h"

#include "admin/json_fields.h"

namespace shoal::admin {

template <typename V>
void visit(V& v, ShareSide& x) {
  v("tag", x.tag);
  v("wanted", x.wanted);
  v("possible", x.possible);
  v("tasks", x.tasks);
  v("healthy", x.healthy);
  v("requests", x.requests);
  v("failures", x.failures);
  v("ejections", x.ejections);
  v("recent_requests", x.recent_requests);
  v("recent_failures", x.recent_failures);
  v("unanswered", x.unanswered);
  v("aborts", x.aborts);
  v("status_4xx", x.status_4xx);
  v("status_3xx", x.status_3xx);
  v("timed", x.timed);
  v("time_ms", x.time_ms);
  v("crashes", x.crashes);
  v("cold_ejections", x.cold_ejections);
  v("ejected", x.ejected);
  v("failing", x.failing);
  v("held", x.held);
}

template <typename V>
void visit(V& v, RolloutProgress& x) {
  v("step", x.step);
  v("steps", x.steps);
}

template <typename V>
void visit(V& v, BackendShares& x) {
  v("backend", x.backend);
  v("exists", x.exists);
  v("rule", x.rule);
  v("is_from_settings", x.is_from_settings);
  v("version", x.version);
  v("waits_for", x.waits_for);
  v("algorithm", x.algorithm);
  v("has_cookie", x.has_cookie);
  v("is_in_maintenance", x.is_in_maintenance);
  v("loosened", x.loosened);
  v("tightened", x.tightened);
  v("limited", x.limited);
  v("removed_routes", x.removed_routes);
  v("kept_routes", x.kept_routes);
  v("kept_protected_routes", x.kept_protected_routes);
  v("is_counted", x.is_counted);
  v("counting_id", x.counting_id);
  v("sides", x.sides);
  v("notes", x.notes);
  v("protocol", x.protocol);
  v("serving", x.serving);
  v("previous", x.previous);
  v("warnings", x.warnings);
  v("rollout", x.rollout);
}

template <typename V>
void visit(V& v, SidecarShares& x) {
  v("name", x.name);
  v("error", x.error);
  v("error_code", x.error_kind);
  v("accepts_rules", x.accepts_rules);
  v("default_backend", x.default_backend);
  v("remembers_deployments", x.remembers_deployments);
  v("backends", x.backends);
}

template <typename V>
void visit(V& v, ShareRequest& x) {
  v("backend", x.backend);
  v("rule", x.rule);
  v("after", x.after);
  v("remember", x.remember);
  v("rollout", x.rollout);
}

template <typename V>
void visit(V& v, ShareAnswer& x) {
  v("version", x.version);
  v("rule", x.rule);
  v("sidecars", x.sidecars);
  v("notes", x.notes);
  v("lost", x.lost);
  v("memory", x.memory);
}

std::string to_json(const SidecarShares& shares) { return object_json(shares); }
std::string to_json(const ShareRequest& request) { return object_json(request); }
std::string to_json(const ShareAnswer& answer) { return object_json(answer); }

std::string read_request(std::string_view text, ShareRequest& out) {
  JsonReader r(text);
  std::string wrong;
  r.object([&](std::string_view key) {
    FieldReader reader{r, key};
    visit(reader, out);
    if (reader.taken) return;
    wrong = "unknown field ";
    append_json_text(wrong, key);
    r.fail();
  });
  if (!wrong.empty()) return wrong;
  if (!r.at_end()) return "the body must be a JSON object with backend (string), rule (string) and after (number)";
  return out.rule && out.backend.empty() ? "a rule needs a backend" : "";
}

bool from_json(std::string_view text, SidecarShares& out) { return read_object_json(text, out); }
bool from_json(std::string_view text, ShareRequest& out) { return read_object_json(text, out); }
bool from_json(std::string_view text, ShareAnswer& out) { return read_object_json(text, out); }

}  // namespace shoal::admin
