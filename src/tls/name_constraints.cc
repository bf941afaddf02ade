#include "tls/name_constraints.h"

#include <strings.h>

#include <cstddef>

#include "tls/der.h"

namespace shoal::tls {
namespace {

/// The domain "example.com" matches itself and its subdomains, ".example.com" matches only the subdomains, and ""
/// matches every name.
bool is_in_domain(std::string_view name, std::string_view domain) {
  if (domain.empty()) return true;
  if (name.size() < domain.size() || name.find('\0') != std::string_view::npos) return false;
  const std::size_t at = name.size() - domain.size();
  return ::strncasecmp(&name[at], domain.data(), domain.size()) == 0 &&
         (at == 0 || domain[0] == '.' || name[at - 1] == '.');
}

/// `range` holds a network address followed by its mask.
bool is_in_range(Bytes address, Bytes range) {
  if (range.size() != 2 * address.size()) return false;
  for (std::size_t i = 0; i < address.size(); ++i) {
    if (((address[i] ^ range[i]) & range[address.size() + i]) != 0) return false;
  }
  return true;
}

}  // namespace

std::optional<NameConstraints> NameConstraints::of(Bytes certificate) {
  constexpr std::uint8_t kBoolean = 1;
  for (ByteReader extensions(Outline(certificate).extensions); extensions.left() > 0;) {
    ByteReader in(next_element(extensions).content);
    if (as_text(next_element(in).content) != kNameConstraintsOid) continue;
    const bool is_critical = in.peek() == kBoolean && ByteReader(next_element(in).content).u8() != 0;
    return NameConstraints(next_element(in).content, is_critical);
  }
  return std::nullopt;
}

NameConstraints::Answer NameConstraints::judge(int kind, Bytes name) const {
  constexpr std::uint8_t kPermitted = 0xa0, kExcluded = 0xa1, kKindMask = 0x1f;
  bool has_permitted = false, is_permitted = false;
  ByteReader lists(inside(value_));
  do {
    const Element list = next_element(lists);
    if (!lists.ok() || (list.tag != kPermitted && list.tag != kExcluded)) return Answer::kUnknown;
    for (ByteReader subtrees(list.content); subtrees.left() > 0;) {
      ByteReader subtree(next_element(subtrees).content);
      const Element base = next_element(subtree);
      if (!subtree.ok()) return Answer::kUnknown;
      if ((base.tag & kKindMask) != kind) continue;
      if (kind != kDnsName && kind != kIpAddress) return is_critical_ ? Answer::kUnknown : Answer::kAllowed;
      const bool matches =
          kind == kDnsName ? is_in_domain(as_text(name), as_text(base.content)) : is_in_range(name, base.content);
      if (list.tag == kExcluded && matches) return Answer::kForbidden;
      has_permitted = has_permitted || list.tag == kPermitted;
      is_permitted = is_permitted || matches;
    }
  } while (lists.left() > 0);
  return has_permitted && !is_permitted ? Answer::kForbidden : Answer::kAllowed;
}

}  // namespace shoal::tls
