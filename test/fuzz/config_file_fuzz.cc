// Fuzzes ConfigTemplate, which inserts server lines into an operator's haproxy.cfg. Rendering must add exactly one line
// per server whose backend the template manages. Parsing the output and rendering it again must give the same text.
#include <algorithm>
#include <string>
#include <vector>

#include "base/check.h"
#include "haproxy/config/config_template.h"
#include "input.h"
#include "target.h"

namespace {

using namespace shoal;
using namespace shoal::haproxy;

constexpr std::string_view kPrefix = "shoal-";

std::string_view options(std::string_view) { return "check inter 2s"; }

void render(const std::string& text) {
  const auto parsed = ConfigTemplate::parse(text, kPrefix);
  if (!parsed.ok()) {
    SHOAL_ASSERT(!parsed.error().message.empty());
    return;
  }
  std::vector<FileServer> servers;
  for (const char* pool : {"web", "api"}) {
    for (const char* name : {"shoal-b-1", "shoal-a-1"}) {
      servers.push_back({*BackendName::parse(pool), *ServerName::parse(name), *Endpoint::parse("[fd00::7]:80"), 100});
    }
  }
  const std::size_t pools = (parsed.value().has_pool("web") ? 1U : 0U) + (parsed.value().has_pool("api") ? 1U : 0U);
  const RenderedConfig empty = parsed.value().render({}, options);
  const RenderedConfig full = parsed.value().render(servers, options);
  SHOAL_ASSERT(full.lines.size() == empty.lines.size() + 2 * pools);
  SHOAL_ASSERT(static_cast<std::size_t>(std::count(full.text.begin(), full.text.end(), '\n')) == full.lines.size());
  SHOAL_ASSERT(std::is_sorted(full.lines.begin(), full.lines.end()));
  const auto again = ConfigTemplate::parse(full.text, kPrefix);
  SHOAL_ASSERT(again.ok() && again.value().found().size() == 2 * pools);
  SHOAL_ASSERT(again.value().render(servers, options).text == full.text);
  SHOAL_ASSERT(summarize_alerts(text, "web", "api", full, 100).size() <= 100);
}

}  // namespace

extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size) {
  render(fuzz::copy_of({data, size}));
  return 0;
}
