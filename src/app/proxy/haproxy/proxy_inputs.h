// Reads the user's files that become part of the proxy's haproxy.cfg: the users of proxy.auth, and the pages of
// proxy.error_pages. The proxy reads them at its start and after SIGHUP.
//
// A faulty file does not stop the proxy, which serves other routes too. It loses only what is wrong: one user, one
// page, or one name of proxy.auth, whose routes then answer 503.
#pragma once

#include <string>
#include <vector>

#include "config/config.h"
#include "proxy/proxy_config.h"

namespace shoal::app {

struct InputFault {
  std::string setting;
  std::string text;    // The text names the file, what is wrong with it, and the fix.
  std::string effect;  // This says what clients notice.
};

struct ReadInputs {
  proxy::Inputs inputs;
  std::vector<InputFault> faults;
};

[[nodiscard]] ReadInputs read_proxy_inputs(const config::Proxy& settings);

}  // namespace shoal::app
