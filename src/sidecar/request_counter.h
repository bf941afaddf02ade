// How many requests each server has, for `shoal servers` and the status page. HAProxy is asked only on demand.
#pragma once

#include <string_view>

#include "base/time.h"
#include "haproxy/runtime_session.h"
#include "sidecar/backend_catalog.h"
#include "sidecar/server_table.h"
#include "sidecar/slots.h"

namespace shoal::sidecar {

class RequestCounter {
 public:
  /// With more servers nothing is counted: the reply has half a kilobyte for each.
  static constexpr std::size_t kServersMax = 2000;

  RequestCounter(ServerTable& table, const SlotTable& slots, std::string_view server_prefix)
      : table_(table), slots_(slots), server_prefix_(server_prefix) {}

  void set_wanted(bool is_wanted) { is_wanted_ = is_wanted; }
  /// Asks HAProxy, if that is wanted. True if it added a query.
  [[nodiscard]] bool add_queries(Instant now, const BackendCatalog& backends, haproxy::RuntimeSession& session);
  void on_reply(Instant now, std::string_view reply);

  [[nodiscard]] bool is_wanted() const { return is_wanted_; }
  /// When HAProxy last replied, or there was nothing to ask; kNever = not yet.
  [[nodiscard]] Instant counted_at() const { return counted_at_; }
  /// False if there were too many servers.
  [[nodiscard]] bool has_counts() const { return has_counts_; }

 private:
  [[nodiscard]] std::uint32_t find_row(std::string_view backend, std::string_view name) const;

  ServerTable& table_;
  const SlotTable& slots_;
  std::string_view server_prefix_;
  bool is_wanted_ = false;
  bool has_counts_ = false;
  Instant counted_at_ = kNever;
};

}  // namespace shoal::sidecar
