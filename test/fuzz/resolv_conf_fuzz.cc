// Fuzzes the resolv.conf parser. The parsed settings must be within their limits, and every name built from the search
// list must be fully qualified.
#include "reactor/dns/resolv_conf.h"

#include <algorithm>
#include <string>
#include <vector>

#include "base/bytes.h"
#include "base/check.h"
#include "target.h"

extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size) {
  using namespace shoal;
  using reactor::ResolvConf;
  const ResolvConf conf = ResolvConf::parse(as_text(Bytes(data, size)));
  SHOAL_ASSERT(!conf.servers.empty() && conf.servers.size() <= ResolvConf::kServersMax);
  SHOAL_ASSERT(conf.domains.size() <= ResolvConf::kDomainsMax);
  SHOAL_ASSERT(conf.timeout >= 1s && conf.timeout <= 30s && conf.attempts >= 1 && conf.attempts <= 5);
  std::vector<std::string> names;
  conf.candidates("a.b", size % 2 == 0, names);
  SHOAL_ASSERT(names.size() == conf.domains.size() + 1 && std::count(names.begin(), names.end(), "a.b.") == 1);
  for (const std::string& name : names) SHOAL_ASSERT(name.starts_with("a.b.") && name.ends_with('.'));
  return 0;
}
