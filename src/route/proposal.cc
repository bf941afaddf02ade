#include "route/proposal.h"

#include <algorithm>

#include "base/words.h"

namespace shoal::route {

std::string to_text(const Proposal& proposal) {
  const Options& options = proposal.declaration.options;
  std::string text = proposal.backend + "\n";
  text.append(options.strips_prefix() ? kStripWord : "").append("\n");
  return text.append(proposal.declaration.routes).append("\n").append(options.pairs());
}

std::optional<Proposal> parse_proposal(std::string_view text) {
  if (std::count(text.begin(), text.end(), '\n') != 3) return std::nullopt;
  const std::string_view backend = take_until(text, '\n');
  const std::string_view strip = take_until(text, '\n');
  const std::string_view routes = take_until(text, '\n');
  if ((!backend.empty() && !is_backend_name(backend)) || (!strip.empty() && strip != kStripWord)) return std::nullopt;
  return Proposal{std::string(backend), {std::string(routes), Options(!strip.empty(), text)}};
}

}  // namespace shoal::route
