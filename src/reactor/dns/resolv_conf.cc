#include "reactor/dns/resolv_conf.h"

#include <arpa/inet.h>
#include <unistd.h>

#include <algorithm>
#include <charconv>

#include "base/endpoint.h"
#include "base/words.h"
#include "reactor/fs/file.h"
#include "reactor/system.h"

namespace shoal::reactor {
namespace {

constexpr std::size_t kResolvConfBytesMax = 1 << 20;

/// Parses a `nameserver` address as glibc does, except that a port is allowed too. Returns an empty string if the
/// address is invalid.
std::string server_of(std::string_view word) {
  in_addr v4{};
  if (::inet_aton(std::string(word).c_str(), &v4) != 0) {  // inet_aton also accepts forms such as 127.1 and 0x7f000001.
    const auto address = IpAddress::from_raw({reinterpret_cast<const std::uint8_t*>(&v4), sizeof v4});
    return !address || address->is_unspecified() ? "127.0.0.1" : std::string(to_text(*address).view());
  }
  const std::string_view without_scope = word.substr(0, word.find('%'));
  const std::optional<IpAddress> v6 = IpAddress::parse(without_scope);
  if (!v6) return std::string(Endpoint::parse(word) ? word : std::string_view());
  if (v6->is_unspecified()) return "::1";
  return std::string(v6->is_link_local() ? word : without_scope);
}

void set_resolver_option(ResolvConf& conf, std::string_view word) {
  const std::string_view name = take_word(word, ":");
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
  ResolvConf conf;
  while (!text.empty()) {
    std::string_view line = take_word(text, "\n");
    line = line.substr(0, line.find_first_of("#;"));
    const std::string_view key = take_word(line);
    const bool is_search = key == "search" || key == "domain";
    if (is_search) conf.domains.clear();
    for (std::string_view word = take_word(line); !word.empty(); word = take_word(line)) {
      if (key == "options") set_resolver_option(conf, word);
      if (key == "nameserver" && conf.servers.size() < kServersMax) {
        if (std::string server = server_of(word); !server.empty()) conf.servers.push_back(std::move(server));
      }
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
  take_word(own_domain, ".");
  std::string text = "domain ";
  text.append(own_domain.substr(own_domain.empty() ? 0 : 1)).append("\n");
  if (const auto file = read_file(path, kResolvConfBytesMax); file.ok()) text += file.value();
  if (const auto domains = environment_variable("LOCALDOMAIN")) text.append("\nsearch ").append(*domains);
  if (const auto options = environment_variable("RES_OPTIONS")) text.append("\noptions ").append(*options);
  return parse(text);
}

void ResolvConf::candidates(std::string_view name, bool as_is_first, std::vector<std::string>& out) const {
  const bool is_full = name.ends_with('.');
  out.resize(is_full ? 1 : domains.size() + 1);
  for (std::string& candidate : out) candidate = name;
  if (is_full) return;
  std::size_t at = as_is_first || std::count(name.begin(), name.end(), '.') >= ndots ? 1 : 0;
  for (std::string& candidate : out) candidate += '.';
  for (const std::string& domain : domains) out[at++].append(domain).append(".");
}

}  // namespace shoal::reactor
