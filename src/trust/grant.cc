#include "trust/grant.h"

#include <algorithm>
#include <charconv>

#include "base/ascii.h"
#include "base/words.h"
#include "route/route.h"

namespace shoal::trust {
namespace {

constexpr std::size_t kIdDigits = 12;
constexpr TokenId kIdMax = (TokenId{1} << (4 * kIdDigits)) - 1;

std::vector<std::string> words_in(std::string_view list) {
  std::vector<std::string> out;
  for (std::string_view word; !(word = take_word(list)).empty();) out.emplace_back(word);
  return out;
}

bool lists(std::string_view list, std::string_view wanted) {
  for (std::string_view word; !(word = take_word(list)).empty();) {
    if (word == wanted) return true;
  }
  return false;
}

}  // namespace

const Grant& proxy_grant() {
  static const Grant grant = [] {
    Grant made{.kind = Grant::Kind::kProxy};
    made.encoded = announce::encoded(made);
    return made;
  }();
  return grant;
}

TokenId token_id_from(std::uint64_t random) { return random % kIdMax + 1; }

std::string id_text(TokenId id) { return hex_text(id, kIdDigits); }

std::optional<TokenId> parse_id(std::string_view text) {
  TokenId id = 0;
  const auto [end, error] = std::from_chars(text.begin(), text.end(), id, 16);
  if (text.size() != kIdDigits || error != std::errc() || end != text.end() || id == 0) return std::nullopt;
  return id;
}

std::vector<std::string> routes_in(const Grant& grant) { return words_in(grant.routes); }

std::vector<std::string> backends_in(const Grant& grant) {
  if (!grant.backends.empty()) return words_in(grant.backends);
  std::vector<std::string> out = words_in(grant.routes);
  for (std::string& name : out) name = route::backend_name_of(name);
  return out;
}

bool allows_backend(const Grant& grant, std::string_view backend) {
  if (!grant.backends.empty()) return lists(grant.backends, backend);
  if (grant.kind == Grant::Kind::kOperator || is_proxy(grant)) return true;
  const std::vector<std::string> backends = backends_in(grant);
  return std::find(backends.begin(), backends.end(), backend) != backends.end();
}

bool allows_route(const Grant& grant, std::string_view route) {
  std::string_view plain = route.substr(0, route.find('['));
  if (plain.ends_with('/')) plain.remove_suffix(1);  // Only an exact route has a final slash.
  return lists(grant.routes, route) || lists(grant.routes, plain);
}

}  // namespace shoal::trust
