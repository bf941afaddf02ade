#include "config/shares.h"

#include <algorithm>

#include "config/text.h"
#include "config/values.h"
#include "share/rule.h"
#include "share/rule_book.h"

namespace shoal::config {

std::string add_backend_share(std::string_view backend, std::string_view rule, std::vector<BackendShare>& out) {
  share::Rule parsed;
  if (std::string wrong = share::parse_rule(rule, parsed); !wrong.empty() || parsed.empty()) return wrong;
  if (out.size() == share::kRulesMax) {
    return "is one rule too many: at most " + std::to_string(share::kRulesMax) + " backends may have one";
  }
  out.push_back({std::string(backend), share::to_text(parsed)});
  return {};
}

std::string set_shares(const Setting& /*setting*/, const Words& words, const Destination& to) {
  std::vector<BackendShare>& out = to.config.haproxy.backend_shares;
  out.clear();
  for (const std::string_view word : words) {
    const std::string_view backend = word.substr(0, word.find_first_of(" \t"));
    const std::string_view rule = trimmed(word.substr(backend.size()));
    if (rule.empty() || backend.find('=') != std::string_view::npos) {
      return in_quotes(word) +
             " is not a backend with a rule; write web version=v2 5%, and a comma between two backends";
    }
    if (const std::string wrong = check_pool_name(backend); !wrong.empty()) return in_quotes(backend) + " " + wrong;
    if (has_backend_share(out, backend)) {
      return "names " + in_quotes(backend) + " twice; write its shares in a row: web version=v2 5% version=v3 1%";
    }
    if (std::string wrong = add_backend_share(backend, rule, out); !wrong.empty()) return wrong;
  }
  return {};
}

std::string set_backend_share(const Setting& /*setting*/, const Words& words, const Destination& to) {
  std::vector<BackendShare>& shares = to.config.haproxy.backend_shares;
  if (!has_backend_share(shares, to.backend)) return add_backend_share(to.backend, words[0], shares);
  // haproxy.shares already has a rule for this backend. That rule wins because it may come from a flag or a variable,
  // and those override the file. We still check the syntax of the overridden rule.
  share::Rule rule;
  return share::parse_rule(words[0], rule);
}

std::string set_preferred_tag(const Setting& /*setting*/, const Words& words, const Destination& to) {
  to.config.haproxy.prefer = words[0];
  return {};
}

std::string check_preferred_tag(std::string_view name, const Node& node) {
  const auto has_value = [name](const Tag& tag) { return tag.name == name && !tag.value.empty(); };
  if (name.empty() || std::any_of(node.tags.begin(), node.tags.end(), has_value)) return {};
  const auto is_named = [name](const Tag& tag) { return tag.name == name; };
  const bool comes_from_ecs = node.ecs_tags && (name == "zone" || name == "version");
  if (comes_from_ecs && std::none_of(node.tags.begin(), node.tags.end(), is_named)) return {};
  if (name.find('=') != std::string_view::npos) {
    return "is a tag with its value; write the name alone, as in \"zone\", and the sidecar's value in node.tags";
  }
  return "is not among this sidecar's node.tags; give it its own value, as in --tag " +
         in_quotes(std::string(name) + "=a");
}

bool has_backend_share(const std::vector<BackendShare>& shares, std::string_view backend) {
  return std::any_of(shares.begin(), shares.end(),
                     [backend](const BackendShare& one) { return one.backend == backend; });
}

}  // namespace shoal::config
