#include "app/proxy/certificate_files.h"

#include <set>

#include "proxy/certificate_intake.h"
#include "reactor/fs/directory.h"

namespace shoal::app {
namespace {

constexpr std::size_t kEntriesMax = 5 * CertificateFiles::kCertificatesMax;

}  // namespace

void CertificateFiles::search(const std::string& directory, const std::string& skipped, int depth) {
  if (directory == skipped) return;
  const Result<std::vector<std::string>> files = reactor::regular_files_in(directory, kEntriesMax);
  if (!files.ok()) {
    unreadable[directory] = files.error().message;
    return;
  }
  const std::string base = directory + "/";
  const std::set<std::string> names(files.value().begin(), files.value().end());
  for (const auto& [name, key] : proxy::pair_with_keys(names)) {
    if (found.size() == kCertificatesMax) {
      unreadable[directory] = "has more than " + std::to_string(kCertificatesMax) + " certificates in all";
      return;
    }
    found[base + name] = key.empty() ? key : base + key;
  }
  if (depth == 0) return;
  const Result<std::vector<std::string>> inner = reactor::directories_in(directory, kEntriesMax);
  for (const std::string& name : inner.ok() ? inner.value() : std::vector<std::string>()) {
    if (proxy::may_hold_certificates(name)) search(base + name, skipped, depth - 1);
  }
}

}  // namespace shoal::app
