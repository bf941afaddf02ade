// A Proxy is one start of `shoal sidecar --require-token`, with a real Sidecar behind its Guard. Its Machine keeps
// HAProxy and the files across restarts.
#pragma once

#include <array>
#include <memory>
#include <string>

#include "sidecar/gossip/token_holders.h"
#include "sidecar/sidecar.h"
#include "sim/haproxy_host.h"
#include "sim/trust/calls.h"
#include "sim/trust/node.h"
#include "sim/trust/routes.h"

namespace shoal::test::tokens {

class Proxy;

class Machine final : private HostClient, private HaproxyWatcher {
 public:
  Machine(Stage& stage, std::size_t index, HaproxyVersion version);

  const std::size_t number;
  HaproxyHost haproxy;
  Proxy* proxy = nullptr;  // This is null while no proxy runs here.
  std::string ledger_file;
  bool has_state_file = true;
  std::string state_file;
  route::RouteTable::Rows route_file;

 private:
  void on_connected(std::uint64_t connection) override;
  void on_connect_failed(std::uint64_t connection) override;
  void on_bytes(std::uint64_t connection, std::string_view bytes) override;
  void on_closed(std::uint64_t connection) override;
  void on_change(HaproxyProcess& process, Hand, const ModelPool& pool, const ModelServer*,
                 const ModelServer* after) override;

  Stage& stage_;
};

class Proxy final : public Node {
 public:
  using StreamInput = std::function<void(sidecar::Core&, haproxy::Stream, sidecar::Outbox&)>;

  Proxy(Stage& stage, Machine& machine, std::string name);

  void revoke(const trust::Grant& grant);
  void permit_key_change();
  /// Leaves the cluster, and ends a moment later.
  void stop();
  void kill() override;
  /// Passes news of a connection to HAProxy on to the core.
  void on_stream(std::uint64_t connection, bool is_end, const StreamInput& input);
  [[nodiscard]] trust::TokenId token_of(std::string_view member) const;

 private:
  void tell_core(const std::function<void(sidecar::Core&, sidecar::Outbox&)>& input);
  void tell_member(const sidecar::Member& member);
  void carry_out();
  void talk_to_haproxy(haproxy::SessionOutbox& out);
  void probe(const sidecar::Connect& wanted);
  void check_not_revoked(std::string_view member);
  void on_call(const serf::QueryEvent& query);
  void carry_out_call(CallEffect effect, const TaskFacts& victim);

  void settle() override;
  void on_member(std::string_view member_name, const serf::Member* member) override;
  void on_rumour(std::string_view member_name) override;
  void on_query(std::uint64_t ref, const serf::QueryEvent& query, bool is_forged) override;
  void on_response(std::uint64_t token, const serf::ResponseEvent& response, bool is_forged) override;
  [[nodiscard]] Instant core_deadline() const override { return sidecar_->next_deadline(); }
  void on_core_deadline() override;
  [[nodiscard]] std::optional<trust::TokenId> token_of_server(std::string_view node) const override;
  [[nodiscard]] bool fills_half_of_servers(trust::TokenId token) const override;

  Machine& machine_;
  std::unique_ptr<sidecar::Sidecar> sidecar_;
  std::unique_ptr<sidecar::SidecarOutbox> out_;
  std::array<std::uint64_t, haproxy::kStreams> connections_{};
  std::unique_ptr<sidecar::TokenHolders> holders_;
  std::unique_ptr<Routes> routes_;
  std::optional<std::uint64_t> revocations_seen_;
};

}  // namespace shoal::test::tokens
