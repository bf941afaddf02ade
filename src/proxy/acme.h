// lego speaks ACME for shoal. These functions build its command line, and read the authority's HTTP challenge.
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

/// Returns the token that an HTTP request line asks for, which is safe as a file name, or nothing for other requests.
[[nodiscard]] std::string_view challenge_token_in(std::string_view line);

}  // namespace shoal::proxy
