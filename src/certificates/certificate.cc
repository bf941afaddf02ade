#include "certificates/certificate.h"

#include <algorithm>

#include "base/time.h"
#include "certificates/certificate_chain.h"

namespace shoal::certificates {

std::int64_t Certificate::renew_at_ms() const {
  constexpr std::int64_t kShortLifeMs = to_ms(10 * 24h);
  const std::int64_t life_ms = not_after_ms - not_before_ms;
  return not_after_ms - life_ms / (life_ms <= kShortLifeMs ? 2 : 3);
}

std::int64_t Certificate::warn_at_ms() const {
  constexpr std::int64_t kFortnightMs = to_ms(14 * 24h);
  return not_after_ms - std::min((not_after_ms - not_before_ms) / 6, kFortnightMs);
}

Result<Bundle> read_bundle(const std::vector<std::string>& files) {
  std::vector<PemBlock> blocks;
  for (const std::string& file : files) {
    Result<std::vector<PemBlock>> read = read_blocks(file);
    if (!read.ok()) return read.error();
    if (read->empty()) return Error{0, "is empty, or not PEM; convert it with `openssl x509`"};
    blocks.insert(blocks.end(), read->begin(), read->end());
  }
  const auto key = std::find_if(blocks.begin(), blocks.end(), [](const auto& block) { return block.is_private_key(); });
  const bool has_key = key != blocks.end();
  const std::string public_key = has_key ? public_key_of(*key) : "";
  const Chain chain(blocks, public_key);
  if (chain.links.empty()) return Error{has_key ? 0 : kNoServerCertificate, "has no certificate; add it"};
  const ChainLink& leaf = chain.links.front();
  if (!has_key) {
    return Error{leaf.is_authority ? kNoServerCertificate : 0,
                 "has no private key; add it, or put it beside the file as NAME.key"};
  }
  if (!leaf.has_dates) return Error{kCutOffCode, kCutOff};
  if (leaf.is_only_authority()) {
    return Error{public_key.empty() || public_key == leaf.public_key ? kNoServerCertificate : 0,
                 "has only certificates of authorities; add the server's own"};
  }
  if (leaf.certificate.names.empty()) {
    return Error{0, "has a certificate that names no host; get one with the host as an alternative name"};
  }
  Bundle out{leaf.certificate, {}};
  out.certificate.is_self_signed = leaf.is_self_signed();
  write_block(*key, out.pem);
  for (const ChainLink& link : chain.links) out.pem += link.pem;
  return out;
}

}  // namespace shoal::certificates
