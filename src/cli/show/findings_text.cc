#include "cli/show/findings_text.h"

#include <algorithm>

#include "cli/control_text.h"
#include "cli/show/status_text.h"

namespace shoal::cli {
namespace {

bool has_only_info(const std::vector<admin::Finding>& findings) {
  return std::all_of(findings.begin(), findings.end(),
                     [](const admin::Finding& f) { return f.severity == admin::kInfo; });
}

Tone tone_of(const admin::Finding& finding) {
  if (finding.severity == admin::kError) return Tone::kBad;
  return finding.severity == admin::kInfo ? Tone::kQuiet : Tone::kWarn;
}

std::string findings_text(const std::vector<admin::Finding>& findings, const std::string& asked, bool names_nodes,
                          Format format) {
  const bool has_colours = format.has_colours;
  std::string out;
  for (const admin::Finding& finding : findings) {
    out += toned(plain_text(finding.about), tone_of(finding), has_colours) + ": " + plain_text(finding.seen) + " [" +
           plain_text(finding.severity.text()) + "]\n";
    if (finding.since_ms) out += "  since   " + age_text(*finding.since_ms) + " ago\n";
    if (!finding.matters.empty()) out += "  impact  " + plain_text(finding.matters) + "\n";
    if (!finding.fix.empty()) out += "  fix     " + plain_text(finding.fix) + "\n";
    const bool is_clear = !names_nodes || finding.node.empty() || finding.node == finding.about;
    if (!is_clear) out += "  from    " + plain_text(finding.node) + "\n";
  }
  if (std::all_of(findings.begin(), findings.end(), [](const admin::Finding& f) { return f.intended; }))
    return out + (out.empty() ? "" : "\n") + toned("nothing is wrong", Tone::kGood, has_colours) + "; " + asked;
  if (has_only_info(findings)) return out + "\nno fault was found, but see the notes above; " + asked;
  return out + "\n" + std::to_string(findings.size()) + (findings.size() == 1 ? " finding; " : " findings; ") + asked;
}

}  // namespace

Outcome tell_findings(const std::vector<admin::Finding>& found, const std::string& asked, bool names_nodes,
                      Format format) {
  return {has_only_info(found) ? 0 : 1,
          format.json ? admin::to_json(found) + "\n" : findings_text(found, asked + "\n", names_nodes, format),
          {}};
}

}  // namespace shoal::cli
