#include "tls/x509_fields.h"

#include <strings.h>

#include <algorithm>
#include <optional>

#include "base/ascii.h"
#include "base/base64.h"
#include "base/endpoint.h"
#include "base/hash.h"
#include "base/safe_text.h"
#include "base/words.h"
#include "tls/name_constraints.h"

namespace shoal::tls {
namespace {

constexpr std::string_view kCommonNameOid = "\x55\x04\x03", kOrganizationOid = "\x55\x04\x0a";
constexpr std::string_view kPkcs1Arc = "\x2a\x86\x48\x86\xf7\x0d\x01\x01";
constexpr std::uint8_t kBooleanTag = 1;

/// Reads the next element, and returns it with its tag and length.
Bytes next_encoded(ByteReader& in) {
  const Bytes rest = in.rest();
  next_element(in);
  return in.ok() ? rest.first(rest.size() - in.left()) : Bytes();
}

/// Returns the elements that follow each other in `list`.
std::vector<Element> elements_in(Bytes list) {
  std::vector<Element> elements;
  for (ByteReader in(list); in.left() > 0;) elements.push_back(next_element(in));
  return elements;
}

Bytes bits_of(Bytes bit_string) { return bit_string.empty() ? bit_string : bit_string.subspan(1); }

std::string_view attribute_of(Bytes name, std::string_view oid) {
  std::string_view value;
  for (const Element& set : elements_in(name)) {
    ByteReader attribute(inside(set.content));
    if (as_text(next_element(attribute).content) == oid) value = as_text(next_element(attribute).content);
  }
  return value;
}

std::uint64_t id_of_name(Bytes name) {
  std::string text;
  for (const Element& set : elements_in(name)) {
    for (const Element& part : elements_in(inside(set.content))) text.append(as_text(part.content)) += '\0';
  }
  return hash64(as_bytes(lowered(text)));
}

void read_basic_constraints(Bytes value, X509Fields& out) {
  for (const Element& field : elements_in(inside(value))) {
    if (field.content.size() != 1) continue;
    if (field.tag == kBooleanTag) {
      out.is_authority = field.content[0] != 0;
    } else {
      out.intermediates_max = field.content[0];
    }
  }
}

void read_alternative_names(Bytes value, X509Fields& out) {
  for (const Element& name : elements_in(inside(value))) {
    const auto kind = static_cast<std::uint8_t>(name.tag & 0x1f);
    if (kind == kDnsName || kind == kIpAddress) out.names.push_back({kind, name.content});
  }
}

/// Returns false if clients do not know the extension.
bool read_extension(std::string_view oid, Bytes value, X509Fields& out) {
  using namespace std::string_view_literals;
  // These are the encoded identifiers of serverAuth, anyExtendedKeyUsage and caIssuers.
  constexpr auto kServerAuth = "\x06\x08\x2b\x06\x01\x05\x05\x07\x03\x01"sv, kAnyUsage = "\x06\x04\x55\x1d\x25\x00"sv,
                 kCaIssuers = "\x06\x08\x2b\x06\x01\x05\x05\x07\x30\x02"sv;
  const auto has = [value](std::string_view part) { return as_text(value).find(part) != std::string_view::npos; };
  out.links_to_issuer = out.links_to_issuer || has(kCaIssuers);
  // RFC 5280 defines the extensions whose identifiers begin with 2.5.29. The other one is Netscape's certificate type.
  if (oid.size() != 3 || !oid.starts_with("\x55\x1d")) return oid == "\x60\x86\x48\x01\x86\xf8\x42\x01\x01";
  switch (oid[2]) {
    case 15: out.key_usage = ByteReader(bits_of(inside(value))).u8(); break;
    case 17: read_alternative_names(value, out); break;
    case 19: read_basic_constraints(value, out); break;
    case 37: out.is_for_servers = has(kServerAuth) || has(kAnyUsage); break;
    default: break;
  }
  return true;
}

std::optional<X509Fields> parse_x509(Bytes der) {
  constexpr std::uint8_t kVersionTag = 0xa0;
  X509Fields out;
  out.raw = der;
  ByteReader outer(inside(der));
  out.signed_part = next_encoded(outer);
  out.signature_algorithm = next_element(outer).content;
  out.signature = bits_of(next_element(outer).content);
  ByteReader in(inside(out.signed_part));
  // Skip the version, the serial number and the copy of the signature algorithm.
  for (int count = in.peek() == kVersionTag ? 3 : 2; count > 0; --count) next_element(in);
  out.issuer = next_element(in).content;
  ByteReader dates(next_element(in).content);
  out.subject = next_element(in).content;
  out.public_key = next_encoded(in);
  const std::optional<std::int64_t> from = unix_ms_of(next_element(dates));
  const std::optional<std::int64_t> until = unix_ms_of(next_element(dates));
  if (!outer.ok() || !in.ok() || !from || !until) return std::nullopt;
  out.not_before_ms = *from;
  out.not_after_ms = *until;
  out.issuer_id = id_of_name(out.issuer);
  out.subject_id = id_of_name(out.subject);
  for (const Element& extension : elements_in(Outline(der).extensions)) {
    const std::vector<Element> fields = elements_in(extension.content);
    if (fields.size() < 2) return std::nullopt;
    out.has_extensions = true;
    const bool is_critical = fields[1].tag == kBooleanTag && ByteReader(fields[1].content).u8() != 0;
    const bool is_known = read_extension(as_text(fields[0].content), fields.back().content, out);
    out.has_unknown_critical_extension = out.has_unknown_critical_extension || (is_critical && !is_known);
  }
  return out;
}

/// A wildcard stands for one label. Clients ignore a wildcard that only one more label follows, as in *.localhost.
bool dns_name_covers(std::string_view name, std::string_view host) {
  if (name.starts_with("*.") && name.find('.', 2) != std::string_view::npos) {
    name.remove_prefix(1);
    host.remove_prefix(std::min(host.find('.'), host.size()));
  }
  return !name.empty() && name.size() == host.size() && ::strncasecmp(name.data(), host.data(), name.size()) == 0;
}

}  // namespace

bool X509Fields::has_short_key() const {
  ByteReader in(inside(public_key));
  if (!as_text(inside(next_element(in).content)).starts_with(kPkcs1Arc)) return false;
  return inside(inside(bits_of(next_element(in).content))).size() < 2048 / 8;
}

bool X509Fields::has_unusual_curve() const {
  using namespace std::string_view_literals;
  ByteReader algorithm(inside(inside(public_key)));
  if (as_text(next_element(algorithm).content) != "\x2a\x86\x48\xce\x3d\x02\x01") return false;
  const std::string_view curve = as_text(next_element(algorithm).content);
  return curve != "\x2a\x86\x48\xce\x3d\x03\x01\x07" && curve != "\x2b\x81\x04\x00\x22"sv &&
         curve != "\x2b\x81\x04\x00\x23"sv;
}

bool X509Fields::has_weak_signature() const {
  const std::string_view oid = as_text(inside(signature_algorithm));
  // The numbers 2 to 5 of PKCS #1 are RSA with MD2, MD4, MD5 and SHA-1. The other identifier is ECDSA with SHA-1.
  return (oid.starts_with(kPkcs1Arc) && oid.back() <= 5) || oid == "\x2a\x86\x48\xce\x3d\x04\x01";
}

bool X509Fields::is_for(std::string_view host) const {
  if (names.empty()) return dns_name_covers(attribute_of(subject, kCommonNameOid), host);
  const std::optional<IpAddress> wanted = IpAddress::parse(host);
  return std::any_of(names.begin(), names.end(), [&](const Element& name) {
    if (name.tag == kDnsName) return !wanted && dns_name_covers(as_text(name.content), host);
    const std::optional<IpAddress> address = IpAddress::from_raw(name.content);
    return wanted && address && same_host(*address, *wanted);
  });
}

std::vector<X509Fields> parse_x509_list(Bytes list) {
  std::vector<X509Fields> certificates;
  for (ByteReader in(list); in.left() > 0;) {
    if (std::optional<X509Fields> one = parse_x509(next_encoded(in))) certificates.push_back(std::move(*one));
  }
  return certificates;
}

std::string der_list_from_pem(std::string_view pem) {
  constexpr std::string_view kBegin = "-----BEGIN CERTIFICATE-----";
  std::string list, base64;
  std::vector<std::uint8_t> der;
  for (std::size_t at = 0; (at = pem.find(kBegin)) != std::string_view::npos;) {
    pem.remove_prefix(at + kBegin.size());
    base64.clear();
    for (std::string_view body = pem.substr(0, pem.find('-')); !body.empty();) base64 += take_word(body);
    der.resize(base64.size());
    der.resize(base64_decode(base64, der).value_or(0));
    ByteReader in(der);
    list += as_text(next_encoded(in));
  }
  return list;
}

std::string display_name(Bytes name) {
  constexpr std::size_t kPartBytesMax = 64;  // RFC 5280 sets this limit for both attributes.
  const std::string_view common = attribute_of(name, kCommonNameOid).substr(0, kPartBytesMax);
  std::string text(attribute_of(name, kOrganizationOid).substr(0, kPartBytesMax));
  // Many common names repeat the organization's first word, as "DigiCert Global G2" does for "DigiCert Inc".
  if (common.starts_with(text.substr(0, text.find_first_of(" ,"))) && !common.starts_with('(')) text.clear();
  if (!text.empty() && !common.empty()) text += ' ';
  text += common;
  return text.empty() ? "(no name)" : plain_text(text);
}

}  // namespace shoal::tls
