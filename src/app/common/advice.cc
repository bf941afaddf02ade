#include "app/common/advice.h"

#include "admin/findings.h"
#include "admin/status.h"
#include "config/audience.h"

namespace shoal::app {
namespace {

config::Audience& own_audience() {
  static config::Audience audience;
  return audience;
}

void adapt_fix(std::string& fix) { fix = own_audience().adapt(fix, config::Audience::Text::kFix); }

}  // namespace

void set_audience(const config::Loaded& loaded) { own_audience() = config::Audience(loaded); }

std::string adapted(std::string_view statement) { return own_audience().adapt(statement); }

admin::Health adapted(admin::Health health) {
  health.reason = adapted(health.reason);
  return health;
}

void adapt(admin::Finding& finding) {
  // Reword `about` only if it is a phrase. Otherwise it names a node, file or setting, which scripts match on.
  if (finding.is_about_phrase) finding.about = adapted(finding.about);
  if (!finding.quotes_lines) finding.seen = adapted(finding.seen);
  finding.matters = adapted(finding.matters);
  adapt_fix(finding.fix);
  if (finding.absence) adapt_fix(finding.absence->fix_if_running);
}

void adapt(admin::Status& status) {
  status.health = adapted(status.health);
  status.ready = adapted(status.ready);
  for (admin::Blocker& blocker : status.blockers) adapt_fix(blocker.fix);
  if (status.exposure) adapt_fix(status.exposure->fix);
  if (!status.task) return;
  for (admin::Guess& guess : status.task->guesses) adapt_fix(guess.fix);
  for (admin::SidecarRow& row : status.task->sidecars) row.reason = adapted(row.reason);
}

std::string_view adapt_log_field(std::string_view key, std::string_view text, std::span<char> memory) {
  using Text = config::Audience::Text;
  if (key == "fix" || key == "hint") return own_audience().adapt(text, Text::kFix, memory);
  return key == "reason" ? own_audience().adapt(text, Text::kStatement, memory) : text;
}

}  // namespace shoal::app
