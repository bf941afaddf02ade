// Checks haproxy.cfg for two ways in which a request can get past the user's own rules:
//   - A client turns its connection into a tunnel, and sends further requests that HAProxy does not read.
//   - A rule reads Content-Length with `hdr_val`, which overflows at 2 GiB.
#include <algorithm>
#include <map>
#include <set>
#include <utility>
#include <vector>

#include "haproxy/advice/config_review.h"
#include "haproxy/advice/request_rules.h"
#include "haproxy/words.h"

namespace shoal::haproxy {
namespace {

constexpr AdviceText kAllowsTunnels = {
    Severity::kWarning, "the backend %0 lets a client open a tunnel past the rule at %1",
    "if a worker accepts CONNECT or an upgrade to HTTP/2, HAProxy checks none of the requests that follow"};
constexpr AdviceText kMisreadsLength = {Severity::kWarning, "%0 has a rule with `%1`, which overflows at 2 GiB",
                                        "the rule takes a very large body for a small one"};

/// TunnelRules describes the `http-request` rules of one section.
struct TunnelRules {
  const ConfigLine* refusal = nullptr;  // This is the first rule that keeps clients out.
  bool handles_connect = false;
  bool handles_upgrades = false;

  void add(const TunnelRules& other) {
    handles_connect = handles_connect || other.handles_connect;
    handles_upgrades = handles_upgrades || other.handles_upgrades;
  }
};

TunnelRules tunnel_rules_of(const ConfigReview& review, const ConfigSection& section) {
  TunnelRules out;
  for (const ConfigLine* line : review.lines_of(section)) {
    // The user has thought of a tunnel if any line names it, even one that permits it.
    const bool is_connect = line->mentions("CONNECT");
    const bool is_upgrade = line->mentions("h2c") || line->text() == kUpgradeGuard;
    out.add({nullptr, is_connect, is_upgrade});
    const bool refuses =
        line->word(0) == "http-request" && is_one_of(line->word(1), "auth deny reject silent-drop tarpit");
    if (refuses && !is_connect && !is_upgrade && out.refusal == nullptr) out.refusal = line;
  }
  return out;
}

/// Returns true if only HAProxy's own user can connect to the frontend. Its requests have then passed another frontend.
bool is_inner_frontend(const ConfigReview& review, const ConfigSection& frontend) {
  const std::vector<const ConfigLine*> binds = review.config.find_all(frontend, "bind");
  return !binds.empty() && std::all_of(binds.begin(), binds.end(), [](const ConfigLine* bind) {
    return !socket_path(bind->word(1)).empty() && word_after(*bind, "mode") == "600";
  });
}

class TunnelReview {
 public:
  explicit TunnelReview(ConfigReview& review) : review_(review) {
    for (const ConfigSection* frontend : review.frontends_of_tasks(true)) {
      if (!is_inner_frontend(review, *frontend)) frontends_.emplace(frontend, tunnel_rules_of(review, *frontend));
    }
  }

  void check(const ReviewedBackend& backend) {
    const ConfigSection& section = *backend.section;
    const TunnelRules own = tunnel_rules_of(review_, section);
    const ConfigLine* passed = nullptr;
    TunnelRules everywhere{nullptr, true, true};
    for (const auto* list : {&backend.frontends, &std::as_const(review_.dynamic_frontends)}) {
      for (const ConfigSection* frontend : *list) {
        const auto found = frontends_.find(frontend);
        if (found == frontends_.end()) continue;
        const TunnelRules& rules = found->second;
        const ConfigLine* const refusal = rules.refusal != nullptr ? rules.refusal : own.refusal;
        if (refusal == nullptr) continue;
        passed = refusal;
        everywhere.handles_connect = everywhere.handles_connect && rules.handles_connect;
        everywhere.handles_upgrades = everywhere.handles_upgrades && rules.handles_upgrades;
      }
    }
    everywhere.add(own);
    // HAProxy itself removes an offer of HTTP/2 since 3.1, and in late releases of older versions.
    everywhere.add({nullptr, false, review_.is_at_least({3, 1})});
    if (passed == nullptr || (everywhere.handles_connect && everywhere.handles_upgrades)) return;
    Fix fix = review_.report(kAllowsTunnels, section, section.header, {review_.config.location(*passed)});
    if (!everywhere.handles_connect) fix.write(section, kConnectGuard);
    if (!everywhere.handles_upgrades) fix.write(section, kUpgradeGuard);
    fix.note("workers then get neither CONNECT nor an upgrade to HTTP/2; remove the rule if they need that");
  }

 private:
  ConfigReview& review_;
  std::map<const ConfigSection*, TunnelRules> frontends_;
};

void review_lengths(ConfigReview& review, const ConfigSection& section) {
  for (const ConfigLine& line : section.lines) {
    for (const std::string_view name : {"content-length", "Content-Length", "Content-length"}) {
      const std::string fetch = concat({"hdr_val(", name, ")"});
      if (!line.mentions(fetch) || line.mentions("res." + fetch) || line.mentions("s" + fetch)) continue;
      review.report(kMisreadsLength, section, line, {fetch})
          .replace_text(line, fetch, concat({"hdr(", name, "),add(0)"}))
          .note("the rule then also applies to lengths of 2 GiB and more");
    }
  }
}

}  // namespace

void review_guards(ConfigReview& review) {
  TunnelReview tunnels(review);
  std::set<const ConfigSection*> sections = review.frontends_of_tasks(true);
  for (const ReviewedBackend& backend : review.backends) {
    if (backend.use == nullptr || !backend.is_http) continue;
    tunnels.check(backend);
    sections.insert(backend.section);
  }
  // A section's `defaults` comes before it, so a pass in reverse finds the whole chain.
  const std::vector<ConfigSection>& all = review.config.sections();
  for (auto section = all.rbegin(); section != all.rend(); ++section) {
    if (sections.contains(&*section) && section->defaults != ConfigSection::kNone) {
      sections.insert(&all[section->defaults]);
    }
  }
  for (const ConfigSection* section : sections) review_lengths(review, *section);
}

}  // namespace shoal::haproxy
