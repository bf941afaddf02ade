#include "tls/verdict.h"

#include <mbedtls/asn1.h>

#include <cstdio>
#include <optional>
#include <string_view>
#include <utility>

#include "base/endpoint.h"
#include "base/utc.h"
#include "tls/der.h"

namespace shoal::tls {
namespace {

constexpr std::size_t kNamesMost = 8;  // To stay readable, a message lists at most this many of a certificate's names.
constexpr std::size_t kNameBytesMost = 128;  // Each name in a message is truncated to this length.

std::int64_t seconds_of(const mbedtls_x509_time& t) {
  return unix_seconds_of(t.year, t.mon, t.day, t.hour, t.min, t.sec).value_or(0);
}

std::string text_of(std::int64_t seconds) {
  return std::string(utc_text(seconds, '-', ' ').view().substr(0, 16)) + " UTC";
}

/// Makes untrusted text safe to print, by truncating it and replacing everything but printable ASCII with '?'.
std::string readable(std::string_view text) {
  std::string out(text.substr(0, kNameBytesMost));
  for (char& c : out) {
    if (c < ' ' || c > '~') c = '?';
  }
  return out;
}

/// Calls `use(kind, bytes)` for each of the certificate's alternative names.
template <typename Use>
void each_name(const mbedtls_x509_crt& certificate, Use&& use) {
  for (const auto* at = &certificate.subject_alt_names; at != nullptr; at = at->next) {
    if (at->buf.p != nullptr) use(at->buf.tag & MBEDTLS_ASN1_TAG_VALUE_MASK, Bytes(at->buf.p, at->buf.len));
  }
}

std::string text_of(int kind, Bytes name) {
  const auto address = kind == kIpAddress ? IpAddress::from_raw(name) : std::nullopt;
  return address ? std::string(to_text(*address).view()) : readable(as_text(name));
}

bool is_for(const mbedtls_x509_crt& certificate, const IpAddress& wanted) {
  bool found = false;
  each_name(certificate, [&](int kind, Bytes bytes) {
    const auto address = kind == kIpAddress ? IpAddress::from_raw(bytes) : std::nullopt;
    found = found || (address && same_host(*address, wanted));
  });
  return found;
}

std::string names_of(const mbedtls_x509_crt& certificate) {
  std::string out;
  std::size_t count = 0;
  each_name(certificate, [&](int kind, Bytes bytes) {
    if ((kind != kDnsName && kind != kIpAddress) || ++count > kNamesMost) return;
    out += out.empty() ? "" : ", ";
    out += text_of(kind, bytes);
  });
  if (count > kNamesMost) out += " and " + std::to_string(count - kNamesMost) + " more";
  return count > 0 ? out : name_of(certificate.subject) + " alone, which names no host";
}

}  // namespace

std::string name_of(const mbedtls_x509_name& name) {
  char text[256];
  const int size = mbedtls_x509_dn_gets(text, sizeof text, &name);
  return size > 0 ? readable(std::string_view(text, static_cast<std::size_t>(size))) : "a name that is too long";
}

std::string validity_error(const mbedtls_x509_crt& certificate, std::int64_t wall_seconds) {
  const std::int64_t from = seconds_of(certificate.valid_from), to = seconds_of(certificate.valid_to);
  const std::string clock = "; this host's clock says " + text_of(wall_seconds);
  if (wall_seconds > to) return "expired on " + text_of(to) + clock;
  return wall_seconds < from ? "is not valid before " + text_of(from) + clock : std::string();
}

int ChainVerifier::on_certificate(void* self, mbedtls_x509_crt* certificate, int depth, std::uint32_t* flags) {
  static_cast<ChainVerifier*>(self)->judge(*certificate, depth, *flags);
  return 0;
}

void ChainVerifier::say(std::string_view what) {
  if (!text_.empty()) text_ += "; ";
  text_ += what;
}

std::string ChainVerifier::breach_of_constraints(const mbedtls_x509_crt& certificate, int depth) const {
  std::string breach;
  const auto check_name = [&](int kind, Bytes name) {
    for (const NameConstraints& constraints : constraints_) {
      const NameConstraints::Answer answer = constraints.judge(kind, name);
      if (answer == NameConstraints::Answer::kAllowed) continue;
      breach = "is for " + text_of(kind, name) + ", which " +
               (answer == NameConstraints::Answer::kForbidden ? "is outside" : "shoal cannot check against") +
               " the name constraints of its CA: have it issued without that name";
    }
  };
  each_name(certificate, check_name);
  if (depth > 0 || !breach.empty()) return breach;
  // Check the requested host too, because it may have matched a wildcard or the common name instead of appearing among
  // the alternative names.
  if (const auto address = IpAddress::parse(host_)) {
    const IpAddress plain = address->unmapped();
    check_name(kIpAddress, plain.raw());
  } else {
    check_name(kDnsName, as_bytes(host_));
  }
  return breach;
}

std::string ChainVerifier::why_untrusted(const mbedtls_x509_crt& certificate) const {
  const std::string signer = "was signed by " + name_of(certificate.issuer);
  const std::string_view issuer = as_text(inside({certificate.issuer_raw.p, certificate.issuer_raw.len}));
  for (const Skipped& one : skipped_) {
    if (one.subject == issuer) return signer + ", which was left out: " + one.text;
  }
  return signer + ", which is not in " + ca_name_;
}

void ChainVerifier::judge(const mbedtls_x509_crt& certificate, int depth, std::uint32_t& flags) {
  has_judged_ = true;
  const std::string whose =
      depth == 0 ? "the server's certificate " : "the certificate of " + name_of(certificate.subject) + " ";
  flags &= ~static_cast<std::uint32_t>(MBEDTLS_X509_BADCERT_EXPIRED | MBEDTLS_X509_BADCERT_FUTURE);
  if (const std::string wrong = validity_error(certificate, wall_seconds_); !wrong.empty()) {
    flags |= MBEDTLS_X509_BADCERT_EXPIRED;
    say(whose + wrong);
  }
  const auto address = IpAddress::parse(host_);
  if (depth == 0 && address) {
    flags &= ~static_cast<std::uint32_t>(MBEDTLS_X509_BADCERT_CN_MISMATCH);
    if (!is_for(certificate, *address)) flags |= MBEDTLS_X509_BADCERT_CN_MISMATCH;
  }
  if ((flags & MBEDTLS_X509_BADCERT_CN_MISMATCH) != 0) {
    say(whose + "is not for " + host_ + " but for " + names_of(certificate) +
        ": connect to one of these, or have a certificate made that has " + host_ + " among its names");
  }
  // If the host name already mismatches, do not report a violation of name constraints as well.
  if (const std::string breach = breach_of_constraints(certificate, depth);
      !breach.empty() && (flags & MBEDTLS_X509_BADCERT_CN_MISMATCH) == 0) {
    flags |= MBEDTLS_X509_BADCERT_OTHER;
    say(whose + breach);
  }
  if (const auto own = NameConstraints::of({certificate.raw.p, certificate.raw.len})) constraints_.push_back(*own);
  if (depth == 0) constraints_.clear();
  if ((flags & MBEDTLS_X509_BADCERT_NOT_TRUSTED) != 0) say(whose + why_untrusted(certificate));
  constexpr std::uint32_t kWeak =
      MBEDTLS_X509_BADCERT_BAD_MD | MBEDTLS_X509_BADCERT_BAD_PK | MBEDTLS_X509_BADCERT_BAD_KEY;
  if ((flags & kWeak) != 0) say(whose + kTooWeak);
}

}  // namespace shoal::tls
