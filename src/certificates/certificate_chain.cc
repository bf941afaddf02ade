#include "certificates/certificate_chain.h"

#include <optional>
#include <utility>

#include "base/endpoint.h"
#include "route/route.h"
#include "tls/der.h"

namespace shoal::certificates {
namespace {

constexpr std::string_view kAlternativeNamesOid = "\x55\x1d\x11";

/// Searches a list of DER sequences for the one that starts with `oid`, and returns the content of its last field.
/// `is_in_sets` means that each sequence is wrapped in a SET.
Bytes find_by_oid(Bytes list, std::string_view oid, bool is_in_sets) {
  for (ByteReader in(list); in.ok() && in.left() > 0;) {
    const Bytes item = tls::next_element(in).content;
    ByteReader fields(is_in_sets ? tls::inside(item) : item);
    if (as_text(tls::next_element(fields).content) != oid) continue;
    Bytes last;
    while (fields.ok() && fields.left() > 0) last = tls::next_element(fields).content;
    return last;
  }
  return {};
}

std::vector<std::string> read_names(const tls::Outline& outline) {
  constexpr std::uint8_t kDnsName = 0x82, kIpAddress = 0x87;
  std::vector<std::string> names;
  const auto add = [&names](Bytes text) {
    if (!route::parse_host(as_text(text), names.emplace_back()).empty()) names.pop_back();
  };
  const Bytes alternatives = find_by_oid(outline.extensions, kAlternativeNamesOid, false);
  for (ByteReader in(tls::inside(alternatives)); in.ok() && in.left() > 0;) {
    const tls::Element name = tls::next_element(in);
    if (name.tag == kDnsName) add(name.content);
    const std::optional<IpAddress> address = name.tag == kIpAddress ? IpAddress::from_raw(name.content) : std::nullopt;
    if (address) names.emplace_back(to_text(*address).view());
  }
  if (alternatives.empty()) add(find_by_oid(outline.subject, "\x55\x04\x03", true));
  return names;
}

/// Returns the content of the first element in `elements` that has this tag.
Bytes find_by_tag(Bytes elements, std::uint8_t tag) {
  for (ByteReader in(elements); in.ok() && in.left() > 0;) {
    if (const tls::Element element = tls::next_element(in); element.tag == tag) return element.content;
  }
  return {};
}

/// Returns the content of an element, given by its position from 0.
Bytes element_at(Bytes elements, int position) {
  ByteReader in(elements);
  for (; position > 0; --position) tls::next_element(in);
  return tls::next_element(in).content;
}

}  // namespace

ChainLink::ChainLink(const PemBlock& block) {
  constexpr std::uint8_t kVersion = 0xa0, kKeyIdentifier = 0x80, kSignatureOrEncipherment = 0xa0;
  write_block(block, pem);
  const tls::Outline outline(block.der);
  const auto extension = [&outline](std::string_view oid) {
    return tls::inside(find_by_oid(outline.extensions, oid, false));
  };
  ByteReader dates(outline.validity);
  const std::optional<std::int64_t> not_before = tls::unix_ms_of(tls::next_element(dates));
  const std::optional<std::int64_t> not_after = tls::unix_ms_of(tls::next_element(dates));
  has_dates = not_before && not_after;
  const bool is_rsa = as_text(outline.key_oid).starts_with("\x2a\x86\x48\x86\xf7\x0d\x01\x01");
  certificate = {read_names(outline), not_before.value_or(0), not_after.value_or(0), is_rsa};

  // After the optional version come the serial number, the algorithm, the issuer, the dates, the subject and the key.
  const Bytes fields = tls::inside(tls::inside(block.der));
  const int serial_at = !fields.empty() && fields[0] == kVersion ? 1 : 0;
  issuer = as_text(element_at(fields, serial_at + 2));
  subject = as_text(outline.subject);
  const Bytes key_bits = element_at(element_at(fields, serial_at + 5), 1);
  public_key = as_text(is_rsa && !key_bits.empty() ? tls::inside(tls::inside(key_bits.subspan(1))) : key_bits);
  key_id = as_text(extension("\x55\x1d\x0e"));
  issuer_key_id = as_text(find_by_tag(extension("\x55\x1d\x23"), kKeyIdentifier));
  is_authority = as_text(extension("\x55\x1d\x13")).starts_with("\x01\x01\xff");
  const Bytes usage = extension("\x55\x1d\x0f");
  only_issues =
      usage.size() > 1 && (usage[1] & kSignatureOrEncipherment) == 0 && extension(kAlternativeNamesOid).empty();
}

bool ChainLink::is_issued_by(const ChainLink& other) const {
  return issuer == other.subject && (issuer_key_id.empty() || other.key_id.empty() || issuer_key_id == other.key_id);
}

std::string public_key_of(const PemBlock& private_key) {
  constexpr std::uint8_t kInteger = 0x02, kPublicKey = 0xa1;
  Bytes fields = tls::inside(private_key.der);
  // PKCS #8 wraps the traditional form (RFC 8017, appendix A.1.2, or RFC 5915) in its third field.
  if (private_key.label == "PRIVATE KEY") fields = tls::inside(element_at(fields, 2));
  ByteReader in(fields);
  tls::next_element(in);  // Skip the version.
  const tls::Element second = tls::next_element(in);
  return std::string(as_text(second.tag == kInteger ? second.content : tls::inside(find_by_tag(fields, kPublicKey))));
}

Chain::Chain(const std::vector<PemBlock>& blocks, const std::string& public_key) {
  for (const PemBlock& block : blocks) {
    if (block.is_certificate()) links.emplace_back(block);
  }
  if (links.empty()) return;
  const auto extend_path = [this](std::size_t at) {
    for (; at > path_size; --at) std::swap(links[at], links[at - 1]);
    ++path_size;
  };
  const auto fitness = [&public_key](const ChainLink& link) {
    return (!public_key.empty() && link.public_key == public_key ? 2 : 0) + (link.is_authority ? 0 : 1);
  };
  std::size_t leaf = 0;
  for (std::size_t at = 1; at < links.size(); ++at) {
    if (fitness(links[at]) > fitness(links[leaf])) leaf = at;
  }
  extend_path(leaf);
  for (std::size_t at = path_size; at < links.size() && !links[path_size - 1].is_self_signed(); ++at) {
    if (!links[path_size - 1].is_issued_by(links[at])) continue;
    extend_path(at);
    at = path_size - 1;
  }
}

}  // namespace shoal::certificates
