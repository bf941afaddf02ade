#include "proxy/certificate.h"

#include <algorithm>
#include <charconv>
#include <chrono>
#include <optional>

#include "base/base64.h"
#include "base/endpoint.h"
#include "base/saved_text.h"
#include "base/time.h"
#include "base/words.h"
#include "route/route.h"
#include "tls/der.h"

namespace shoal::proxy {
namespace {

constexpr std::string_view kPemBegin = "-----BEGIN ";
constexpr std::string_view kPemDashes = "-----";
constexpr const char* kCutOff = "is cut off or damaged; write it again";

struct PemBlock {
  std::string label;
  std::string base64;
  std::vector<std::uint8_t> der;
};

Result<std::vector<PemBlock>> read_blocks(std::string_view text) {
  std::vector<PemBlock> blocks;
  for (std::size_t begin = 0; (begin = text.find(kPemBegin)) != std::string_view::npos;) {
    text.remove_prefix(begin + kPemBegin.size());
    PemBlock& block = blocks.emplace_back();
    block.label = text.substr(0, text.find(kPemDashes));
    const std::string end_line = "-----END " + block.label + std::string(kPemDashes);
    const std::size_t start = block.label.size() + kPemDashes.size();
    const std::size_t end = text.find(end_line, start);
    if (end == std::string_view::npos) return Error{0, kCutOff};
    std::string_view body = text.substr(start, end - start);
    text.remove_prefix(end + end_line.size());
    if (block.label.starts_with("ENCRYPTED") || body.find("ENCRYPTED") != std::string_view::npos) {
      return Error{0, "has a key with a passphrase; remove that with `openssl pkey`"};
    }
    while (!body.empty()) block.base64 += take_word(body);
    block.der.resize(block.base64.size());
    const std::optional<std::size_t> size = base64_decode(block.base64, block.der);
    if (!size || *size == 0) return Error{0, kCutOff};
    block.der.resize(*size);
  }
  if (text.find('-') != std::string_view::npos && text.find_first_not_of("-BEGIN\r\n\t ") == std::string_view::npos) {
    return Error{0, kCutOff};  // The text ends partway through the next "-----BEGIN".
  }
  return blocks;
}

void write_block(const PemBlock& block, std::string& out) {
  constexpr std::size_t kLineSize = 64;
  out.append(kPemBegin).append(block.label).append(kPemDashes).append("\n");
  for (std::size_t at = 0; at < block.base64.size(); at += kLineSize) out.append(block.base64, at, kLineSize) += '\n';
  out.append("-----END ").append(block.label).append(kPemDashes).append("\n");
}

bool is_private_key(const PemBlock& block) {
  return block.label == "PRIVATE KEY" || block.label == "RSA PRIVATE KEY" || block.label == "EC PRIVATE KEY";
}

/// Parses a validity time (RFC 5280, section 4.1.2.5) into Unix milliseconds.
std::optional<std::int64_t> read_time(const tls::Element& element) {
  constexpr std::uint8_t kUtcTime = 0x17;
  std::string_view text = as_text(element.content);
  const std::size_t year_digits = element.tag == kUtcTime ? 2 : 4;
  if (text.size() != year_digits + 11 || text.find_first_not_of("0123456789") != text.size() - 1) return std::nullopt;
  const auto take = [&text](std::size_t digits) {
    unsigned number = 0;
    std::from_chars(text.data(), text.data() + digits, number);
    text.remove_prefix(digits);
    return number;
  };
  auto year = static_cast<int>(take(year_digits));
  if (element.tag == kUtcTime) year += year < 50 ? 2000 : 1900;
  const std::chrono::month month(take(2));
  const std::chrono::year_month_day date(std::chrono::year(year), month, std::chrono::day(take(2)));
  if (!date.ok()) return std::nullopt;
  std::int64_t seconds = std::chrono::sys_days(date).time_since_epoch().count();
  for (const int factor : {24, 60, 60}) seconds = seconds * factor + take(2);
  return seconds * 1000;
}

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
  const Bytes alternatives = find_by_oid(outline.extensions, "\x55\x1d\x11", false);
  for (ByteReader in(tls::inside(alternatives)); in.ok() && in.left() > 0;) {
    const tls::Element name = tls::next_element(in);
    if (name.tag == kDnsName) add(name.content);
    const std::optional<IpAddress> address = name.tag == kIpAddress ? IpAddress::from_raw(name.content) : std::nullopt;
    if (address) names.emplace_back(to_text(*address).view());
  }
  if (alternatives.empty()) add(find_by_oid(outline.subject, "\x55\x04\x03", true));
  return names;
}

bool is_of_authority(const tls::Outline& outline) {
  return as_text(tls::inside(find_by_oid(outline.extensions, "\x55\x1d\x13", false))).starts_with("\x01\x01\xff");
}

}  // namespace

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
    Result<std::vector<PemBlock>> read = read_blocks(text_from_file(file));
    if (!read.ok()) return read.error();
    if (read->empty()) return Error{0, "is empty, or not PEM; convert it with `openssl x509`"};
    blocks.insert(blocks.end(), read->begin(), read->end());
  }
  const auto is_certificate = [](const PemBlock& block) { return block.label == "CERTIFICATE"; };
  const auto key = std::find_if(blocks.begin(), blocks.end(), is_private_key);
  const auto leaf = std::find_if(blocks.begin(), blocks.end(), is_certificate);
  if (leaf == blocks.end()) return Error{key == blocks.end() ? kNoServerCertificate : 0, "has no certificate; add it"};
  const tls::Outline outline(leaf->der);
  if (key == blocks.end()) {
    return Error{is_of_authority(outline) ? kNoServerCertificate : 0,
                 "has no private key; add it, or put it beside the file as NAME.key"};
  }
  ByteReader dates(outline.validity);
  const std::optional<std::int64_t> not_before = read_time(tls::next_element(dates));
  const std::optional<std::int64_t> not_after = read_time(tls::next_element(dates));
  if (!not_before || !not_after) return Error{0, kCutOff};
  const bool is_rsa = as_text(outline.key_oid).starts_with("\x2a\x86\x48\x86\xf7\x0d\x01\x01");
  Bundle out{{read_names(outline), *not_before, *not_after, is_rsa}, {}};
  if (out.certificate.names.empty()) {
    return Error{0, "begins with a certificate that names no host; put the server's own first"};
  }
  write_block(*key, out.pem);
  for (const PemBlock& block : blocks) {
    if (is_certificate(block)) write_block(block, out.pem);
  }
  return out;
}

}  // namespace shoal::proxy
