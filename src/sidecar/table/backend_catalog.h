// BackendCatalog knows the backends of one HAProxy: which exist, how they are configured, and why a backend cannot take
// tasks (instances of the user's server). It finds most such faults as soon as shoal's sidecar process connects to
// HAProxy, before the first task arrives.
#pragma once

#include <cstdint>
#include <string_view>

#include "announce/messages.h"
#include "haproxy/runtime/runtime_session.h"
#include "sidecar/policy/options.h"
#include "sidecar/table/backend_options.h"
#include "sidecar/table/reporter.h"
#include "sidecar/table/server_table.h"
#include "sidecar/table/slots.h"

namespace shoal::sidecar {

/// Holds what the runtime socket reports about the configuration of a backend ("pool").
struct PoolFact {
  haproxy::BackendName name;
  std::uint32_t id = 0;       // This is HAProxy's numeric id of the backend.
  FixedString<15> algorithm;  // This is the `balance` algorithm, without the `hash-type`.
  bool has_cookie = false;
  bool is_published = true;    // Frontends skip a backend that is not published (HAProxy's `publish backend` command).
  bool is_tried = false;       // True once we have tested whether added servers get a cookie value.
  bool was_given_key = false;  // True once we have set a dynamic-cookie-key for the cookie test.

  [[nodiscard]] bool has_untried_cookie() const { return has_cookie && !is_tried; }
};

class BackendCatalog {
 public:
  /// `socket` is used only in error messages.
  BackendCatalog(const Options& options, std::string_view socket, haproxy::RuntimeSession& session,
                 const ServerTable& table, const SlotTable& slots)
      : options_(options), socket_(socket), session_(session), table_(table), slots_(slots) {}

  // Each query_*() method adds commands to the session's next batch, and an on_*() method handles the reply.
  /// Queries the backends' names, and also their configuration if this HAProxy can add backends at run time.
  void query_names();
  void on_names(std::string_view reply, Reporter& report);
  /// Call this once per connection, after query_names().
  void query_configuration();
  void on_configuration(std::string_view reply, Reporter& report);
  /// Checks again for TLS files that were missing, because an operator can load them through the runtime socket.
  void query_missing_files();
  void on_tls_files(haproxy::TlsFiles files, std::string_view reply);

  /// Returns true if the backend exists, or if we cannot tell because the list is unread or too long. Returns false for
  /// a `disabled` backend, because adding a server to it can crash HAProxy.
  [[nodiscard]] bool may_exist(std::string_view backend) const;
  /// Returns null if the backend is unknown.
  [[nodiscard]] const PoolFact* find(std::string_view backend) const;
  /// Returns HAProxy's id of the backend, or 0 if it is unknown.
  [[nodiscard]] std::uint32_t id_of(std::string_view backend) const;
  [[nodiscard]] const FixedVector<PoolFact>& all() const { return facts_; }
  /// Returns the options for `add server` in this backend.
  [[nodiscard]] const haproxy::ServerOptions& server_options(std::string_view backend) const {
    return backend_options_.server_options(backend);
  }
  /// Returns true if a drained task should still be added to this backend, in the drain state. Clients may be bound to
  /// the task by a cookie or by a peer's stick table, even if this HAProxy never had its server.
  [[nodiscard]] bool adds_in_drain(std::string_view backend) const;
  /// Returns the extra server options that this HAProxy version needs. server_options() overrides them.
  [[nodiscard]] std::string_view default_options(std::string_view backend) const;
  [[nodiscard]] const BackendOptions& options() const { return backend_options_; }
  [[nodiscard]] BackendOptions& options() { return backend_options_; }

  // The fault methods return a message with the problem and its fix, or an empty text if no problem is known.
  // REQUIRES: the server table has been read on the current connection.
  /// `setting` is the name of the shoal setting that selected the backend, for use in the message.
  [[nodiscard]] announce::ReasonText fault_of(std::string_view backend, std::string_view setting) const;
  /// Returns the first fault among the backends that the sidecar's settings name.
  [[nodiscard]] announce::ReasonText configured_fault() const;
  /// Logs configured_fault() if it has changed.
  void report_configured_fault(Reporter& report);
  /// Returns a warning if this HAProxy version has a known bug in a `balance` algorithm that is in use.
  [[nodiscard]] std::string_view balance_fault() const { return balance_fault_; }

  // HAProxy does not report whether a backend gives added servers a cookie value, so we test one server per backend.
  [[nodiscard]] bool has_untested_cookies() const;
  /// Returns true if the caller should fetch this server's `show stat` row for on_cookie_row(). If the backend needs a
  /// dynamic-cookie-key, also queues the commands that set it, once.
  [[nodiscard]] bool begin_cookie_test(std::uint32_t row);
  void on_cookie_row(const Server& server, std::string_view reply, Reporter& report);
  /// Makes begin_cookie_test() set the keys again.
  void repeat_cookie_tests() {
    for (PoolFact& fact : facts_) fact.is_tried = fact.was_given_key = false;
  }
  [[nodiscard]] bool needs_cookie_key(const Server& server) const {
    return needs_cookie_key_[server.backend_number] || backend_options_.config(server.backend.view()).lacks_cookie_key;
  }

 private:
  struct TlsFile {
    haproxy::TlsFiles kind{};
    FixedString<255> path;
  };

  void query_tls_files();
  [[nodiscard]] bool may_be_listed(std::string_view backend) const;
  [[nodiscard]] announce::ReasonText missing_backend_fault(std::string_view backend, std::string_view setting) const;
  [[nodiscard]] PoolFact* find_untested_cookie(const Server& server);

  const Options& options_;
  std::string_view socket_;
  haproxy::RuntimeSession& session_;
  const ServerTable& table_;
  const SlotTable& slots_;
  FixedVector<haproxy::BackendName> names_{ServerTable::kBackendsMax};
  bool has_more_names_ = false;
  std::uint64_t names_hash_ = 0;
  FixedVector<PoolFact> facts_{ServerTable::kBackendsMax};  // This list omits `disabled` backends.
  bool has_facts_ = false;
  bool is_new_connection_ = true;  // True until the backends' configuration has been read on this connection.
  // Lists the TLS files that server options refer to, but that HAProxy has not loaded.
  FixedVector<TlsFile> missing_files_{16};
  BackendOptions backend_options_{options_};
  bool needs_hash_key_ = false;  // True if servers need `hash-key addr-port` in backends that balance by a hash.
  // An entry is true if the cookie test showed that shoal must set that backend's dynamic-cookie-key. The entries
  // survive a reload, because the new process usually has the same configuration, and clients keep their cookies.
  ZeroedArray<bool> needs_cookie_key_{ServerTable::kBackendsMax + 1};
  std::uint64_t reported_fault_hash_ = 0;
  std::string_view balance_fault_;
};

}  // namespace shoal::sidecar
