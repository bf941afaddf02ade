#include "config/https.h"

#include <algorithm>
#include <vector>

#include "base/ascii.h"
#include "base/base64.h"
#include "config/proxy.h"
#include "config/text.h"
#include "config/values.h"

namespace shoal::config {
namespace {

constexpr std::size_t kCredentialSizeMax = 1024;

void check_dns_challenge(Loaded& loaded) {
  const Config& config = loaded.config;
  if (config.acme.dns.empty()) {
    for (const char* key : {"acme.dns_resolvers", "acme.dns_wait"}) {
      loaded.warn(key, "has no effect: acme.dns is not set");
    }
    if (config.acme.wildcards.empty()) return;
    return loaded.refuse("acme.wildcards", "needs a DNS challenge; name your DNS provider in acme.dns");
  }
  for (const std::string& wildcard : config.acme.wildcards) {
    if (config.proxy.domains.empty() || route::is_under(wildcard, config.proxy.domains)) continue;
    loaded.refuse("acme.wildcards", "has " + in_quotes(wildcard) + ", which is outside proxy.domains; add it there");
  }
}

void check_acme(Loaded& loaded) {
  const Config& config = loaded.config;
  const Acme& acme = config.acme;
  if (!acme.accept_terms) {
    loaded.refuse("acme.email", "needs your consent to the authority's terms; read them, and add --acme-accept-terms");
  }
  if (config.proxy.domains.empty()) {
    loaded.refuse("acme.email", "needs proxy.domains, or any task could have certificates ordered for any name");
  }
  if (acme.dns.empty() && (!config.proxy.http || !config.proxy.https)) {
    loaded.refuse("acme.email", "needs both proxy.http and proxy.https");
  } else if (!config.proxy.https) {
    loaded.refuse("acme.email", "needs proxy.https");
  }
  // After an earlier error, one of the two may be unset merely because it failed to parse.
  if (loaded.errors.empty() && acme.eab_kid.empty() != acme.eab_hmac.empty()) {
    acme.eab_kid.empty() ? loaded.refuse("acme.eab_hmac", "needs acme.eab_kid, which the authority gave you with it")
                         : loaded.refuse("acme.eab_kid", "needs its HMAC key; put that into SHOAL_ACME_EAB_HMAC");
  }
  check_dns_challenge(loaded);
}

}  // namespace

std::string check_email(std::string_view text) {
  // The ACME client lego uses the address as a directory name, so it must stay below Linux's limit of 255 bytes.
  constexpr std::size_t kSizeMax = 200;
  const std::size_t at = text.find('@');
  std::string domain;
  const bool is_valid = at != 0 && at != std::string_view::npos && text.size() <= kSizeMax &&
                        is_plain_text(text.substr(0, at), "._-+=") && text.find('*') == std::string_view::npos &&
                        route::parse_host(text.substr(at + 1), domain).empty();
  return is_valid ? "" : "is not an email address; write it as ops@example.com";
}

std::string check_acme_server(std::string_view text) {
  constexpr std::string_view kScheme = "https://";
  const bool is_url = text.starts_with(kScheme) && text.size() > kScheme.size() && !has_control_bytes(text) &&
                      text.find(' ') == std::string_view::npos;
  return is_url ? "" : "is not the URL of an ACME directory; write it as https://ca.internal/acme/directory";
}

std::string read_certificate_name(std::string_view text, std::string& out) {
  const std::optional<IpAddress> address = IpAddress::parse(text);
  if (!address) return route::parse_host(text, out);
  out = to_text(*address).view();
  return {};
}

std::string read_wildcard(std::string_view text, std::string& out) {
  if (!text.starts_with("*.")) return "is not a wildcard; write it as *.example.com";
  return route::parse_host(text, out);
}

std::string read_dns_provider(std::string_view text, std::string& out) {
  out = lowered(text);
  if (out == "manual") return "needs a person at each renewal; use the provider \"exec\" with a script";
  const bool is_name = !text.empty() && is_plain_text(text, "-_");
  return is_name ? "" : "is not the code of a DNS provider, such as route53; `lego dnshelp` lists them";
}

std::string read_dns_resolver(std::string_view text, std::string& out) {
  constexpr std::uint16_t kDnsPort = 53;
  Seed server;
  if (!read_host_and_port(text, server, kDnsPort).empty() || server.kind == Seed::Kind::kSrv) {
    return "is not a DNS server; write HOST, HOST:PORT or [IPV6]:PORT";
  }
  out = server.kind == Seed::Kind::kAddress ? std::string(to_text(server.address).view())
                                            : server.host + ":" + std::to_string(server.port);
  return {};
}

std::string read_binding_key_id(std::string_view text, std::string& out) {
  out = trimmed(text);
  const bool is_valid = !out.empty() && out.size() <= kCredentialSizeMax && !has_control_bytes(out);
  return is_valid ? "" : "is not a key ID; copy it from the authority's credentials for external account binding";
}

std::string read_binding_hmac(std::string_view text, std::string& out) {
  std::vector<std::uint8_t> key(kCredentialSizeMax);
  // Authorities show the key in either alphabet, with or without padding.
  text = unquoted(text);
  const std::optional<std::size_t> size = base64url_decode(trimmed(text, "="), key);
  key.resize(size ? *size : base64_decode_key(text, key).value_or(0));
  if (key.empty()) return "is not Base64; copy the HMAC key as the authority shows it";
  out = base64url_text(key);
  return {};
}

void check_https(Loaded& loaded) {
  const Config& config = loaded.config;
  if (!config.proxy.https) {
    for (const char* key : {"proxy.certificates", "proxy.default_certificate", "proxy.roots_file"}) {
      loaded.warn(key, "has no effect: proxy.https is off");
    }
  }
  if (config.proxy.ca == Ca::kLocal && !config.acme.email.empty()) {
    loaded.refuse("proxy.ca", "cannot be used together with acme.email; remove one of the two");
  } else if (config.proxy.ca == Ca::kLocal && !config.proxy.https) {
    loaded.refuse("proxy.ca", "needs proxy.https");
  }
  if (!config.acme.email.empty()) return check_acme(loaded);
  for (const char* key : {"acme.ca_file", "acme.dir", "acme.dns", "acme.dns_resolvers", "acme.dns_wait",
                          "acme.wildcards", "acme.eab_kid", "acme.eab_hmac"}) {
    loaded.warn(key, "has no effect: acme.email is not set");
  }
  if (config.acme.accept_terms) loaded.warn("acme.accept_terms", "has no effect: acme.email is not set");
}

}  // namespace shoal::config
