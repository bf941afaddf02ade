#include "reactor/dns/resolv_conf.h"

#include <unistd.h>

#include <algorithm>
#include <charconv>

#include "reactor/fs/file.h"
#include "reactor/system.h"

namespace shoal::reactor {
namespace {

constexpr std::size_t kResolvConfBytesMax = 1 << 20;

/// Takes the next part from the front of `text`; empty at its end.
std::string_view take_part(std::string_view& text, std::string_view separators) {
  text.remove_prefix(std::min(text.find_first_not_of(separators), text.size()));
  const std::string_view part = text.substr(0, text.find_first_of(separators));
  text.remove_prefix(part.size());
  return part;
}

void set_resolver_option(ResolvConf& conf, std::string_view word) {
  const std::string_view name = take_part(word, ":");
  int number = 0;
  if (!word.empty()) std::from_chars(word.data() + 1, word.data() + word.size(), number);
  if (name == "ndots") conf.ndots = std::clamp(number, 0, 15);
  if (name == "timeout") conf.timeout = std::chrono::seconds(std::clamp(number, 1, 30));
  if (name == "attempts") conf.attempts = std::clamp(number, 1, 5);
  if (name == "rotate") conf.rotate = true;
  if (name == "use-vc" || name == "usevc" || name == "tcp") conf.use_tcp = true;
  if (name == "edns0") conf.use_edns = true;
}

}  // namespace

ResolvConf ResolvConf::parse(std::string_view text) {
  constexpr std::string_view kBlanks = " \t\r";
  ResolvConf conf;
  while (!text.empty()) {
    std::string_view line = take_part(text, "\n");
    line = line.substr(0, line.find_first_of("#;"));
    const std::string_view key = take_part(line, kBlanks);
    const bool is_search = key == "search" || key == "domain";
    if (is_search) conf.domains.clear();
    for (std::string_view word = take_part(line, kBlanks); !word.empty(); word = take_part(line, kBlanks)) {
      if (key == "options") set_resolver_option(conf, word);
      if (key == "nameserver" && conf.servers.size() < kServersMax) conf.servers.emplace_back(word);
      if (word.back() == '.') word.remove_suffix(1);
      if (is_search && !word.empty() && conf.domains.size() < kDomainsMax) conf.domains.emplace_back(word);
    }
  }
  if (conf.servers.empty()) conf.servers.emplace_back(std::string_view("127.0.0.1"));
  return conf;
}

ResolvConf ResolvConf::read(const std::string& path) {
  char host[256] = {};
  static_cast<void>(::gethostname(host, sizeof host - 1));
  std::string_view own_domain = host;
  take_part(own_domain, ".");
  std::string text = "domain ";
  text.append(own_domain.substr(own_domain.empty() ? 0 : 1)).append("\n");
  if (const auto file = read_file(path, kResolvConfBytesMax); file.ok()) text += file.value();
  if (const auto domains = environment_variable("LOCALDOMAIN")) text.append("\nsearch ").append(*domains);
  if (const auto options = environment_variable("RES_OPTIONS")) text.append("\noptions ").append(*options);
  return parse(text);
}

std::vector<std::string> ResolvConf::candidates(std::string_view name, bool as_is_first) const {
  const bool is_full = name.ends_with('.');
  std::vector<std::string> out(is_full ? 1 : domains.size() + 1, std::string(name));
  if (is_full) return out;
  std::size_t at = as_is_first || std::count(name.begin(), name.end(), '.') >= ndots ? 1 : 0;
  for (std::string& candidate : out) candidate += '.';
  for (const std::string& domain : domains) out[at++].append(domain).append(".");
  return out;
}

}  // namespace shoal::reactor
