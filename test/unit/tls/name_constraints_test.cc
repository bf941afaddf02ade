#include "tls/name_constraints.h"

#include <doctest/doctest.h>

#include <cstddef>
#include <string>

#include "pair.h"

namespace shoal::tls::name_constraints_test {
namespace {

using Answer = NameConstraints::Answer;
constexpr int kPermitted = 0xa0, kExcluded = 0xa1, kUri = 6;

std::string element(int tag, const std::string& content) {
  return std::string{static_cast<char>(tag), static_cast<char>(content.size())} + content;
}
std::string subtree(int kind, const std::string& base) { return element(0x30, element(0x80 | kind, base)); }

Answer judge(const std::string& lists, int kind, const std::string& name, bool is_critical = true) {
  const std::string value = element(0x30, lists);
  return NameConstraints(as_bytes(value), is_critical).judge(kind, as_bytes(name));
}

TEST_CASE("a domain holds whole labels, in any case") {
  struct Case {
    const char* domain;
    const char* name;
    bool is_inside;
  };
  for (const Case& one :
       {Case{"a.org", "a.org", true}, Case{"a.org", "x.y.A.ORG", true}, Case{"a.org", "xa.org", false},
        Case{"a.org", "org", false}, Case{"a.org", "", false}, Case{"a.org", "a.org.x", false},
        Case{".a.org", "a.org", false}, Case{".a.org", "*.a.org", true}, Case{"", "a", true}}) {
    CAPTURE(one.domain);
    CAPTURE(one.name);
    const std::string domain = subtree(kDnsName, one.domain);
    CHECK((judge(element(kPermitted, domain), kDnsName, one.name) == Answer::kAllowed) == one.is_inside);
    CHECK((judge(element(kExcluded, domain), kDnsName, one.name) == Answer::kForbidden) == one.is_inside);
  }
}

TEST_CASE("an exclusion wins, and each kind of name has its own constraints") {
  const std::string lists = element(kPermitted, subtree(kDnsName, "b.org") + subtree(kDnsName, "a.org")) +
                            element(kExcluded, subtree(kDnsName, "x.a.org"));
  CHECK(judge(lists, kDnsName, "y.a.org") == Answer::kAllowed);
  CHECK(judge(lists, kDnsName, "x.a.org") == Answer::kForbidden);
  CHECK(judge(lists, kIpAddress, "\1\2\3\4") == Answer::kAllowed);
}

TEST_CASE("an address is compared under the mask, within its family") {
  const std::string lists = element(kPermitted, subtree(kIpAddress, "\x0a\1\1\x10\xff\xff\xff\xf0"));
  CHECK(judge(lists, kIpAddress, "\x0a\1\1\x1f") == Answer::kAllowed);
  CHECK(judge(lists, kIpAddress, "\x0a\1\1\x20") == Answer::kForbidden);
  CHECK(judge(lists, kIpAddress, "\x0a\1\1\x10" + std::string(12, '\1')) == Answer::kForbidden);
}

TEST_CASE("critical constraints that cannot be checked allow nothing") {
  const std::string lists = element(kPermitted, subtree(kUri, "a.org"));
  CHECK(judge(lists, kUri, "spiffe://a.org/etcd") == Answer::kUnknown);
  CHECK(judge(lists, kUri, "spiffe://a.org/etcd", false) == Answer::kAllowed);
  for (std::size_t size = 0; size < lists.size(); ++size) {
    CHECK(judge(lists.substr(0, size), kDnsName, "a.org") == Answer::kUnknown);
  }
}

TEST_CASE("a certificate without them has none, however it is cut") {
  const std::string der = pem("client.der");
  for (std::size_t size = 0; size <= der.size(); ++size) CHECK_FALSE(NameConstraints::of(as_bytes(der).first(size)));
}

}  // namespace
}  // namespace shoal::tls::name_constraints_test
