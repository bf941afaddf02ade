// ClusterStage connects a Client to a fake etcd store on virtual time, and imitates etcd's authentication and
// permission checks. The error codes and messages come from api/v3rpc/rpctypes in etcd 3.4.23 to 3.6.
#pragma once

#include <algorithm>
#include <functional>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <utility>

#include "client_stage.h"
#include "etcd/fields.h"
#include "support/etcd_store.h"

namespace shoal::etcd {

struct Refusal {
  const char* status;
  const char* text;
};

struct CredentialFiles : Credentials {
  virtual ~CredentialFiles() = default;
  void read_password(std::string& out) override { out = password_file; }
  bool has_new_certificate() override { return std::exchange(is_certificate_new, false); }

  std::string password_file = "right";
  bool is_certificate_new = false;
};

class ClusterStage : public CredentialFiles, public ClientStage {
 public:
  explicit ClusterStage(std::uint64_t seed = 1, const char* user = "shoal")
      : ClientStage({.endpoints = {"a:1", "b:2", "c:3"}, .user = user, .credentials = this}, seed) {}

  /// Registers the object under test, so that run() calls its on_deadline() whenever its next_deadline() is reached.
  template <typename Core>
  void drive(Core& core) {
    core_deadline_ = [&core] { return core.next_deadline(); };
    wake_core_ = [this, &core] { core.on_deadline(now); };
  }
  void run(Duration time) {
    const Instant until = now + time;
    for (int turns = 0;; ++turns) {
      settle();
      store.pass(now);
      SHOAL_ASSERT(turns < 100);  // 100 iterations without the clock advancing indicate a busy loop.
      if (serve()) continue;
      const Instant next = std::min({core_deadline_(), client.next_deadline(), until});
      if (next > now) turns = 0;
      now = std::max(now, next);
      if (core_deadline_() <= now) {
        wake_core_();
      } else if (now == until && turns > 0) {
        return;
      }
    }
  }
  /// Invalidates all auth tokens. A real etcd invalidates JWTs when any user or role changes, and its "simple" tokens
  /// when it restarts.
  void end_tokens() { tokens_.clear(); }

  test::EtcdStore store;
  bool has_auth = true;
  // If true, renewing a lease requires a valid token, as in etcd 3.5.28 and later 3.5 releases, and from 3.6.9 on.
  bool checks_leases = true;
  bool has_jwt = true;
  Duration token_ttl = 5min;
  std::string password = "right";
  bool is_permitted = true;
  // If true, a request without a token fails with "permission denied", as if etcd had taken the user from the client's
  // TLS certificate and that user had no permissions.
  bool knows_certificate = false;
  std::optional<Refusal> refusal;  // If set, every call fails with this error.
  bool is_down = false;
  std::optional<std::size_t> frozen;  // If set, the client's etcd endpoint with this index never responds to calls.

  int logins = 0;
  int calls_served = 0;
  int grants = 0;
  Instant renewed_at{};

 private:
  bool serve() {
    if (server == nullptr || frozen == client.endpoint()) return false;
    if (is_down) {
      cut();
      return true;
    }
    if (std::exchange(connection_, connects.size()) != connects.size()) {
      served_.clear();
      watches_.clear();
    }
    std::erase_if(server->calls, [](const GrpcServer::Call& call) { return call.ending || call.reset; });
    bool any = false;
    for (GrpcServer::Call& call : server->calls) {
      std::string message;
      if (!call.messages.empty() && served_.insert(call.id).second) {
        answer(call);
      } else if (watches_.contains(call.id) && store.next_answer(watches_[call.id], message)) {
        server->respond(call, message);
      } else if (call.half_closed) {
        server->end(call);
      } else {
        continue;
      }
      any = true;
    }
    return any;
  }
  void refuse(GrpcServer::Call& call, const Refusal& why) {
    server->end(call, {{"grpc-status", why.status}, {"grpc-message", why.text}});
  }
  void answer(GrpcServer::Call& call) {
    static const std::map<std::string, Method> methods = {{"Range", Method::kRange},
                                                          {"Put", Method::kPut},
                                                          {"LeaseGrant", Method::kLeaseGrant},
                                                          {"LeaseRevoke", Method::kLeaseRevoke},
                                                          {"Authenticate", Method::kAuthenticate},
                                                          {"LeaseKeepAlive", Method::kLeaseKeepAlive},
                                                          {"Watch", Method::kWatch}};
    const std::string& path = call.headers[":path"];
    const Method method = methods.at(path.substr(path.rfind('/') + 1));
    const Bytes request = as_bytes(call.messages[0]);
    ++calls_served;
    if (refusal) return refuse(call, *refusal);
    if (method == Method::kAuthenticate) return authenticate(call);
    const std::optional<Refusal> denial = check(method, call.headers["token"]);
    if (method == Method::kWatch) {
      if (!denial) return void(watches_[call.id] = test::EtcdStore::open_watch(request));
      return server->respond(call, store.refusal_of_watch(std::string("rpc error: code = … desc = ") + denial->text));
    }
    if (denial) return refuse(call, *denial);
    grants += method == Method::kLeaseGrant ? 1 : 0;
    if (method == Method::kLeaseKeepAlive) renewed_at = now;
    const test::EtcdStore::Answer said = store.answer(now, method, request);
    if (said.code != Code::kOk)
      return refuse(call, {std::to_string(static_cast<int>(said.code)).c_str(), said.text.c_str()});
    method == Method::kLeaseKeepAlive ? server->respond(call, said.message) : server->answer(call, said.message);
  }
  void authenticate(GrpcServer::Call& call) {
    if (!has_auth) return refuse(call, {"9", "etcdserver: authentication is not enabled"});
    ++logins;
    if (!call.messages[0].ends_with(password)) {
      return refuse(call, {"3", "etcdserver: authentication failed, invalid user ID or password"});
    }
    const std::string token = (has_jwt ? "header.claims." : "simple.") + std::to_string(logins);
    tokens_[token] = now + token_ttl;
    std::string message;
    FieldWriter(message).text(2, token);
    server->answer(call, message);
  }
  std::optional<Refusal> check(Method method, const std::string& token) {
    constexpr Refusal kDenied = {"7", "etcdserver: permission denied"};
    if (!has_auth || (!checks_leases && method == Method::kLeaseKeepAlive)) return {};
    if (token.empty()) return knows_certificate ? kDenied : Refusal{"3", "etcdserver: user name is empty"};
    if (!tokens_.contains(token) && has_jwt) return Refusal{"3", "etcdserver: revision of auth store is old"};
    if (now >= tokens_[token]) return Refusal{"16", "etcdserver: invalid auth token"};
    if (!is_permitted && method != Method::kLeaseGrant) return kDenied;
    return {};
  }

  std::function<Instant()> core_deadline_;
  std::function<void()> wake_core_;
  std::map<std::string, Instant> tokens_;
  std::size_t connection_ = 0;
  std::set<GrpcServer::StreamId> served_;
  std::map<GrpcServer::StreamId, test::EtcdStore::Watch> watches_;
};

}  // namespace shoal::etcd
