#include "tls/profile.h"

#include <cstdint>
#include <initializer_list>

#include "base/endpoint.h"
#include "base/utc.h"
#include "tls/der.h"
#include "tls/name_constraints.h"

namespace shoal::tls {
namespace {

enum class Tag : std::uint8_t {
  kInteger = 0x02,
  kBits = 0x03,
  kOctets = 0x04,
  kOid = 0x06,
  kUtf8 = 0x0c,
  kUtcTime = 0x17,
  kGeneralizedTime = 0x18,
  kSequence = 0x30,
  kSet = 0x31,
  // The meaning of the remaining tags depends on the structure that contains them.
  kKeyIdentifier = 0x80,
  kDns = 0x82,
  kAddress = 0x87,
  kVersion = 0xa0,
  kPermitted = 0xa0,
  kExcluded = 0xa1,
  kExtensions = 0xa3,
};

constexpr std::string_view kEcdsaWithSha256Oid = "\x2a\x86\x48\xce\x3d\x04\x03\x02";
constexpr std::string_view kServerAuthOid = "\x2b\x06\x01\x05\x05\x07\x03\x01";
constexpr std::string_view kCommonNameAttribute = "\x55\x04\x03", kOrganizationAttribute = "\x55\x04\x0a";
constexpr std::string_view kSubjectKeyIdOid = "\x55\x1d\x0e", kKeyUsageOid = "\x55\x1d\x0f";
constexpr std::string_view kSubjectAltNameOid = "\x55\x1d\x11", kBasicConstraintsOid = "\x55\x1d\x13";
constexpr std::string_view kAuthorityKeyIdOid = "\x55\x1d\x23", kExtendedKeyUsageOid = "\x55\x1d\x25";
constexpr std::string_view kZeroByte("\0", 1), kDerTrue = "\x01\x01\xff";
// The first byte of a BIT STRING counts the unused bits at its end.
constexpr std::string_view kSignsCertificates = "\x02\x04", kSignsHandshakes = "\x07\x80";

/// Returns an element whose content is the concatenation of `parts`.
std::string encoded(Tag tag, std::initializer_list<std::string_view> parts) {
  std::string content, size;
  for (const std::string_view part : parts) content += part;
  for (std::size_t rest = content.size(); rest > 0; rest >>= 8) size.insert(0, 1, static_cast<char>(rest));
  std::string out(1, static_cast<char>(tag));
  if (content.empty() || content.size() >= 0x80) out += static_cast<char>(content.empty() ? 0 : 0x80 + size.size());
  return out.append(size).append(content);
}

std::string sequence_of(std::initializer_list<std::string_view> parts) { return encoded(Tag::kSequence, parts); }

std::string signature_algorithm() { return sequence_of({encoded(Tag::kOid, {kEcdsaWithSha256Oid})}); }

std::string name_attribute(std::string_view oid, std::string_view value) {
  return encoded(Tag::kSet, {sequence_of({encoded(Tag::kOid, {oid}), encoded(Tag::kUtf8, {value})})});
}

/// RFC 5280 requires a year of two digits until 2049, and of four digits afterwards.
std::string encoded_time(std::int64_t unix_ms) {
  std::string digits(utc_text(unix_ms / 1000, ':', ':').view());
  std::erase(digits, ':');
  const bool is_short = digits >= "1950" && digits < "2050";
  return encoded(is_short ? Tag::kUtcTime : Tag::kGeneralizedTime, {digits.erase(0, is_short ? 2 : 0), "Z"});
}

std::string extension_of(std::string_view oid, bool is_critical, std::string_view value) {
  return sequence_of({encoded(Tag::kOid, {oid}), is_critical ? kDerTrue : "", encoded(Tag::kOctets, {value})});
}

/// In a name constraint, an address is followed by a mask.
std::string general_name(const std::string& name, bool has_mask) {
  const std::optional<IpAddress> address = IpAddress::parse(name);
  if (!address) return encoded(Tag::kDns, {name});
  return encoded(Tag::kAddress, {as_text(address->raw()), std::string(has_mask ? address->raw().size() : 0, '\xff')});
}

/// A kind of name that the constraints do not mention is unrestricted, so each kind without a permitted name is
/// excluded as a whole. An empty DNS name matches all names, and a mask of zeros matches all addresses.
std::string constraints_for(const std::vector<std::string>& names) {
  constexpr std::size_t kV4Size = 4, kV6Size = 16;
  std::string permitted, excluded;
  for (const std::string& name : names) permitted += sequence_of({general_name(name, true)});
  for (const std::size_t size : {std::size_t{0}, kV4Size, kV6Size}) {
    bool is_mentioned = false;
    for (const std::string& name : names) {
      const IpAddress address = IpAddress::parse(name).value_or(IpAddress());
      is_mentioned = is_mentioned || address.raw().size() == size;
    }
    if (is_mentioned) continue;
    excluded += sequence_of({encoded(size == 0 ? Tag::kDns : Tag::kAddress, {std::string(2 * size, '\0')})});
  }
  return sequence_of(
      {encoded(Tag::kPermitted, {permitted}), excluded.empty() ? "" : encoded(Tag::kExcluded, {excluded})});
}

/// The extension with the names comes first, which names_in() relies on.
std::string extensions_for(const Profile& profile) {
  std::string names, basic_constraints;
  if (profile.is_root) {
    names = extension_of(kNameConstraintsOid, true, constraints_for(profile.terms.names));
    basic_constraints.append(kDerTrue).append(encoded(Tag::kInteger, {kZeroByte}));  // No intermediate may follow.
  } else {
    for (const std::string& name : profile.terms.names) names += general_name(name, false);
    names = extension_of(kSubjectAltNameOid, false, sequence_of({names}));
  }
  return sequence_of(
      {names, extension_of(kBasicConstraintsOid, true, sequence_of({basic_constraints})),
       extension_of(kKeyUsageOid, true, encoded(Tag::kBits, {profile.is_root ? kSignsCertificates : kSignsHandshakes})),
       extension_of(kExtendedKeyUsageOid, false, sequence_of({encoded(Tag::kOid, {kServerAuthOid})})),
       extension_of(kSubjectKeyIdOid, false, encoded(Tag::kOctets, {profile.key_id})),
       extension_of(kAuthorityKeyIdOid, false, sequence_of({encoded(Tag::kKeyIdentifier, {profile.issuer_key_id})}))});
}

Bytes last_element_in(Bytes sequence) {
  Bytes last;
  for (ByteReader in(inside(sequence)); in.ok() && in.left() > 0;) last = next_element(in).content;
  return last;
}

}  // namespace

std::string part_to_sign(const Profile& profile) {
  constexpr std::string_view kVersion3 = "\x02";
  const std::string organization = name_attribute(kOrganizationAttribute, "shoal");
  const std::string issuer = sequence_of({organization, name_attribute(kCommonNameAttribute, profile.issuer_name)});
  // A leaf has no common name, which clients ignore, and which could hold only 64 characters of a host name.
  return sequence_of(
      {encoded(Tag::kVersion, {encoded(Tag::kInteger, {kVersion3})}), encoded(Tag::kInteger, {profile.serial}),
       signature_algorithm(), issuer,
       sequence_of({encoded_time(profile.terms.not_before_ms), encoded_time(profile.terms.not_after_ms)}),
       profile.is_root ? issuer : sequence_of({organization}), profile.public_key,
       encoded(Tag::kExtensions, {extensions_for(profile)})});
}

std::string with_signature(std::string_view signed_part, std::string_view signature) {
  return sequence_of({signed_part, signature_algorithm(), encoded(Tag::kBits, {kZeroByte, signature})});
}

Bytes serial_in(Bytes certificate) {
  ByteReader in(inside(inside(certificate)));
  next_element(in);  // Skip the version.
  return next_element(in).content;
}

std::vector<std::string> names_in(Bytes certificate, bool is_root) {
  const Bytes list = inside(last_element_in(Outline(certificate).extensions));
  std::vector<std::string> names;
  for (ByteReader in(is_root ? inside(list) : list); in.ok() && in.left() > 0;) {
    Element name = next_element(in);
    if (is_root) {
      ByteReader subtree(name.content);
      name = next_element(subtree);
    }
    if (name.tag != static_cast<std::uint8_t>(Tag::kAddress)) {
      names.emplace_back(as_text(name.content));
    } else if (const auto address = IpAddress::from_raw(name.content.first(name.content.size() / (is_root ? 2 : 1)))) {
      names.emplace_back(to_text(*address).view());
    }
  }
  return names;
}

}  // namespace shoal::tls
