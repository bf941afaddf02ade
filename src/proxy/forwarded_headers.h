// Writes the rules that tell a worker about the client, in X-Forwarded-For and its kin.
#pragma once

#include "proxy/config_lines.h"
#include "proxy/proxy_config.h"

namespace shoal::proxy {

class ForwardedHeaders {
 public:
  /// `has_fixed_source` is false if the user's lines may change the client's address during a connection.
  ForwardedHeaders(const ConfigOptions& options, bool has_fixed_source)
      : has_trusted_(!options.trusted.empty()), has_fixed_source_(has_fixed_source) {}

  /// Writes the rules that format, once for each connection, the values that are the same for all its requests.
  void write_session_rules(ConfigLines& out) const;
  /// REQUIRES: the frontend defines the ACL shoal_trusted if there are trusted peers, and has put the Host header
  /// into txn.shoal_authority.
  void write_request_rules(ConfigLines& out) const;

 private:
  const bool has_trusted_;
  const bool has_fixed_source_;
};

}  // namespace shoal::proxy
