#include "serf/tag_match.h"

#include <re2/re2.h>

#include <algorithm>
#include <string>

#include "base/utf8.h"

namespace shoal::serf {
namespace {

constexpr std::size_t kExprBytesMax = 512;
constexpr std::int64_t kRe2MemoryMax = 256 * 1024;

bool is_ascii(std::string_view text) {
  return std::all_of(text.begin(), text.end(), [](unsigned char c) { return c < 0x80; });
}

/// Go, and so serf, reads each byte that is not UTF-8 as U+FFFD. In RE2 not even `.` would match it.
std::string as_go_reads(std::string_view value) {
  std::string out;
  while (!value.empty()) {
    const std::size_t size = utf8_size(value);
    out += size == 0 ? "\xef\xbf\xbd" : value.substr(0, size);
    value.remove_prefix(size == 0 ? 1 : size);
  }
  return out;
}

}  // namespace

bool is_plain(std::string_view expr) {
  for (const char c : expr) {
    const bool plain =
        (c >= 'a' && c <= 'z') || (c >= 'A' && c <= 'Z') || (c >= '0' && c <= '9') || c == '-' || c == '_';
    if (!plain) return false;
  }
  return true;
}

struct TagExpression::Impl {
  Impl(std::string_view expr, RE2::Options::Encoding encoding)
      : re(re2::StringPiece(expr.data(), expr.size()), options(encoding)) {}

  static RE2::Options options(RE2::Options::Encoding encoding) {
    RE2::Options out;
    out.set_encoding(encoding);
    out.set_log_errors(false);
    out.set_max_mem(kRe2MemoryMax);
    return out;
  }

  RE2 re;
};

TagExpression::TagExpression(std::string_view expr) {
  if (expr.size() > kExprBytesMax) return;
  impl_ = std::make_unique<Impl>(expr, RE2::Options::EncodingUTF8);
  // In UTF-8 each \pL takes a thousand instructions, so \pL{1,63} does not fit. In single bytes it does, and it means
  // the same for ASCII values.
  if (impl_->re.error_code() == RE2::ErrorPatternTooLarge && is_ascii(expr)) {
    impl_ = std::make_unique<Impl>(expr, RE2::Options::EncodingLatin1);
  }
}

TagExpression::~TagExpression() = default;
TagExpression::TagExpression(TagExpression&&) noexcept = default;
TagExpression& TagExpression::operator=(TagExpression&&) noexcept = default;

bool TagExpression::ok() const { return impl_ != nullptr && impl_->re.ok(); }

bool TagExpression::matches(std::string_view value) const {
  if (!ok()) return false;
  if (impl_->re.options().encoding() == RE2::Options::EncodingLatin1 && !is_ascii(value)) return false;
  return RE2::PartialMatch(as_go_reads(value), impl_->re);
}

bool tag_matches(std::string_view expr, std::string_view value) {
  if (is_plain(expr)) return value.find(expr) != std::string_view::npos;
  return TagExpression(expr).matches(value);
}

}  // namespace shoal::serf
