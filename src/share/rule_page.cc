#include "share/rule_page.h"

#include <array>

namespace shoal::share {

RulePage page_of(const RuleBook& book, std::size_t position) {
  std::array<const VersionedRule*, RuleBook::kCapacity> order{};
  std::size_t size = 0;
  // Sort newest first. An insertion sort is stable and needs little code.
  for (const VersionedRule& rule : book.all()) {
    std::size_t at = size++;
    for (; at > 0 && order[at - 1]->version < rule.version; --at) order[at] = order[at - 1];
    order[at] = &rule;
  }
  RulePage page;
  page.digest = book.digest();
  std::size_t bytes = 0;
  for (std::size_t i = position; i < size && !page.rules.full(); ++i) {
    bytes += order[i]->backend.size() + order[i]->text.size() + RulePage::kRuleOverhead;
    if (const auto& memory = order[i]->memory)
      bytes += RulePage::kMemoryOverhead + memory->seen.size() * sizeof(VersionId);
    if (!page.rules.empty() && !order[i]->seal.empty()) bytes += RulePage::kSealSize;
    if (bytes > RulePage::kBytesMost) break;
    page.rules.push_back(*order[i]);
  }
  return page;
}

RulePage page_for(const RuleBook& book, std::string_view backend) {
  if (backend.empty()) return page_of(book, 0);
  RulePage page;
  page.digest = book.digest();
  if (const VersionedRule* const rule = book.find(backend)) page.rules.push_back(*rule);
  return page;
}

}  // namespace shoal::share
