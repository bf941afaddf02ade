#include "certificates/acme/challenge_request.h"

#include <algorithm>

#include "base/ascii.h"
#include "base/words.h"
#include "proxy/proxy_config.h"

namespace shoal::certificates {

std::string_view challenge_token_in(std::string_view line) {
  const std::string_view method = take_word(line);
  const std::string_view target = take_word(line);
  // The path may not be at the start, because HAProxy forwards HTTP/2 requests with an absolute URL.
  const std::size_t at = target.find(proxy::kChallengePath);
  if (method != "GET" || at == std::string_view::npos) return {};
  const std::string_view token = target.substr(at + proxy::kChallengePath.size());
  const auto is_base64url = [](char c) { return is_ascii_letter(c) || is_ascii_digit(c) || c == '-' || c == '_'; };
  return std::all_of(token.begin(), token.end(), is_base64url) ? token : std::string_view();
}

}  // namespace shoal::certificates
