#include "route/protection.h"

namespace shoal::route {

bool is_looser(const Options& after, const Options& before) {
  const Options own = after.protection();
  Options both = own;
  both.tighten(before.protection());
  return both != own;
}

std::string protection_text(const Options& options) {
  std::string out;
  for (const std::string& word : options.protection().plain_words()) out.append(out.empty() ? "" : " ").append(word);
  return out.empty() ? "no protection" : out;
}

}  // namespace shoal::route
