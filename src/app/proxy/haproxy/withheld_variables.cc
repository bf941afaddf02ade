#include "app/proxy/haproxy/withheld_variables.h"

#include <algorithm>
#include <array>
#include <utility>

#include "app/common/haproxy_request.h"
#include "app/haproxy/haproxy_program.h"
#include "app/proxy/haproxy/proxy_files.h"
#include "proxy/haproxy_variables.h"
#include "reactor/system.h"

namespace shoal::app {
namespace {

// If HAProxy does not answer `show env` within this time, shoal continues to start without the answer.
constexpr Duration kShowEnvTimeout = 2s;
// Linux allows a program's arguments and environment 2 MB by default.
constexpr std::size_t kShowEnvBytesMax = std::size_t{2} << 20;

}  // namespace

void choose_withheld_variables(const config::Config& config) {
  if (adopt_withheld_variables()) return;
  const bool has_provider = !config.acme.dns.empty();
  std::array<proxy::Lines, 2> lines = {config.proxy.lines};
  if (has_provider) lines[1] = last_good_lines(proxy::Files(config.proxy.dir)).value_or(proxy::Lines());
  set_withheld_variables(proxy::variables_to_withhold(reactor::environment(), has_provider, lines));
}

void withhold_what_haproxy_lacks(const config::Config& config) {
  if (config.acme.dns.empty()) return;
  reactor::Loop loop;
  std::string shown;
  HaproxyRequest request(loop, config.haproxy.sockets[0],
                         {.line = "show env\n", .timeout = kShowEnvTimeout, .reply_bytes_max = kShowEnvBytesMax},
                         [&](HaproxyRequest::Reply& reply) {
                           shown = "\n" + reply.text;
                           loop.stop();
                         });
  request.start();
  loop.run();
  if (shown.find('=') == std::string::npos) return;
  std::vector<std::string> withheld = withheld_variables();
  for (std::string& name : proxy::variables_to_withhold(reactor::environment(), true, {})) {
    const bool is_known = std::find(withheld.begin(), withheld.end(), name) != withheld.end();
    if (!is_known && shown.find("\n" + name + "=") == std::string::npos) withheld.push_back(std::move(name));
  }
  set_withheld_variables(std::move(withheld));
}

}  // namespace shoal::app
