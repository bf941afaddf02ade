#include "certificates/certificate_list.h"

#include <algorithm>
#include <set>
#include <tuple>
#include <utility>

#include "base/endpoint.h"
#include "base/words.h"
#include "route/route.h"

namespace shoal::certificates {
namespace {

// HAProxy refuses a crt-list line with more than 2,048 words or 64 kB, so a certificate with many names gets several
// lines. A name and its space take at least two bytes, so a line of this size is within both limits.
constexpr std::size_t kListLineSizeMax = 4000;
// A runtime command must fit into one of HAProxy's buffers, or HAProxy closes the connection. The generated haproxy.cfg
// sets their size to 64 kB, of which HAProxy 2.6 and 3.2 took a certificate of 63 kB.
constexpr std::size_t kUploadSizeMax = 60'000;

bool names_address(std::string_view name) { return IpAddress::parse(name).has_value(); }

/// A self-signed certificate is often a placeholder with a long life, so any other valid one is better.
enum class Worth : std::uint8_t { kInvalid, kSelfSigned, kIssued };

Worth worth_of(const Certificate& certificate, std::int64_t now_ms) {
  if (!certificate.is_valid_at(now_ms)) return Worth::kInvalid;
  return certificate.is_self_signed ? Worth::kSelfSigned : Worth::kIssued;
}

/// Returns the path of the best certificate for the IP address `wanted`, or for any address if `wanted` is empty. The
/// addresses count before the expiry, so that renewals do not make two certificates take turns.
std::string file_for_address(const CertificateList::ByFile& bundles, std::int64_t now_ms, std::string_view wanted) {
  std::string best;
  std::tuple<Worth, std::size_t, std::string, std::int64_t> best_rank;
  for (const auto& [file, bundle] : bundles) {
    const Certificate& certificate = bundle.certificate;
    std::set<std::string_view> addresses;
    for (const std::string& name : certificate.names) {
      if (names_address(name)) addresses.insert(name);
    }
    if (wanted.empty() ? addresses.empty() : !addresses.contains(wanted)) continue;
    std::string joined;
    for (const std::string_view address : addresses) joined.append(address) += ' ';
    const std::tuple rank(worth_of(certificate, now_ms), addresses.size(), joined, certificate.not_after_ms);
    if (rank <= best_rank) continue;
    best_rank = rank;
    best = file;
  }
  return best;
}

struct ListedLine {
  std::string_view place;  // HAProxy identifies a line as FILE:NUMBER.
  std::string file;
  std::string_view names;
};

/// Parses a reply to `show ssl crt-list -n`.
std::vector<ListedLine> listed_lines(std::string_view listed) {
  std::vector<ListedLine> out;
  while (!listed.empty()) {
    std::string_view names = take_until(listed, '\n');
    const std::string_view place = take_word(names);
    if (place.starts_with('/')) out.push_back({place, std::string(place.substr(0, place.rfind(':'))), names});
  }
  return out;
}

/// Holds the host names whose new crt-list line HAProxy does not have yet.
class AwaitedNames {
 public:
  void add(std::string_view names) {
    while (!names.empty()) wildcards_.insert(route::wildcard_of(*names_.emplace(take_word(names)).first));
  }
  /// Returns true if a line with these names serves one of the hosts in the meantime.
  [[nodiscard]] bool depend_on(std::string_view names) const {
    while (!names.empty()) {
      const std::string name(take_word(names));
      if (names_.contains(name) || names_.contains(route::wildcard_of(name)) || wildcards_.contains(name)) return true;
    }
    return false;
  }

