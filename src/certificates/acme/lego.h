// shoal orders TLS certificates by running lego, an external ACME client. These functions build its command line, and
// know the names and the content of its files. Its flags differ between versions.
#pragma once

#include <cstdint>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "config/config.h"

namespace shoal::certificates {

/// Describes the installed lego. This comes from its help, because Debian's builds call their version "dev".
struct LegoAbilities {
  /// `help` is the output of `lego --help`, and `renew_help` that of `lego renew --help`, which version 5 lacks.
  [[nodiscard]] static LegoAbilities from_help(std::string_view help, std::string_view renew_help);

  bool is_version_5 = false;
  bool asks_for_advice = false;          // lego asks the authority when to renew (ARI).
  bool reads_binding_variables = false;  // Otherwise lego takes the binding's secret only on its command line.
  bool waits_for_dns = false;            // lego can wait for a fixed time instead of looking for the DNS record.
  bool orders_addresses = false;         // lego can order a certificate for an IP address from Let's Encrypt.
};

enum class LegoTask : std::uint8_t {
  kOrder,
  // lego names the present certificate in its order. Let's Encrypt exempts such an order from its rate limits.
  kReplace,
  kAsk,  // lego asks for the authority's advice, and replaces the present certificate only if that says so.
};

struct LegoCall {
  LegoTask task = LegoTask::kOrder;
  std::string name;     // This is a host name, a wildcard or an IP address.
  std::string dir;      // lego keeps its account and the certificate here.
  std::string webroot;  // lego writes the answers to HTTP challenges here.
};

/// The result holds no secret.
[[nodiscard]] std::vector<std::string> lego_argv(const config::Acme& settings, const LegoAbilities& lego,
                                                 const LegoCall& call);
/// Returns the variables (NAME=VALUE) that lego needs besides those of its DNS provider.
[[nodiscard]] std::vector<std::string> lego_variables(const config::Acme& settings, const LegoAbilities& lego);
/// Returns the values in `environment` (NAME=VALUE) whose names suggest a credential.
[[nodiscard]] std::vector<std::string> secrets_in(std::span<const std::string> environment);

/// Returns the name of the certificate's files, without an extension: "_.example.com" for "*.example.com".
[[nodiscard]] std::string lego_file_stem(std::string_view name);
/// Returns the account's directory, relative to lego's directory.
[[nodiscard]] std::string lego_account_dir(const config::Acme& settings);
/// Returns the URL from which a certificate was fetched, given the file NAME.json beside it, or an empty string.
[[nodiscard]] std::string certificate_url_in(std::string_view json);
/// Returns a file NAME.json that makes lego 5 renew the certificate beside it.
[[nodiscard]] std::string certificate_json_for(std::string_view name);

enum class AccountFormat : std::uint8_t { kUnregistered, kVersion4, kVersion5 };
/// Tells which version of lego has written account.json. A damaged file counts as kUnregistered.
[[nodiscard]] AccountFormat account_format_of(std::string_view json);
/// Returns an account.json with which each version of lego looks up the account by its key.
[[nodiscard]] std::string account_to_look_up(const config::Acme& settings);

/// lego 4 asks for the authority's advice only if it has an account, although the question needs none. This
/// account.json satisfies it, and counts as kUnregistered.
inline constexpr std::string_view kStandInAccount = R"({"registration": {"body": {"status": "valid"}}})";

/// Returns "ca.example.com:8443" for "https://ca.example.com:8443/directory".
[[nodiscard]] std::string_view host_and_port_of(std::string_view url);
/// Returns true for Let's Encrypt's production server, but not for its staging server.
[[nodiscard]] bool is_lets_encrypt(std::string_view server);

}  // namespace shoal::certificates
