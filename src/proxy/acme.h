// shoal orders TLS certificates by running lego, an external ACME client. These functions build lego's command line and
// parse the certificate authority's HTTP challenge requests.
#pragma once

#include <string>
#include <string_view>
#include <vector>

namespace shoal::proxy {

struct LegoOrder {
  std::string host;
  std::string email;
  std::string server;
  std::string dir;      // lego keeps its account and the certificates here.
  std::string webroot;  // lego writes the answers to challenges here.
};

/// Returns the command that orders one certificate. Since version 5, lego expects its flags after the word `run`.
[[nodiscard]] std::vector<std::string> lego_argv(const LegoOrder& order, bool is_lego_5);

/// Returns the ACME challenge token in an HTTP request line, or an empty string if the request is not a challenge. The
/// token is safe to use as a file name.
[[nodiscard]] std::string_view challenge_token_in(std::string_view line);

}  // namespace shoal::proxy
