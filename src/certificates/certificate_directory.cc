#include "certificates/certificate_directory.h"

#include <algorithm>
#include <set>
#include <utility>

namespace shoal::certificates {
namespace {

// Public authorities need at most three intermediates. The limit also ends a walk around mutual cross-signatures.
constexpr int kAddedIssuersMax = 8;

std::string issuer_index_key(const std::string& subject, const std::string& key_id) {
  return std::to_string(subject.size()) + ":" + subject + key_id;
}

const ChainLink* find_issuer(const ChainLink& link, const std::map<std::string, const ChainLink*>& issuers) {
  auto found =
      issuers.find(link.issuer_key_id.empty() ? "*" + link.issuer : issuer_index_key(link.issuer, link.issuer_key_id));
  if (found == issuers.end()) found = issuers.find(issuer_index_key(link.issuer, ""));
  return found == issuers.end() ? nullptr : found->second;
}

/// Returns true for an authority with a name such as "minica", which passes for a host. HAProxy must not get its key.
bool is_named_like_authority(const ChainLink& link) {
  return link.is_authority &&
         std::none_of(link.certificate.names.begin(), link.certificate.names.end(), [](const std::string& name) {
           return name == "localhost" || name.find_first_of(".:") != std::string::npos;
         });
}

}  // namespace

void CertificateDirectory::add(const std::string& name, std::string_view bytes) {
  // Authorities offer their intermediates for download in DER, which begins with a sequence of over 255 bytes.
  const bool is_der = bytes.starts_with("\x30\x82");
  const Result<std::vector<PemBlock>> read = is_der ? std::vector{certificate_block(bytes)} : read_blocks(bytes);
  has_damaged_file_ = has_damaged_file_ || bytes.empty() || (!read.ok() && read.error().code == kCutOffCode);
  if (!read.ok()) return;
  const std::vector<PemBlock>& blocks = read.value();
  const auto key = std::find_if(blocks.begin(), blocks.end(), [](const auto& block) { return block.is_private_key(); });
  const std::string public_key = key == blocks.end() ? "" : public_key_of(*key);
  const File& file =
      files_.emplace(name, File{Chain(blocks, public_key), public_key, key != blocks.end(), is_der}).first->second;
  if (file.chain.links.empty() && !public_key.empty() && !keys_.contains(public_key))
    write_block(*key, keys_[public_key]);
  std::set<std::string> named_issuers;
  for (const ChainLink& link : file.chain.links) {
    if (link.is_authority && !link.is_self_signed()) named_issuers.insert(link.issuer);
  }
  for (const ChainLink& link : file.chain.links) {
    if (!link.is_authority || !link.has_dates) continue;
    offer(link, link.is_self_signed() ? roots_ : intermediates_);
    if (!link.is_self_signed() && !named_issuers.contains(link.subject)) offer(link, lowest_);
  }
}

void CertificateDirectory::offer(const ChainLink& link, Issuers& issuers) const {
  const auto rank = [this](const ChainLink& one) {
    return std::pair(one.certificate.is_valid_at(now_ms_), one.certificate.not_after_ms);
  };
  for (const std::string& key : {"*" + link.subject, issuer_index_key(link.subject, link.key_id)}) {
    const ChainLink*& best = issuers[key];
    if (best == nullptr || rank(link) > rank(*best)) best = &link;
  }
}

std::string CertificateDirectory::missing_issuers(const Chain& chain) const {
  const ChainLink* top = &chain.links[chain.path_size - 1];
  // Only a client knows whether a file that has an intermediate is complete. Such a file must not gain a cross-signed
  // root from the end of another chain, so it continues only with a certificate that begins a chain of authorities.
  const bool has_own_issuer = chain.path_size > 1;
  if (has_own_issuer && find_issuer(*top, roots_) != nullptr) return {};
  std::set<std::string> seen;
  for (const ChainLink& link : chain.links) seen.insert(link.public_key);
  std::string pem;
  for (int added = 0; added < kAddedIssuersMax && !top->is_self_signed(); ++added) {
    top = find_issuer(*top, has_own_issuer && added == 0 ? lowest_ : intermediates_);
    if (top == nullptr || !seen.insert(top->public_key).second) break;
    // An expired direct issuer is better than none, because the client's error then names the cause. Further up, an
    // expired certificate is usually a cross-signature, which makes some clients refuse a chain that they would accept.
    if (!top->certificate.is_valid_at(now_ms_) && (has_own_issuer || added > 0)) break;
    pem += top->pem;
  }
  return pem;
}

std::map<std::string, CertificateDirectory::Completion> CertificateDirectory::complete(
    const std::map<std::string, std::string>& key_files) const {
  std::map<std::string, Completion> out;
  std::set<std::string> served;  // These are the server certificates that have a key.
  for (const auto& [name, key_file] : key_files) {
    const auto file = files_.find(name);
    if (file == files_.end() || file->second.chain.links.empty()) continue;
    if (file->second.has_key || !key_file.empty()) served.insert(file->second.chain.links.front().pem);
  }
  std::set<std::string> certified_keys;
  for (const auto& [name, file] : files_) {
    if (!file.chain.links.empty()) certified_keys.insert(file.chain.links.front().public_key);
  }
  for (const auto& [name, key_file] : key_files) {
    Completion& completion = out[name];
    const auto found = files_.find(name);
    if (found == files_.end()) continue;
    const File& file = found->second;
    if (file.chain.links.empty()) {
      completion.is_part = !file.public_key.empty() && certified_keys.contains(file.public_key);
      continue;
    }
    const ChainLink& leaf = file.chain.links.front();
    completion.is_of_authority = leaf.is_only_authority();
    completion.is_part = file.is_der && leaf.is_authority;
    if (completion.is_of_authority || file.is_der) continue;
    if (!file.has_key && key_file.empty()) {
      completion.is_part = served.contains(leaf.pem);
      const auto key = is_named_like_authority(leaf) ? keys_.end() : keys_.find(leaf.public_key);
      if (completion.is_part || key == keys_.end()) continue;
      served.insert(leaf.pem);
      completion.pem = key->second;
    }
    completion.pem += missing_issuers(file.chain);
  }
  return out;
}

}  // namespace shoal::certificates
