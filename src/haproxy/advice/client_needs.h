// ClientNeeds finds the lines of a backend that read the client's own connection to choose a server or to talk to it.
//
// After a reload, the old HAProxy process may forward ("hand over") a request to the new process. The request keeps its
// addresses, headers and body. It loses the client's TLS session, its frontend, and the variables that rules have set.
#pragma once

#include <set>
#include <string>
#include <string_view>

#include "haproxy/advice/config_review.h"

namespace shoal::haproxy {

struct ClientNeed {
  enum class Kind : std::uint8_t {
    kNone,
    kAffinity,  // A request that is handed over would reach another of the backend's equal servers.
    // A request that is handed over would be served wrongly, for example by another virtual host because it has no SNI.
    kCorrectness,
  };
  Kind kind = Kind::kNone;
  std::string keyword;
};

class ClientNeeds {
 public:
  using Names = std::set<std::string_view>;

  explicit ClientNeeds(const ConfigReview& review);

  /// Returns the most serious need of a backend that shoal manages. This includes the options that shoal's settings
  /// give to tasks, which remain when the operator deletes the `server` lines.
  [[nodiscard]] ClientNeed of(const ReviewedBackend& backend) const;

 private:
  // `restored` has the variables that the new process sets again.
  [[nodiscard]] ClientNeed in_servers(const ReviewedBackend& backend, const Names& restored) const;
  [[nodiscard]] ClientNeed in_rules(const ConfigSection& section, const Names& restored) const;
  [[nodiscard]] bool needs_client(const ServerWord& option, const Names& restored) const;
  [[nodiscard]] bool describes_tls(const ConfigLine& line) const;

  const ConfigReview& review_;
  bool has_tls_clients_ = false;
};

}  // namespace shoal::haproxy
