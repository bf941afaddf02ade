// TrustDriver runs a trust::Guard on the event loop, and connects it to the serf node and to the ledger's file. Only a
// process that has a token or checks tokens has one.
#pragma once

#include <functional>
#include <memory>
#include <optional>
#include <string_view>
#include <vector>

#include "app/gossip/cluster_joiner.h"
#include "app/gossip/ledger_file.h"
#include "app/gossip/node_runner.h"
#include "base/log.h"
#include "config/config.h"
#include "reactor/loop.h"
#include "trust/guard.h"
#include "trust/token_report.h"

namespace shoal::app {

class TrustDriver final : private trust::Host {
 public:
  /// See trust::Host::token_of_server.
  using ServerTokens = std::function<std::optional<trust::TokenId>(std::string_view node)>;

  /// Returns true if a process with these settings needs a TrustDriver.
  [[nodiscard]] static bool is_needed(const config::Config& config);

  /// All arguments must outlive this object.
  TrustDriver(reactor::Loop& loop, const config::Config& config, Log& log, NodeRunner& runner,
              const ClusterJoiner& joiner);

  /// Reads the token or the secrets. An error message names the setting and the fix.
  [[nodiscard]] Result<void> open(bool is_guest);
  /// Call this when the node has started, and whenever it has got another name or address.
  void on_node_started();
  void on_settings_changed();
  void close();
  /// Returns true if `token` is this process's token, with whichever of its grants (trust/unit_grants.h).
  [[nodiscard]] bool is_own_token(std::string_view token) const;
  /// Goes on with `token` if that is a later grant of this process's token, and returns true then.
  bool take_token(std::string_view token);
  void set_server_tokens(ServerTokens tokens) { server_tokens_ = std::move(tokens); }
  /// `quota` counts the servers of each token, and must outlive this object's use.
  void set_server_quota(const Quota& quota) { server_quota_ = &quota; }

  /// `callback` runs after each call of the Guard, and must not call drive().
  void set_on_settled(std::function<void()> callback) { on_settled_ = std::move(callback); }

  /// Calls `command(guard, now)`, and returns its result.
  template <typename Command>
  decltype(auto) drive(Command&& command) {
    const Settler settler{*this};
    return command(*guard_, loop_.now());
  }
  /// Calls `change(ledger)`, and passes the change on to the other proxies and to the file.
  void change_ledger(const std::function<void(trust::Ledger&)>& change);
  /// Tells all peers to accept this change of the gossip keys, and then calls `then`. REQUIRES: !is_permitting().
  void permit_key_change(serf::KeyOperation operation, Bytes key, std::function<void()> then);
  [[nodiscard]] bool is_permitting() const { return after_permit_ != nullptr; }

  [[nodiscard]] const trust::Guard& guard() const { return *guard_; }
  [[nodiscard]] const trust::Ledger& ledger() const { return ledger_; }
  [[nodiscard]] const trust::History& history_at_start() const { return history_at_start_; }
  /// REQUIRES: this is a proxy.
  [[nodiscard]] const LedgerFile& file() const { return *file_; }
  [[nodiscard]] trust::TokenReport report() const { return {*guard_, ledger_, unix_seconds()}; }
  void find_trouble(std::vector<admin::Finding>& out) const;

 private:
  struct Settler {
    TrustDriver& driver;
    ~Settler() { driver.settle(); }
  };

  [[nodiscard]] Result<void> open_for_proxy(trust::Options& options);
  void settle();
  void on_deadline();
  void advance_permit();

  serf::QueryToken send(const Endpoint& to, std::string_view member, serf::Route route,
                        const serf::QueryParams& query) override;
  void close(serf::QueryToken query) override { runner_.node().close_query(query); }
  bool respond(const serf::QueryRef& query, Bytes payload) override;
  [[nodiscard]] const serf::Members& gossip() const override { return runner_.node().members(); }
  [[nodiscard]] bool has_joined() const override { return joiner_.joined(); }
  [[nodiscard]] std::int64_t unix_seconds() const override;
  [[nodiscard]] bool is_allowed(const IpAddress& address) const override;
  [[nodiscard]] std::optional<trust::TokenId> token_of_server(std::string_view node) const override;
  [[nodiscard]] bool fills_half_of_servers(trust::TokenId token) const override {
    return server_quota_ != nullptr && server_quota_->is_used_up(token);
  }
  void on_key_permit(Bytes permit) override;
  void on_refusal(const trust::Refusal& refusal) override;
  void on_trouble(const Endpoint& proxy, std::string_view trouble) override;

  reactor::Loop& loop_;
  const config::Config& config_;
  Log& log_;
  NodeRunner& runner_;
  const ClusterJoiner& joiner_;
  trust::Ledger ledger_;
  trust::History history_at_start_;
  std::function<void()> on_settled_;
  std::unique_ptr<LedgerFile> file_;
  std::unique_ptr<trust::Guard> guard_;
  ServerTokens server_tokens_;
  const Quota* server_quota_ = nullptr;
  std::function<void()> after_permit_;
  Instant permit_until_{};
  reactor::Timer timer_;
  reactor::Timer permit_timer_;
};

}  // namespace shoal::app