 private:
  std::set<std::string> names_;
  std::set<std::string> wildcards_;
};

void add_upload(std::vector<std::string>& out, const std::string& file, const std::string& pem, bool is_stored) {
  if (!is_stored) out.push_back("new ssl cert " + file);
  out.push_back(std::string("set ssl cert ").append(file).append(" <<\n").append(pem));
  out.push_back("commit ssl cert " + file);
  // A commit that fails leaves its transaction open, which would spoil the uploads after it.
  out.push_back("abort ssl cert " + file);
}

}  // namespace

CertificateList::CertificateList(const ByFile& bundles, std::int64_t now_ms, std::string_view default_name) {
  const auto rank = [now_ms](const ByFile::value_type* file) {
    return std::pair(worth_of(file->second.certificate, now_ms), file->second.certificate.not_after_ms);
  };
  std::map<std::pair<std::string, bool>, const ByFile::value_type*> best;  // The key is (host name, is_rsa).
  std::map<std::string, Worth> best_worth;
  for (const auto& file : bundles) {
    const Certificate& certificate = file.second.certificate;
    for (const std::int64_t moment : {certificate.not_before_ms, certificate.not_after_ms}) {
      if (moment > now_ms) changes_at_ms_ = std::min(changes_at_ms_, moment);
    }
    for (const std::string& name : certificate.names) {
      if (names_address(name)) continue;
      const auto*& chosen = best[{name, certificate.is_rsa}];
      if (chosen == nullptr || rank(&file) > rank(chosen)) chosen = &file;
      best_worth[name] = std::max(best_worth[name], rank(&file).first);
    }
  }
  for (const auto& [key, file] : best) {
    const std::string& name = key.first;
    if (rank(file).first < std::max(best_worth[name], best_worth[route::wildcard_of(name)])) continue;
    const auto [entry, is_new] = entries_.try_emplace(file->first);
    if (is_new) entry->second.bundle = file->second;
    std::vector<std::string>& lines = entry->second.lines;
    if (is_new || lines.back().size() + name.size() >= kListLineSizeMax) lines.emplace_back();
    lines.back().append(" ").append(name);
    std::string& chosen = file_of_name_[name];
    if (chosen.empty() || rank(file) > rank(&*bundles.find(chosen))) chosen = file->first;
  }
  if (default_name.empty() || names_address(default_name)) {
    default_file_ = file_for_address(bundles, now_ms, default_name);
  } else {
    const Certificate* const chosen = find(default_name);
    for (const auto& [file, entry] : entries_) {
      if (&entry.bundle.certificate == chosen) default_file_ = file;
    }
  }
  if (default_file_.empty()) return;
  const Bundle& bundle = bundles.find(default_file_)->second;
  entries_[default_file_].bundle = bundle;
  for (const std::string& name : bundle.certificate.names) {
    if (names_address(name)) file_of_name_[name] = default_file_;
  }
}

const Certificate* CertificateList::default_certificate() const {
  return default_file_.empty() ? nullptr : &entries_.find(default_file_)->second.bundle.certificate;
}

std::string_view CertificateList::file_for(std::string_view host) const {
  const auto own = file_of_name_.find(host);
  const bool is_final = own != file_of_name_.end() || names_address(host);
  const auto found = is_final ? own : file_of_name_.find(route::wildcard_of(host));
  return found == file_of_name_.end() ? std::string_view() : found->second;
}

const Bundle* CertificateList::bundle_for(std::string_view host) const {
  const auto found = entries_.find(std::string(file_for(host)));
  return found == entries_.end() ? nullptr : &found->second.bundle;
}

const Certificate* CertificateList::find(std::string_view host) const {
  const Bundle* const bundle = bundle_for(host);
  return bundle == nullptr ? nullptr : &bundle->certificate;
}

std::int64_t CertificateList::renew_at_ms(std::string_view host) const {
  const Certificate* const certificate = find(host);
  return certificate == nullptr ? 0 : certificate->renew_at_ms();
}

std::map<std::string_view, std::string_view> CertificateList::contents() const {
  std::map<std::string_view, std::string_view> out;
  for (const auto& [file, entry] : entries_) out.emplace(file, entry.bundle.pem);
  return out;
}

std::string CertificateList::file_text() const {
  std::string out;
  for (const auto& [file, entry] : entries_) {
    for (const std::string& names : entry.lines) out.append(file).append(names).append("\n");
  }
  return out;
}

// The filter `!*` keeps HAProxy from also serving the certificate for its host names, which may have better ones.
std::string CertificateList::default_file_text() const { return default_file_ + " !*\n"; }

std::vector<std::string> CertificateList::files_in(std::string_view file_text) {
  std::vector<std::string> files;
  while (!file_text.empty()) {
    std::string_view line = take_until(file_text, '\n');
    if (const std::string_view file = take_word(line); file.starts_with('/')) files.emplace_back(file);
  }
  return files;
}

route::MapEntries CertificateList::hosts() const {
  route::MapEntries out;
  for (const auto& [name, file] : file_of_name_) out.emplace(name, "https");
  return out;
}

route::MapEntries CertificateList::hosts_in(std::string_view listed, std::string_view default_listed) const {
  std::set<std::string_view> present;
  for (ListedLine& line : listed_lines(listed)) {
    while (!line.names.empty()) present.insert(take_word(line.names));
  }
  // The default certificate that HAProxy still has is presumably the previous one for the same addresses.
  const bool has_default = !listed_lines(default_listed).empty();
  route::MapEntries out = hosts();
  std::erase_if(out, [&](const auto& host) {
    return !present.contains(host.first) && !(has_default && names_address(host.first));
  });
  return out;
}

bool CertificateList::has_default_as(std::string_view default_listed) const {
  const std::vector<ListedLine> lines = listed_lines(default_listed);
  return lines.empty() ? default_file_.empty() : lines.front().file == default_file_;
}

Result<std::vector<std::string>> CertificateList::commands(const std::string& list_file, std::string_view loaded,
                                                           std::string_view listed) const {
  if (!listed.starts_with('#')) return Error{0, "HAProxy does not use " + list_file};
  std::set<std::string> served;  // These are the correct lines that HAProxy's crt-list already has.
  std::vector<ListedLine> stale;
  std::map<std::string, std::size_t> line_counts;
  for (const ListedLine& line : listed_lines(listed)) {
    ++line_counts[line.file];
    const auto entry = entries_.find(line.file);
    const bool is_wanted =
        entry != entries_.end() && std::count(entry->second.lines.begin(), entry->second.lines.end(), line.names) > 0;
    if (!is_wanted || !served.insert(line.file + std::string(line.names)).second) stale.push_back(line);
  }
  std::vector<std::string> out;
  // Abort any transaction that an interrupted update has left open, or HAProxy would apply our next upload to it.
  if (std::size_t open = loaded.find("\n*/"); open != std::string_view::npos) {
    std::string_view line = loaded.substr(open + 2);
    out.push_back("abort ssl cert " + std::string(take_word(line)));
  }
  const std::vector<std::string> stored_files = files_in(loaded);
  const std::set<std::string> stored(stored_files.begin(), stored_files.end());
  AwaitedNames awaited;
  std::string too_large;
  for (const auto& [file, entry] : entries_) {
    const bool fits = entry.bundle.pem.size() <= kUploadSizeMax;
    // A stored certificate without a line may be empty, unless it is so large that HAProxy has read it from its file.
    bool is_loaded = line_counts.contains(file) || (!fits && stored.contains(file));
    for (const std::string& names : entry.lines) {
      if (served.contains(file + names)) continue;
      awaited.add(names);
      if (!is_loaded && !fits) {
        too_large = file;
        continue;
      }
      if (!std::exchange(is_loaded, true)) add_upload(out, file, entry.bundle.pem, stored.contains(file));
      out.push_back(std::string("add ssl crt-list ").append(list_file).append(" <<\n").append(file + names + "\n"));
    }
  }
  for (const ListedLine& line : stale) {
    if (awaited.depend_on(line.names)) continue;
    out.push_back(std::string("del ssl crt-list ").append(list_file).append(" ").append(line.place));
    if (--line_counts[line.file] == 0 && !has_file(line.file)) out.push_back("del ssl cert " + line.file);
  }
  if (out.empty() && !too_large.empty()) return Error{0, too_large + " is too large for HAProxy's runtime socket"};
  return out;
}

}  // namespace shoal::certificates
