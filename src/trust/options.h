// Defines the settings of a Guard, and what the Guard needs from the process that runs it.
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "serf/node.h"
#include "trust/token.h"

namespace shoal::trust {

struct Options {
  enum class Role : std::uint8_t {
    kTask,
    kProxy,  // This stands for `shoal sidecar` too.
    kGuest,  // A command asks the cluster without being a member.
  };

  Role role = Role::kTask;
  Credential credential;
  RootSecrets roots{};  // Only a proxy has these.
  // If this is true, a proxy believes gossip and admits everybody, but records whom it would refuse.
  bool reports_only = false;
  std::size_t peers_max = 64;
  Duration reap_after = 10min;
  std::string default_backend{};
  wire::Digest entropy{};

  [[nodiscard]] bool is_proxy() const { return role == Role::kProxy; }
};

/// A Refusal records that a proxy has refused something, or would have if it did not only report.
struct Refusal {
  enum class Of : std::uint8_t { kTask, kProxy, kCommand };
  Of of = Of::kTask;
  std::string node;
  Endpoint address;
  std::string reason;  // This includes the fix.
  Instant at{};
  // These describe the server that a task has asked for. They are empty unless its token names that backend, so that
  // nobody can appear among another service's tasks.
  std::string backend{};
  Endpoint service{};
  TokenId token = kNoToken;  // The refusal counts against this token's half of the table of refusals.

  static constexpr TokenId kNoToken = ~TokenId{0};
};

/// No method may call the Guard.
class Host {
 public:
  /// Sends a query to one address, and returns 0 if that is not possible. If `member` is not empty, only that gossip
  /// member may take the query.
  virtual serf::QueryToken send(const Endpoint& to, std::string_view member, serf::Route route,
                                const serf::QueryParams& query) = 0;
  /// The Guard no longer waits for a response to this query.
  virtual void close(serf::QueryToken query) = 0;
  virtual bool respond(const serf::QueryRef& query, Bytes payload) = 0;

  /// Returns the members as gossip reports them. Any holder of the gossip key can forge this list.
  [[nodiscard]] virtual const serf::Members& gossip() const = 0;
  /// Returns true if a seed has been joined, or there is none.
  [[nodiscard]] virtual bool has_joined() const = 0;
  [[nodiscard]] virtual std::int64_t unix_seconds() const = 0;
  /// Returns true if the setting gossip.allow includes the address.
  [[nodiscard]] virtual bool is_allowed(const IpAddress& address) const = 0;
  /// If the proxy has a server for a task of this name, this returns the id of that task's token, or 0 if it has none.
  [[nodiscard]] virtual std::optional<TokenId> token_of_server(std::string_view node) const = 0;
  /// Returns true if the token has half of the proxy's table of servers, where a task has a row for each backend.
  [[nodiscard]] virtual bool fills_half_of_servers(TokenId /*token*/) const { return false; }

  virtual void on_key_permit(Bytes permit) = 0;
  virtual void on_refusal(const Refusal& refusal) = 0;
  /// No session can be had with an address that is said to be a proxy's.
  virtual void on_trouble(const Endpoint& proxy, std::string_view trouble) = 0;

 protected:
  ~Host() = default;
};

}  // namespace shoal::trust
