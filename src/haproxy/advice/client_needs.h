// ClientNeeds finds the lines that a backend's hand-over would disturb.
//
// After a reload, the old HAProxy process may forward ("hand over") a request to the new process. The request keeps its
// addresses, headers and body. It loses the client's TLS session, its frontend, and the variables that rules have set.
// Besides, the hand-over is a server of the backend, so rules that choose, count or name servers can see it.
#pragma once

#include <map>
#include <set>
#include <string>
#include <string_view>

#include "haproxy/advice/config_review.h"

namespace shoal::haproxy {

struct ClientNeed {
  enum class Kind : std::uint8_t {
    kNone,
    // A request that is handed over would reach another of the backend's equal servers, or not learn which it reached.
    kAffinity,
    // A request that is handed over would be served wrongly, for example by another virtual host because it has no SNI.
    kCorrectness,
  };
  enum class Cause : std::uint8_t {
    kConnection,        // The line reads the client's own connection.
    kComputedServer,    // A `use-server` computes a name, which may be that of the hand-over's server.
    kConnectionSlots,   // A rule reads `connslots`, which includes the hand-over's server.
    kServerInResponse,  // A response rule reads the server's name or address, and would get the hand-over's.
    kGrace,             // The global `grace` makes the old process accept the requests that it hands over.
  };
  Kind kind = Kind::kNone;
  std::string keyword;
  Cause cause = Cause::kConnection;

  /// Returns a clause that says why the line does not suit a hand-over.
  [[nodiscard]] std::string reason() const;
  /// Returns an imperative clause that says how to change the line.
  [[nodiscard]] std::string remedy() const;
};

class ClientNeeds {
 public:
  using Names = std::set<std::string_view>;

  explicit ClientNeeds(ConfigReview& review);

  /// Returns the most serious need of a backend that shoal manages. This includes the options that shoal's settings
  /// give to tasks, which remain when the operator deletes the `server` lines.
  [[nodiscard]] ClientNeed of(const ReviewedBackend& backend) const;
  /// Returns a need that the hand-over's `server` line harms by its mere presence, even without a reload.
  [[nodiscard]] ClientNeed against_server(const ReviewedBackend& backend) const;

 private:
  [[nodiscard]] ClientNeed in_responses(const ReviewedBackend& backend) const;
  // `restored` has the variables that the new process sets again.
  [[nodiscard]] ClientNeed in_servers(const ReviewedBackend& backend, const Names& restored) const;
  [[nodiscard]] ClientNeed in_rules(const ConfigSection& section, const Names& restored) const;
  [[nodiscard]] bool needs_client(const ServerWord& option, const Names& restored) const;
  [[nodiscard]] bool describes_tls(const ConfigLine& line) const;

  const ConfigReview& review_;
  bool has_tls_clients_ = false;
  std::set<const ReviewedBackend*> read_by_connslots_;
  // Maps a section to its first response rule that reads the server's name or address.
  std::map<const ConfigSection*, const ConfigLine*> naming_rules_;
};

}  // namespace shoal::haproxy
