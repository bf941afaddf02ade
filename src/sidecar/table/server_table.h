// The servers of one HAProxy that are shoal's, or may become so: those that a task claims, those with our prefix that
// HAProxy has, and those that haproxy.adopt names. Rows are stable, so a command can name its server by row.
#pragma once

#include <cstdint>
#include <string_view>

#include <span>
#include "base/containers.h"
#include "base/hash_chains.h"
#include "sidecar/table/server.h"
#include "sidecar/table/slots.h"
#include "sidecar/tasks/registry.h"

namespace shoal::sidecar {

class ServerTable {
 public:
  static constexpr std::uint32_t kNone = NameIndex::kNone;
  static constexpr std::uint32_t kBackendsMax = 4096;
  /// With more servers no requests are counted: HAProxy's reply has half a kilobyte for each.
  static constexpr std::size_t kCountedMax = 5000;

  ServerTable(std::size_t capacity, std::size_t records_max);

  [[nodiscard]] std::uint32_t find(std::string_view backend, std::string_view name) const;
  /// By the name that HAProxy shows, which may be a slot's.
  [[nodiscard]] std::uint32_t find_shown(std::string_view backend, std::string_view name, const SlotTable& slots,
                                         std::string_view prefix) const;
  /// Null when there is no such row.
  [[nodiscard]] const Server* find_server(std::string_view backend, std::string_view name) const;
  /// kNone when full.
  std::uint32_t find_or_add(const haproxy::BackendName& backend, const haproxy::ServerName& name);
  void erase(std::uint32_t row);
  /// Gives it some if it has none. Null if kCountedMax others have.
  RequestStats* stats_of(Server& server);

  /// The task with this record in the registry claims the row.
  void claim(std::uint32_t row, std::uint32_t record);
  /// kNone if it never claimed one.
  [[nodiscard]] std::uint32_t last_claimed_by(std::uint32_t record) const { return claimed_[record] - 1; }

  /// Rows, unused ones included.
  [[nodiscard]] std::uint32_t size() const { return static_cast<std::uint32_t>(servers_.size()); }
  [[nodiscard]] std::size_t capacity() const { return servers_.capacity(); }
  [[nodiscard]] std::size_t used() const { return used_; }
  [[nodiscard]] std::span<Server> rows() { return {size() == 0 ? nullptr : &servers_[0], size()}; }
  [[nodiscard]] std::span<const Server> rows() const { return {size() == 0 ? nullptr : &servers_[0], size()}; }
  [[nodiscard]] Server& operator[](std::uint32_t row) { return servers_[row]; }
  [[nodiscard]] const Server& operator[](std::uint32_t row) const { return servers_[row]; }

  /// Backends that have or had a row are numbered, so that others can keep arrays of them. All beyond the limit share
  /// the number kBackendsMax, and so do unknown ones.
  [[nodiscard]] std::uint32_t backend_number(std::string_view backend) const;
  std::uint32_t number_backend(const haproxy::BackendName& backend);
  /// REQUIRES: `number` is below kBackendsMax.
  [[nodiscard]] const haproxy::BackendName& backend_name(std::uint32_t number) const { return backends_[number]; }
  /// Calls `visit(row)` for each of the backend's, the latest first.
  template <typename Visit>
  void each_of_backend(std::uint32_t number, Visit&& visit) const {
    by_backend_.each(number + 1, visit);
  }
  /// Returns true if `holds(row)` is true for one of the backend's rows.
  template <typename Condition>
  [[nodiscard]] bool any_of_backend(std::uint32_t number, Condition&& holds) const {
    return by_backend_.find(number + 1, holds) != kNone;
  }
  /// Calls `visit(row)` for each server whose name has the same server_stem as this one.
  template <typename Visit>
  void each_with_stem(std::string_view backend, std::string_view name, Visit&& visit) const {
    by_name_.each(server_hash(backend, server_stem(name)), visit);
  }

 private:
  Pool<Server> servers_;
  Pool<RequestStats> stats_{std::min(servers_.capacity(), kCountedMax)};
  HashChains by_name_;
  std::size_t used_ = 0;
  ZeroedArray<std::uint32_t> claimed_;  // By record: the row plus 1.
  HashChains by_backend_{servers_.capacity()};
  FixedVector<haproxy::BackendName> backends_{kBackendsMax};
  NameIndex backend_numbers_{kBackendsMax};
};

}  // namespace shoal::sidecar
