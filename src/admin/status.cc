#include "admin/status.h"

#include "admin/json_fields.h"

namespace shoal::admin {

// One list of names for both ways: `v(name, field)` writes or reads.

template <typename V>
void visit(V& v, Health& x) {
  v("healthy", x.healthy);
  v("reason", x.reason);
}

template <typename V>
void visit(V& v, WorkerRow& x) {
  v("pid", x.pid);
  v("generation", x.generation);
  v("state", x.state);
  v("up_ms", x.up_ms);
}

template <typename V>
void visit(V& v, SidecarRow& x) {
  v("name", x.name);
  v("pool", x.pool);
  v("address", x.address);
  v("member", x.member);
  v("state", x.state);
  v("reason", x.reason);
  v("needs_a_fix", x.needs_a_fix);
  v("server", x.server);
  v("proxies_up", x.proxies_up);
  v("proxies_total", x.proxies_total);
  v("proxies_in_rotation", x.proxies_in_rotation);
  v("in_flight", x.in_flight);
  v("answered_ms", x.answered_ms);
  v("unanswered", x.unanswered);
}

template <typename V>
void visit(V& v, AcceptQueue& x) {
  v("depth", x.depth);
  v("limit", x.limit);
  v("highest", x.highest);
}

template <typename V>
void visit(V& v, EtcdKey& x) {
  v("key", x.key);
  v("value", x.value);
  v("registered", x.registered);
  v("reason", x.reason);
}

template <typename V>
void visit(V& v, ServiceRow& x) {
  v("name", x.name);
  v("pool", x.pool);
  v("listen", x.listen);
  v("port", x.port);
  v("address", x.address);
  v("weight", x.weight);
  v("state", x.state);
  v("proxies_in_rotation", x.proxies_in_rotation);
  v("accept_queue", x.accept_queue);
  v("etcd", x.etcd);
}

template <typename V>
void visit(V& v, Guess& x) {
  v("kind", x.kind);
  v("seen", x.seen);
  v("cost", x.cost);
  v("fix", x.fix);
  v("ambiguous", x.ambiguous);
}

template <typename V>
void visit(V& v, TaskStatus& x) {
  v("state", x.state);
  v("workers", x.workers);
  v("attached", x.attached);
  v("restarts", x.restarts);
  v("listen", x.listen);
  v("port", x.port);
  v("pool", x.pool);
  v("weight", x.weight);
  v("wish", x.wish);
  v("accept_queue", x.accept_queue);
  v("drain", x.drain);
  v("proxies_in_rotation", x.proxies_in_rotation);
  v("services", x.services);
  v("sidecars", x.sidecars);
  v("sidecars_left_out", x.sidecars_left_out);
  v("guesses", x.guesses);
  v("by_hand", x.by_hand);
  v("etcd", x.etcd);
  v("failed_renewal", x.failed_renewal);
  v("undone_settings", x.undone_settings);
  v("refused_reload", x.refused_reload);
  v("moved_link", x.moved_link);
  v("link_fix", x.link_fix);
  v("before_pid", x.before_pid);
  v("before_up_ms", x.before_up_ms);
}

template <typename V>
void visit(V& v, ProxyRow& x) {
  v("socket", x.socket);
  v("connected", x.connected);
  v("reason", x.reason);
  v("version", x.version);
  v("pid", x.pid);
  v("method", x.method);
  v("in_rotation", x.in_rotation);
  v("out", x.out);
  v("claimed", x.claimed);
  v("missing", x.missing);
  v("by_hand", x.by_hand);
  v("standby", x.standby);
  v("compared_ms", x.compared_ms);
  v("commands", x.commands);
  v("refused", x.refused);
  v("reconnects", x.reconnects);
  v("replacements", x.replacements);
  v("old_processes", x.old_processes);
  v("config_files", x.config_files);
}

template <typename V>
void visit(V& v, ServerRow& x) {
  v("server", x.server);
  v("pool", x.pool);
  v("node", x.node);
  v("socket", x.socket);
}

template <typename V>
void visit(V& v, BackendRow& x) {
  v("server", x.server);
  v("pool", x.pool);
  v("address", x.address);
  v("source", x.source);
  v("node", x.node);
  v("key", x.key);
  v("proxies_in_rotation", x.proxies_in_rotation);
  v("reason", x.reason);
  v("needs_a_fix", x.needs_a_fix);
}

template <typename V>
void visit(V& v, RuleRow& x) {
  v("backend", x.backend);
  v("rule", x.rule);
  v("is_from_settings", x.is_from_settings);
}

template <typename V>
void visit(V& v, EtcdStatus& x) {
  v("prefix", x.prefix);
  v("followed", x.followed);
  v("reason", x.reason);
  v("away_ms", x.away_ms);
  v("has_read", x.has_read);
  v("keys", x.keys);
  v("left_out", x.left_out);
  v("unreadable", x.unreadable);
}

template <typename V>
void visit(V& v, SidecarStatus& x) {
  v("dry_run", x.dry_run);
  v("supervises", x.supervises);
  v("proxy", x.is_proxy);
  v("keeps_routes", x.keeps_routes);
  v("tasks", x.tasks);
  v("members_refused", x.members_refused);
  v("tasks_refused", x.tasks_refused);
  v("proxies", x.proxies);
  v("held", x.held);
  v("held_left_out", x.held_left_out);
  v("foreign", x.foreign);
  v("backends", x.backends);
  v("backends_left_out", x.backends_left_out);
  v("rules", x.rules);
  v("rules_left_out", x.rules_left_out);
  v("findings", x.findings);
  v("findings_left_out", x.findings_left_out);
  v("summary", x.summary);
  v("services", x.services);
  v("services_left_out", x.services_left_out);
  v("etcd", x.etcd);
}

template <typename V>
void visit(V& v, Blocker& x) {
  v("cause", x.cause);
  v("about", x.about);
  v("reason", x.reason);
  v("matters", x.matters);
  v("fix", x.fix);
  v("fails_ready", x.fails_ready);
}

template <typename V>
void visit(V& v, Exposure& x) {
  v("reason", x.reason);
  v("matters", x.matters);
  v("fix", x.fix);
}

template <typename V>
void visit(V& v, Status& x) {
  v("name", x.name);
  v("role", x.role);
  v("version", x.version);
  v("pid", x.pid);
  v("uptime_ms", x.uptime_ms);
  v("address", x.address);
  v("members", x.members);
  v("alive", x.alive);
  v("leaving", x.leaving);
  v("left", x.left);
  v("failed", x.failed);
  v("health", x.health);
  v("ready", x.ready);
  v("blockers", x.blockers);
  v("exposure", x.exposure);
  v("task", x.task);
  v("sidecar", x.sidecar);
}

std::string to_json(const Status& status) { return object_json(status); }

bool from_json(std::string_view text, Status& out) { return read_object_json(text, out); }

}  // namespace shoal::admin
