#include "sidecar/file_servers.h"

#include <map>
#include <string_view>
#include <utility>

#include "sidecar/floor.h"

namespace shoal::sidecar {

std::vector<haproxy::FileServer> servers_for_file(const std::vector<SaidForFile>& said,
                                                  const std::vector<haproxy::FileServer>& standing, Knows knows,
                                                  std::uint32_t floor_percent) {
  using Key = std::pair<std::string_view, std::string_view>;
  const auto key_of = [](const haproxy::FileServer& s) { return Key(s.pool.view(), s.name.view()); };
  const auto serves = [](const haproxy::FileServer& s) { return s.weight > 0 && !s.is_disabled ? 1U : 0U; };
  std::map<Key, const SaidForFile*> known;
  for (const SaidForFile& one : said) {
    const SaidForFile*& last = known[key_of(one.server)];
    if (last == nullptr || last->in_file < one.in_file) last = &one;
  }
  std::vector<haproxy::FileServer> out;
  std::map<std::string_view, std::uint32_t> staying;  // By pool.
  for (const auto& [key, one] : known) {
    if (one->in_file != InFile::kYes) continue;
    out.push_back(one->server);
    staying[key.first] += serves(one->server);
  }
  std::map<std::string_view, std::vector<const haproxy::FileServer*>> silent;
  for (const haproxy::FileServer& server : standing) {
    const auto place = known.find(key_of(server));
    InFile judged = knows == Knows::kNotAll ? InFile::kAsItWas : knows == Knows::kTasks ? InFile::kSilent : InFile::kNo;
    if (place != known.end()) judged = place->second->in_file;
    if (judged == InFile::kAsItWas) {
      out.push_back(server);
      staying[server.pool.view()] += serves(server);
    } else if (judged == InFile::kSilent) {
      silent[server.pool.view()].push_back(&server);
    }
  }
  for (const auto& [pool, servers] : silent) {
    const std::uint32_t others = staying[pool];
    if (others >= least_staying(others + static_cast<std::uint32_t>(servers.size()), floor_percent)) continue;
    for (const haproxy::FileServer* server : servers) out.push_back(*server);
  }
  return out;
}

}  // namespace shoal::sidecar
