#include "admin/tokens.h"

#include "admin/json_fields.h"

namespace shoal::admin {

template <typename V>
void visit(V& v, TokenRequest& x) {
  v("is_operator", x.is_operator);
  v("routes", x.routes);
  v("backends", x.backends);
  v("lifetime_seconds", x.lifetime_seconds);
  v("name", x.name);
  v("seeds", x.seeds);
}

template <typename V>
void visit(V& v, TokenRow& x) {
  v("id", x.id);
  v("kind", x.kind);
  v("state", x.state);
  v("name", x.name);
  v("routes", x.routes);
  v("backends", x.backends);
  v("issued_ms", x.issued_ms);
  v("expires_ms", x.expires_ms);
  v("revoked_ms", x.revoked_ms);
  v("tasks", x.tasks);
}

template <typename V>
void visit(V& v, NewToken& x) {
  v("token", x.token);
  visit(v, x.about);
  v("seeds", x.seeds);
}

template <typename V>
void visit(V& v, RefusalRow& x) {
  v("kind", x.kind);
  v("node", x.node);
  v("address", x.address);
  v("reason", x.reason);
}

template <typename V>
void visit(V& v, TokenList& x) {
  v("tokens", x.tokens);
  v("reports_only", x.reports_only);
  v("refusals", x.refusals);
}

template <typename V>
void visit(V& v, Revocation& x) {
  v("id", x.id);
  v("grant", x.grant);
}

template <typename V>
void visit(V& v, RevokedToken& x) {
  visit(v, x.about);
  v("confirmed_by", x.confirmed_by);
  v("missed_by", x.missed_by);
  v("save_error", x.save_error);
  v("reports_only", x.reports_only);
  v("reads_etcd", x.reads_etcd);
}

std::string to_json(const TokenRequest& request) { return object_json(request); }
std::string to_json(const NewToken& token) { return object_json(token); }
std::string to_json(const TokenList& list) { return object_json(list); }
std::string to_json(const Revocation& request) { return object_json(request); }
std::string to_json(const RevokedToken& result) { return object_json(result); }

bool from_json(std::string_view text, NewToken& out) { return read_object_json(text, out); }
bool from_json(std::string_view text, TokenList& out) { return read_object_json(text, out); }
bool from_json(std::string_view text, RevokedToken& out) { return read_object_json(text, out); }

std::string read_request(std::string_view text, TokenRequest& out) {
  return read_object_json(text, out) ? "" : R"(the request is not {"routes": ["ROUTE"], "backends": ["NAME"]})";
}

std::string read_request(std::string_view text, Revocation& out) {
  return read_object_json(text, out) && !out.id.empty() ? "" : R"(the request is not {"id": "ID"})";
}

}  // namespace shoal::admin
