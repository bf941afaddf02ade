// `shoal certificates` lists a proxy's certificates, or renews one.
#pragma once

#include <array>
#include <string>
#include <string_view>

#include "app/cli/certificates_driver.h"
#include "app/command_context.h"
#include "cli/command.h"
#include "config/https.h"
#include "config/text.h"

namespace shoal::app::certificates_command {

inline constexpr std::string_view kHelp =
    "Usage: shoal certificates [HOST] [-o json]\n"
    "       shoal certificates --renew HOST\n\n"
    "Lists the hosts of the proxy on this host with their certificates, and checks each one by a TLS\n"
    "handshake. With HOST, shows only that host, and exits 1 if clients cannot use HTTPS for it.\n\n"
    "Examples:\n"
    "  shoal certificates\n"
    "  shoal certificates --renew app.example.com\n\n"
    "Flags:\n"
    "  --renew                   Get a new certificate for HOST now, and wait until it is served. This\n"
    "                            ignores the proxy's own limits, but counts against the authority's.\n\n";

inline constexpr std::string_view kDetails =
    "States of a certificate:\n"
    "  valid                     Clients accept it.\n"
    "  untrusted                 Its root is neither one of this system's, nor in proxy.roots_file.\n"
    "  refused                   Clients refuse it, for example because part of its chain has expired.\n"
    "  missing                   The host has none.\n"
    "  unchecked                 The handshake has not been made yet, or gave no verdict.\n"
    "  unused                    It serves no routed host.\n\n";

using Options = CertificatesOptions;

inline constexpr std::array kFlags = {
    cli::switch_flag<&Options::renews>("--renew"),
};

inline std::string read_operands(const cli::Invocation& invocation, Options& options) {
  if (invocation.operands.empty()) {
    return options.renews ? "--renew needs a host; write shoal certificates --renew app.example.com" : "";
  }
  const std::string wrong = config::read_certificate_name(invocation.operands[0], options.host);
  return wrong.empty() ? wrong : config::in_quotes(invocation.operands[0]) + " " + wrong;
}

inline cli::Outcome ask(const Options& options, Client& client) { return run_certificates(options, client); }

inline constexpr cli::Command kCommand{
    .name = "certificates",
    .scope = cli::Scope::kThisHost,
    .overview = "  shoal certificates [--renew HOST]     Show a proxy's certificates, or renew one.\n",
    .help = kHelp,
    .details = kDetails,
    .completion = {.summary = "show the certificates, or renew one"},
    .usage = "shoal certificates [HOST | --renew HOST]",
    .flags = kFlags,
    .operands = {.max = 1, .read = cli::operands_by<read_operands>},
    .run = asks<ask>,
};

}  // namespace shoal::app::certificates_command
