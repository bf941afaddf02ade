// Fuzzes the rules that split a backend's traffic between versions. Each input line is parsed as a rule, merged into a
// RuleBook, and applied as a change to the rule that the earlier lines built. The whole input is also parsed as each of
// the API's JSON messages about these rules.
#include <string>

#include "admin/shares.h"
#include "base/check.h"
#include "base/safe_text.h"
#include "input.h"
#include "share/rule_book.h"
#include "target.h"

namespace {

using namespace shoal;

void check_rule(const share::Rule& rule) {
  const std::string text = share::to_text(rule);
  SHOAL_ASSERT(text.size() <= share::kRuleTextMax && plain_text(text) == text);
  share::Rule again;
  SHOAL_ASSERT(share::parse_rule(text, again).empty() && share::to_text(again) == text);
  std::uint32_t sum = 0;
  for (share::Side side = 0; side < share::kSidesMax; ++side) sum += rule.wanted(side);
  SHOAL_ASSERT(sum == share::kWhole);
}

void take_line(std::string_view line, share::Rule& so_far, share::RuleBook& book) {
  if (const auto memory = share::parse_memory(line)) SHOAL_ASSERT(share::parse_memory(to_text(*memory)) == memory);
  share::Rule rule;
  const std::string wrong = share::parse_rule(line, rule);
  SHOAL_ASSERT(plain_text(wrong) == wrong);
  share::VersionedRule versioned;
  versioned.version = line.size() % 4;
  if (versioned.backend.assign(line.substr(0, 1)) && versioned.text.assign(line) && book.merge(versioned)) {
    SHOAL_ASSERT(wrong.empty() && !book.merge(versioned));
  }
  if (!wrong.empty()) return;
  check_rule(rule);
  share::Rule next = so_far;
  if (share::change_rule(next, rule).empty()) so_far = next;
  check_rule(so_far);
}

/// Checks that a JSON round trip is stable. The comparison starts after one round trip, because the first serialization
/// replaces invalid UTF-8.
template <typename T>
void check_json(std::string_view text) {
  T read;
  if (!admin::from_json(text, read)) return;
  T once;
  T twice;
  SHOAL_ASSERT(admin::from_json(to_json(read), once) && admin::from_json(to_json(once), twice));
  SHOAL_ASSERT(to_json(once) == to_json(twice));
}

}  // namespace

extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size) {
  const std::string text = fuzz::copy_of({data, size});
  share::Rule so_far;
  share::RuleBook book;
  for (std::string_view rest = text; !rest.empty();) {
    const std::string_view line = rest.substr(0, rest.find('\n'));
    take_line(line, so_far, book);
    rest.remove_prefix(std::min(rest.size(), line.size() + 1));
  }
  check_json<admin::SidecarShares>(text);
  check_json<admin::ShareAnswer>(text);
  check_json<admin::ShareRequest>(text);
  admin::ShareRequest request;
  if (admin::read_request(text, request).empty()) SHOAL_ASSERT(!request.rule || !request.backend.empty());
  return 0;
}
