#include "proxy/certificate_list.h"

#include <algorithm>
#include <set>
#include <utility>

#include "base/words.h"
#include "route/route.h"

namespace shoal::proxy {

CertificateList::CertificateList(const ByFile& bundles, std::int64_t now_ms) {
  const auto rank = [now_ms](const ByFile::value_type* file) {
    return std::pair(file->second.certificate.is_valid_at(now_ms), file->second.certificate.not_after_ms);
  };
  std::map<std::pair<std::string, bool>, const ByFile::value_type*> best;  // The key is (host name, is_rsa).
  std::set<std::string> covered;
  for (const auto& file : bundles) {
    const Certificate& certificate = file.second.certificate;
    for (const std::int64_t moment : {certificate.not_before_ms, certificate.not_after_ms}) {
      if (moment > now_ms) changes_at_ms_ = std::min(changes_at_ms_, moment);
    }
    for (const std::string& name : certificate.names) {
      const auto*& chosen = best[{name, certificate.is_rsa}];
      if (chosen == nullptr || rank(&file) > rank(chosen)) chosen = &file;
      if (certificate.is_valid_at(now_ms)) covered.insert(name);
    }
  }
  for (const auto& [key, file] : best) {
    const std::string& name = key.first;
    if (!rank(file).first && (covered.contains(name) || covered.contains(route::wildcard_of(name)))) continue;
    Entry& entry = entries_.try_emplace(file->first, Entry{{}, file->second}).first->second;
    entry.names.append(" ").append(name);
    std::string& chosen = file_of_name_[name];
    if (chosen.empty() || rank(file) > rank(&*bundles.find(chosen))) chosen = file->first;
  }
}

const Certificate* CertificateList::find(std::string_view host) const {
  const auto own = file_of_name_.find(host);
  const auto found = own != file_of_name_.end() ? own : file_of_name_.find(route::wildcard_of(host));
  return found == file_of_name_.end() ? nullptr : &entries_.find(found->second)->second.bundle.certificate;
}

std::int64_t CertificateList::renew_at_ms(std::string_view host) const {
  const Certificate* const certificate = find(host);
  return certificate == nullptr ? 0 : certificate->renew_at_ms();
}

std::string CertificateList::file_text() const {
  std::string out;
  for (const auto& [file, entry] : entries_) out.append(file).append(entry.names).append("\n");
  return out;
}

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

Result<std::vector<std::string>> CertificateList::commands(const std::string& list_file, std::string_view loaded,
                                                           std::string_view listed) const {
  if (!listed.starts_with('#')) return Error{0, "HAProxy does not use " + list_file};
  std::set<std::string> served;    // These files already have the correct line in HAProxy's crt-list.
  std::vector<std::string> stale;  // These crt-list lines, given as FILE:NUMBER, must be deleted.
  std::set<std::string> stale_files;
  while (!listed.empty()) {
    std::string_view names = take_until(listed, '\n');
    const std::string_view place = take_word(names);
    if (!place.starts_with('/')) continue;
    const std::string file(place.substr(0, place.rfind(':')));
    const auto wanted = entries_.find(file);
    if (wanted != entries_.end() && wanted->second.names == names && served.insert(file).second) continue;
    stale.emplace_back(place);
    if (wanted == entries_.end()) stale_files.insert(file);
  }
  std::vector<std::string> out;
  // Abort any transaction that an interrupted update has left open, or HAProxy would apply our next upload to it.
  if (std::size_t open = loaded.find("\n*/"); open != std::string_view::npos) {
    std::string_view line = loaded.substr(open + 2);
    out.push_back("abort ssl cert " + std::string(take_word(line)));
  }
  const std::vector<std::string> stored_files = files_in(loaded);
  const std::set<std::string> stored(stored_files.begin(), stored_files.end());
  for (const auto& [file, entry] : entries_) {
    if (served.contains(file)) continue;
    if (!stored.contains(file)) out.push_back("new ssl cert " + file);
    out.push_back(std::string("set ssl cert ").append(file).append(" <<\n").append(entry.bundle.pem));
    out.push_back("commit ssl cert " + file);
    out.push_back(std::string("add ssl crt-list ").append(list_file).append(" <<\n").append(file + entry.names + "\n"));
  }
  const std::string deletion = "del ssl crt-list " + list_file + " ";
  for (const std::string& place : stale) out.push_back(deletion + place);
  for (const std::string& file : stale_files) out.push_back("del ssl cert " + file);
  return out;
}

}  // namespace shoal::proxy
