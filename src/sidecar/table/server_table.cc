#include "sidecar/table/server_table.h"

namespace shoal::sidecar {

ServerTable::ServerTable(std::size_t capacity, std::size_t records_max)
    : servers_(capacity), by_name_(capacity), claimed_(records_max) {}

std::uint32_t ServerTable::find(std::string_view backend, std::string_view name) const {
  const auto is_it = [&](std::uint32_t i) { return servers_[i].name == name && servers_[i].backend == backend; };
  return by_name_.find(server_hash(backend, server_stem(name)), is_it);
}

std::uint32_t ServerTable::find_shown(std::string_view backend, std::string_view name, const SlotTable& slots,
                                      std::string_view prefix) const {
  const auto number = slot_number(name, prefix);
  const std::uint32_t slot = number ? slots.find(backend_number(backend), *number) : kNone;
  return slot == kNone ? find(backend, name) : slots[slot].server;
}

const Server* ServerTable::find_server(std::string_view backend, std::string_view name) const {
  const std::uint32_t row = find(backend, name);
  return row == kNone ? nullptr : &servers_[row];
}

std::uint32_t ServerTable::find_or_add(const haproxy::BackendName& backend, const haproxy::ServerName& name) {
  std::uint32_t row = find(backend.view(), name.view());
  if (row != kNone || servers_.full()) return row;
  row = servers_.add();
  Server& server = servers_[row];
  server.used = true;
  server.backend = backend;
  server.name = name;
  server.backend_number = number_backend(backend);
  ++used_;
  by_name_.set(row, server_hash(backend.view(), server_stem(name.view())));
  by_backend_.set(row, server.backend_number + 1);
  return row;
}

void ServerTable::erase(std::uint32_t row) {
  SHOAL_ASSERT(servers_[row].used);
  --used_;
  by_name_.set(row, 0);
  by_backend_.set(row, 0);
  if (servers_[row].stats != nullptr) stats_.take_away(static_cast<std::uint32_t>(servers_[row].stats - &stats_[0]));
  servers_[row] = Server{};
  servers_.take_away(row);
}

RequestStats* ServerTable::stats_of(Server& server) {
  if (server.stats == nullptr && !stats_.full()) server.stats = &stats_[stats_.put({})];
  return server.stats;
}

void ServerTable::claim(std::uint32_t row, std::uint32_t record) {
  servers_[row].task.claim(record);
  claimed_[record] = row + 1;
}

std::uint32_t ServerTable::backend_number(std::string_view backend) const {
  const std::uint32_t number = backend_numbers_.find(backend, [this](std::uint32_t i) { return backends_[i].view(); });
  return number == kNone ? kBackendsMax : number;
}

std::uint32_t ServerTable::number_backend(const haproxy::BackendName& backend) {
  const std::uint32_t known = backend_number(backend.view());
  if (known < kBackendsMax || backends_.full()) return known;
  const auto number = static_cast<std::uint32_t>(backends_.size());
  backends_.push_back(backend);
  backend_numbers_.insert(backend.view(), number);
  return number;
}

}  // namespace shoal::sidecar
