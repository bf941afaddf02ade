// Parses and validates the settings that say where a proxy's certificates come from. Each function that returns a
// string returns an error message, or "" on success.
#pragma once

#include <string>
#include <string_view>

#include "config/load.h"

namespace shoal::config {

[[nodiscard]] std::string check_email(std::string_view text);
[[nodiscard]] std::string check_acme_server(std::string_view text);
/// Parses the name of a certificate, which is a host name, a wildcard or an IP address.
[[nodiscard]] std::string read_certificate_name(std::string_view text, std::string& out);
[[nodiscard]] std::string read_wildcard(std::string_view text, std::string& out);
[[nodiscard]] std::string read_dns_provider(std::string_view text, std::string& out);
/// Parses HOST[:PORT]. `out` always has the port.
[[nodiscard]] std::string read_dns_resolver(std::string_view text, std::string& out);
[[nodiscard]] std::string read_binding_key_id(std::string_view text, std::string& out);
/// Accepts both alphabets of Base64. `out` has the one for URLs and no padding, which is the form that lego needs.
[[nodiscard]] std::string read_binding_hmac(std::string_view text, std::string& out);

/// Checks that the settings about certificates fit together. REQUIRES: the proxy's defaults have been filled in.
void check_https(Loaded& loaded);

}  // namespace shoal::config
