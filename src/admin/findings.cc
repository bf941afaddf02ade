#include "admin/findings.h"

#include <algorithm>
#include <utility>

#include "admin/json_fields.h"

namespace shoal::admin {

Finding intended_finding(std::string about, std::string seen, std::string matters) {
  Finding out{std::move(about), std::move(seen), std::move(matters), "", kInfo};
  out.intended = true;
  return out;
}

void set_absence(Finding& finding, const std::string& start, Absence absence) {
  finding.fix = start + "; if one is running, " + absence.fix_if_running;
  finding.absence = std::move(absence);
}

bool has_finding(const std::vector<Finding>& findings, const Finding& finding) {
  return std::any_of(findings.begin(), findings.end(), [&](const Finding& other) {
    return other.about == finding.about && other.seen == finding.seen && other.backend == finding.backend;
  });
}

std::string to_json(const std::vector<Finding>& findings) { return rows_json("findings", findings); }

bool from_json(std::string_view text, std::vector<Finding>& out) { return read_rows_json(text, "findings", out); }

}  // namespace shoal::admin
