// Writes the rules that tell a worker about the client, in X-Forwarded-For and its kin.
//
// The proxy writes all these headers itself. It believes a trusted load balancer in two things only: the end of
// X-Forwarded-For, and the end of X-Forwarded-Proto. Common balancers pass the other headers on as the client sent
// them.
#pragma once

#include "proxy/config_lines.h"
#include "proxy/proxy_config.h"

namespace shoal::proxy {

class ForwardedHeaders {
 public:
  /// `has_fixed_source` is false if the user's lines may change the client's address during a connection. `options`
  /// must outlive this object.
  ForwardedHeaders(const ConfigOptions& options, bool has_fixed_source)
      : options_(options), has_fixed_source_(has_fixed_source) {}

  /// Writes the rules that format, once for each connection, the values that are the same for all its requests.
  void write_session_rules(ConfigLines& out) const;
  /// REQUIRES: the frontend defines the ACL shoal_trusted if there are trusted peers, and has put the Host header
  /// into txn.shoal_authority.
  void write_request_rules(ConfigLines& out) const;

 private:
  [[nodiscard]] std::string_view source() const { return has_fixed_source_ ? "%[var(sess.shoal_ip)]" : "%[src]"; }
  void write_balancer_rules(ConfigLines& out) const;

  const ConfigOptions& options_;
  const bool has_fixed_source_;
};

/// Writes the rules that set txn.shoal_client to the last address on the request's way that is not in `trusted`, or to
/// the first if all are. The variable is not set if the balancers name no client. The rules run if `condition` holds,
/// which is empty or begins with " if". REQUIRES: X-Forwarded-For ends with the connection's address.
void write_client_search(const std::vector<Cidr>& trusted, std::string_view condition, ConfigLines& out);

/// Returns an ACL's pattern for exactly the addresses of `range`. With the pattern 10.0.0.0/8, HAProxy would also match
/// 2002:a00:1::5 and ::10.0.0.1, so this writes an IPv4 range in IPv6's notation.
[[nodiscard]] std::string acl_pattern(const Cidr& range);

}  // namespace shoal::proxy
