#include "app/proxy/haproxy/damaged_files.h"

#include <charconv>

#include "app/proxy/haproxy/proxy_files.h"
#include "base/hash.h"
#include "certificates/certificate_list.h"
#include "reactor/fs/directory.h"
#include "reactor/fs/file.h"
#include "route/route_map.h"

namespace shoal::app {
namespace {

constexpr std::string_view kLostRoutes = "the routes, until their tasks or other proxies bring them again";
constexpr std::string_view kLostCopy = "the last good copy of a certificate; its original is read again";

void warn_of_damaged_file(Log& log, const std::string& path, std::string_view lost) {
  log.warn("a file of the proxy is damaged, and is made again", {{"file", path}, {"lost", lost}});
}

bool has_zero_bytes(std::string_view text) { return text.find('\0') != std::string_view::npos; }

/// Returns true if `text` matches the hash in the file's name. CertificateStore names its copy of a certificate
/// SOURCE-HASH.pem, where HASH is the hash of the text with the top bit set. Without this check, a file that is
/// truncated between two certificates would look complete, and HAProxy would serve it without its chain.
bool is_whole_copy(const std::string& path, std::string_view text) {
  std::uint64_t named = 0;
  std::from_chars(path.data() + path.rfind('-') + 1, path.data() + path.size(), named, 16);
  return named << 1 == hash64(as_bytes(text)) << 1;
}

void discard_damaged_copies(const proxy::Files& files, Log& log) {
  const Result<std::string> list = reactor::read_file(files.crt_list, kStateFileSizeMax);
  if (!list.ok()) return;
  const std::vector<std::string> listed = certificates::CertificateList::files_in(list.value());
  if (has_zero_bytes(list.value()) || (!list.value().empty() && !list.value().ends_with('\n'))) {
    warn_of_damaged_file(log, files.crt_list, "the last good copies of certificates; their originals are read again");
  }
  for (const std::string& copy : listed) {
    if (!copy.starts_with(files.copies + "/") || has_zero_bytes(copy)) continue;
    const Result<std::string> text = reactor::read_file(copy, certificates::Bundle::kFileSizeMax);
    if (!text.ok() || is_whole_copy(copy, text.value())) continue;
    warn_of_damaged_file(log, copy, kLostCopy);
    reactor::remove_file(copy);
  }
}

/// route::parse_map_file() makes use of what is left in a damaged map. This handles the two cases that it cannot judge.
void discard_unknown_map(const proxy::Files& files, Log& log) {
  const Result<std::string> text = reactor::read_file(files.route_map, kStateFileSizeMax);
  if (!text.ok()) return;
  // The map is empty only until the first start, which also writes the template.
  if (text.value().empty() && reactor::owner_of(files.config_template)) {
    return warn_of_damaged_file(log, files.route_map, kLostRoutes);
  }
  const Result<route::MapFile> map = route::parse_map_file(text.value());
  if (map.ok() || map.error().code != route::kUnknownAuthor) return;
  const std::string kept = files.route_map + ".damaged";
  if (!reactor::replace_file(kept, text.value(), kPublicFile).ok()) return;
  warn_of_damaged_file(log, files.route_map, std::string(kLostRoutes) + "; what was left is in " + kept);
  static_cast<void>(reactor::replace_file(files.route_map, "", kPublicFile));
}

}  // namespace

void discard_damaged_files(const proxy::Files& files, Log& log) {
  discard_unknown_map(files, log);
  discard_damaged_copies(files, log);
  if (reactor::read_file(files.good_lines, kStateFileSizeMax).ok() && !last_good_lines(files)) {
    warn_of_damaged_file(log, files.good_lines, "the last proxy.lines with which HAProxy has served");
  }
  // The first start takes its servers from haproxy.cfg, where the remains of an address could pass for another one.
  const Result<std::string> config = reactor::read_file(files.config, kStateFileSizeMax);
  if (config.ok() && (has_zero_bytes(config.value()) || !config.value().ends_with('\n'))) {
    warn_of_damaged_file(log, files.config, "the list of servers, which is taken from the state file or the tasks");
    reactor::remove_file(files.config);
  }
}

}  // namespace shoal::app
