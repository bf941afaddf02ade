// The backends of one HAProxy: which exist, how they are configured, and why one cannot take tasks. Faults are found
// when HAProxy is connected, not when the first task comes.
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

/// What the runtime socket shows of a backend's configuration.
struct PoolFact {
  haproxy::BackendName name;
  std::uint32_t id = 0;        // See haproxy::Command::backend_id.
  FixedString<15> algorithm;   // As `balance` has it, without `hash-type`.
  bool has_cookie = false;     // Of persistence.
  bool is_published = true;    // Otherwise frontends pass it over.
  bool is_tried = false;       // It has been seen whether that keeps clients.
  bool was_given_key = false;  // Before the look that follows.

  [[nodiscard]] bool has_untried_cookie() const { return has_cookie && !is_tried; }
};

class BackendCatalog {
 public:
  /// `socket` is for the texts of faults.
  BackendCatalog(const Options& options, std::string_view socket, haproxy::RuntimeSession& session,
                 const ServerTable& table, const SlotTable& slots)
      : options_(options), socket_(socket), session_(session), table_(table), slots_(slots) {}

  // Queries, which join the session's next batch, and their replies.
  /// Also for their configuration, if this HAProxy can add backends at run time.
  void query_names();
  void on_names(std::string_view reply, Reporter& report);
  /// Once for each connection, after `query_names`.
  void query_configuration();
  void on_configuration(std::string_view reply, Reporter& report);
  /// An operator can load them through the runtime socket.
  void query_missing_files();
  void on_tls_files(haproxy::TlsFiles files, std::string_view reply);

  /// Also true when nothing is known yet, or the list was too long: then HAProxy's reply decides. False for one that
  /// is `disabled`: adding a server to that can crash HAProxy.
  [[nodiscard]] bool may_exist(std::string_view backend) const;
  /// Null if it is not known.
  [[nodiscard]] const PoolFact* find(std::string_view backend) const;
  /// HAProxy's id of it; 0 = not known.
  [[nodiscard]] std::uint32_t id_of(std::string_view backend) const;
  [[nodiscard]] const FixedVector<PoolFact>& all() const { return facts_; }
  /// With which a server is added to it.
  [[nodiscard]] const haproxy::ServerOptions& server_options(std::string_view backend) const {
    return backend_options_.server_options(backend);
  }
  /// A drained task gets a server in a HAProxy that never had one for it: a cookie or a peer's stick table may lead
  /// there.
  [[nodiscard]] bool adds_in_drain(std::string_view backend) const;
  /// What this release needs besides, unless those say otherwise.
  [[nodiscard]] std::string_view default_options(std::string_view backend) const;
  [[nodiscard]] const BackendOptions& options() const { return backend_options_; }
  [[nodiscard]] BackendOptions& options() { return backend_options_; }

  // Faults, each with its fix; empty = none is known. REQUIRES: this connection's table has been read.
  /// `setting` is the one that names the backend.
  [[nodiscard]] announce::ReasonText fault_of(std::string_view backend, std::string_view setting) const;
  /// Of the backends that the settings name.
  [[nodiscard]] announce::ReasonText configured_fault() const;
  /// Logs that one when it has changed.
  void report_configured_fault(Reporter& report);
  /// A `balance` that this HAProxy release gets wrong.
  [[nodiscard]] std::string_view balance_fault() const { return balance_fault_; }

  // Cookies. HAProxy does not show whether added servers get a value, so one server of each backend is tested.
  [[nodiscard]] bool has_untested_cookies() const;
  /// True if this server's `show stat` row has to be asked for. Adds the commands that give its backend a key, once.
  [[nodiscard]] bool begin_cookie_test(std::uint32_t row);
  void on_cookie_row(const Server& server, std::string_view reply, Reporter& report);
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
  FixedVector<PoolFact> facts_{ServerTable::kBackendsMax};  // Without those that are `disabled`.
  bool has_facts_ = false;
  bool is_new_connection_ = true;           // Its facts have not come yet.
  FixedVector<TlsFile> missing_files_{16};  // That server options name, and HAProxy has not loaded.
  BackendOptions backend_options_{options_};
  bool needs_hash_key_ = false;  // In backends that hash.
  // Outlives a reload: the next process has the same configuration, as a rule, and clients keep their cookies.
  ZeroedArray<bool> needs_cookie_key_{ServerTable::kBackendsMax + 1};
  std::uint64_t reported_fault_hash_ = 0;
  std::string_view balance_fault_;
};

}  // namespace shoal::sidecar
