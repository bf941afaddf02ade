#include "certificates/handshake/chain_verdict.h"

#include <algorithm>
#include <string>
#include <utility>

#include "base/endpoint.h"
#include "base/safe_text.h"
#include "base/utc.h"
#include "tls/name_constraints.h"

namespace shoal::certificates {
namespace {

struct FaultAndFix {
  std::string fault;
  const char* fix = "";
};

std::string moment_text(std::int64_t unix_ms) {
  return std::string(utc_text(unix_ms / 1000, '-', ' ').view().substr(0, 16)) + " UTC";
}

FaultAndFix wrong_name_words(const tls::X509Fields& leaf) {
  constexpr std::size_t kNamesShown = 3, kNameBytesShown = 100;
  std::string names;
  for (std::size_t i = 0; i < std::min(leaf.names.size(), kNamesShown); ++i) {
    const Bytes name = leaf.names[i].content;
    const auto address = leaf.names[i].tag == tls::kIpAddress ? IpAddress::from_raw(name) : std::nullopt;
    names += i == 0 ? "" : ", ";
    names += address ? std::string(to_text(*address).view()) : plain_text(as_text(name).substr(0, kNameBytesShown));
  }
  if (leaf.names.size() > kNamesShown) names += " and " + std::to_string(leaf.names.size() - kNamesShown) + " more";
  if (names.empty()) names = tls::display_name(leaf.subject);
  return {"the certificate is not valid for this host, but for " + names,
          names.find('*') == std::string::npos
              ? "get a certificate that names this host"
              : "get a certificate that names this host, since a wildcard covers one label, and needs two after it"};
}

FaultAndFix flaw_words(const tls::ChainAudit& audit, const tls::X509Fields& leaf) {
  using Flaw = tls::ChainAudit::Flaw;
  const tls::X509Fields& culprit = *audit.culprit;
  const bool is_leaf = &culprit == &leaf;
  const bool is_root = &culprit == audit.top && (audit.is_trusted || culprit.is_self_issued());
  const std::string who = is_leaf ? "the certificate"
                                  : (is_root ? "the root certificate " : "the intermediate certificate ") +
                                        tls::display_name(culprit.subject);
  const char* const new_chain = "get a new certificate with the authority's current chain";
  switch (audit.flaw) {
    case Flaw::kNone:
    case Flaw::kWrongName: break;
    case Flaw::kExpired:
      return {who + " expired on " + moment_text(culprit.not_after_ms), is_leaf ? "renew the certificate" : new_chain};
    case Flaw::kNotYetValid:
      return {who + " is not valid before " + moment_text(culprit.not_before_ms),
              "check this machine's clock, or use a certificate that is valid now"};
    case Flaw::kWeakKey:
      return {who + " has a key that is too short, or on a curve that clients lack",
              "have it issued with an RSA key of at least 2048 bits, or a key on P-256 or P-384"};
    case Flaw::kWeakSignature: return {who + " is signed with SHA-1 or MD5", "have it signed with SHA-256"};
    case Flaw::kWrongUsage:
      return {who + " is not meant for TLS servers",
              is_leaf ? "have it issued with the key usage digitalSignature and the extended key usage serverAuth"
                      : "get a certificate from an authority that issues them for servers"};
    case Flaw::kUnknownExtension:
      return {who + " has a critical extension that clients do not know", "have it issued without that extension"};
    case Flaw::kMayNotIssue: return {who + " is not allowed to issue the certificates below it", new_chain};
    case Flaw::kOutsideConstraints:
      return {who + " has name constraints that forbid one of the certificate's names",
              "get a certificate from an authority that may issue one for all its names"};
  }
  return wrong_name_words(leaf);
}

FaultAndFix distrust_words(const tls::ChainAudit& audit, const tls::X509Fields& leaf) {
  const std::string issuer = tls::display_name(audit.top->issuer);
  if (tls::display_name(leaf.issuer).find("(STAGING)") != std::string::npos) {
    return {"the certificate is from Let's Encrypt's staging authority, which clients do not trust",
            "set acme.server to the production authority, or leave it unset"};
  }
  if (audit.top != &leaf) {
    return {"the certificate's chain leads to " + issuer + ", which is not a trusted root",
            "name that root's file in proxy.roots_file if your clients trust it, or else complete the chain"};
  }
  if (leaf.is_self_issued()) {
    return {"the certificate is self-signed",
            "get one from an authority, or name its file in proxy.roots_file if your clients trust it"};
  }
  // Public authorities sign with intermediates, and link to them. A private root often signs directly, without a link.
  if (leaf.links_to_issuer) {
    return {"the certificate is served without its intermediate certificate " + issuer,
            "append the intermediate to the certificate's file, as in fullchain.pem"};
  }
  return {"the certificate's issuer " + issuer + " is neither a trusted root nor served as an intermediate",
          "append the intermediate to the certificate's file, or name the private root's file in proxy.roots_file"};
}

}  // namespace

HandshakeVerdict chain_verdict(const tls::ChainAudit& audit, const tls::X509Fields& leaf, bool judges_trust) {
  using Kind = HandshakeVerdict::Kind;
  Kind kind = Kind::kAccepted;
  FaultAndFix words;
  if (audit.flaw != tls::ChainAudit::Flaw::kNone) {
    kind = Kind::kRefused;
    words = flaw_words(audit, leaf);
  } else if (!audit.is_trusted && judges_trust) {
    kind = Kind::kUntrusted;
    words = distrust_words(audit, leaf);
  } else if (!audit.is_proven) {
    kind = Kind::kUnknown;
    words = {"this build of shoal cannot check a kind of signature in the certificate's chain",
             "check the host with curl"};
  }
  return {kind, std::move(words.fault), words.fix, tls::display_name(leaf.issuer), leaf.not_after_ms};
}

}  // namespace shoal::certificates
