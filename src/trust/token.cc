#include "trust/token.h"

#include <algorithm>
#include <array>
#include <span>
#include <utility>

#include "base/ascii.h"
#include "base/base64.h"
#include "base/safe_text.h"
#include "base/words.h"
#include "route/route.h"
#include "wire/crc32.h"

namespace shoal::trust {
namespace {

constexpr std::size_t kChecksumBytes = 4;
constexpr std::size_t kTokenBytesMax = 2048;

std::string checksum_of(Bytes fields) {
  std::array<std::uint8_t, kChecksumBytes> memory{};
  ByteWriter(memory).u32(wire::crc32(fields));
  return std::string(as_text(memory));
}

/// Returns the fields of the token whose base64 text begins `text`, or an empty view. White space may be the token's
/// end, or a place where a terminal or a mail program has wrapped the line, so the checksum is tried at each.
Bytes fields_at(std::string_view text, std::span<std::uint8_t> memory) {
  const auto is_base64 = [](char c) { return is_ascii_letter(c) || is_ascii_digit(c) || c == '-' || c == '_'; };
  std::string joined;
  while (!text.empty() && is_base64(text[0]) && joined.size() <= base64_size(memory.size())) {
    const auto length = static_cast<std::size_t>(std::find_if_not(text.begin(), text.end(), is_base64) - text.begin());
    joined += text.substr(0, length);
    text.remove_prefix(std::min(text.find_first_not_of(kWhiteSpace, length), text.size()));
    const std::size_t size = base64url_decode(joined, memory).value_or(0);
    if (size <= kChecksumBytes) continue;
    const Bytes body = memory.first(size - kChecksumBytes);
    if (checksum_of(body) == as_text(memory.subspan(body.size(), kChecksumBytes))) return body;
  }
  return {};
}

/// Returns where the next token begins that no comment sign precedes on its line.
std::size_t find_outside_comments(std::string_view text, std::size_t from) {
  std::size_t at = text.find(kTokenPrefix, from);
  for (; at != std::string_view::npos; at = text.find(kTokenPrefix, at + 1)) {
    const std::size_t line = text.find_last_of("\r\n", at) + 1;
    const std::string_view before = text.substr(line, at - line);
    std::string_view words = before;
    const std::string_view first = take_word(words);
    if (before.find('#') == std::string_view::npos && !first.starts_with(';') && !first.starts_with("//")) break;
  }
  return at;
}

Error no_token_in(std::string_view text) {
  const std::size_t at = text.find("shoal");
  const std::string_view rest = at == std::string_view::npos ? "" : text.substr(at + std::string_view("shoal").size());
  if (rest.size() > 1 && is_ascii_digit(rest[0]) && rest[1] == '_') {
    return {0, "is a token of a later version of shoal; update shoal here"};
  }
  return {0, "is not a token; a token begins with " + std::string(kTokenPrefix) + ", and `shoal token` prints one"};
}

}  // namespace

Credential credential_for(std::string_view root, Grant grant) {
  const wire::Digest secret = wire::hmac(as_bytes(root), {as_bytes("token"), as_bytes(grant.encoded)});
  return {std::move(grant), secret};
}

std::string gossip_key_of(std::string_view root) {
  return std::string(as_text(wire::hmac(as_bytes(root), {as_bytes("gossip key")})));
}

Result<std::string> make_token(std::string_view root, const Grant& grant, const Way& way) {
  if (grant.encoded.empty()) {
    return Error{0, "the routes, backends and name of a token may have about 400 characters together; shorten them"};
  }
  const wire::Digest secret = credential_for(root, grant).secret;
  const std::string fields =
      announce::encoded(announce::TokenFields{grant.encoded, std::string(as_text(secret)), way.gossip_key,
                                              route::joined_routes(way.seeds), way.label, way.profile});
  if (fields.empty()) return Error{0, "the seeds of a token may have 1,024 characters together; name fewer"};
  return std::string(kTokenPrefix) + base64url_text(as_bytes(fields + checksum_of(as_bytes(fields))));
}

bool has_second_token(std::string_view text) {
  const std::size_t first = find_outside_comments(text, 0);
  return first != std::string_view::npos && find_outside_comments(text, first + 1) != std::string_view::npos;
}

Result<Token> parse_token(std::string_view text) {
  std::size_t at = find_outside_comments(text, 0);
  if (at == std::string_view::npos) at = text.find(kTokenPrefix);
  if (at == std::string_view::npos) return no_token_in(text);
  const Error damaged{0, "is a token that is cut off or changed; copy the whole line that `shoal token` has printed"};
  std::array<std::uint8_t, kTokenBytesMax> memory{};
  const Bytes body = fields_at(text.substr(at + kTokenPrefix.size()), memory);
  if (body.empty()) return damaged;

  const std::optional<announce::TokenFields> fields = announce::decode_token_fields(body);
  if (!fields) return damaged;
  std::optional<Grant> grant = announce::decode_grant(as_bytes(fields->grant));
  Token out{{}, {{}, fields->gossip_key, fields->label, fields->profile}};
  if (!grant || fields->secret.size() != out.credential.secret.size()) return damaged;
  if (grant->kind != Grant::Kind::kTask && grant->kind != Grant::Kind::kOperator) {
    return Error{0, "is a kind of token that this version of shoal does not know; update shoal here"};
  }
  out.credential.grant = std::move(*grant);
  std::copy(fields->secret.begin(), fields->secret.end(), out.credential.secret.begin());
  for (std::string_view rest = fields->seeds, seed; !(seed = take_word(rest)).empty();)
    out.way.seeds.emplace_back(seed);
  return out;
}

}  // namespace shoal::trust
