// Pace says how often, and for how long, a command repeats a question.
#pragma once

#include "base/time.h"

namespace shoal::cli {

struct Pace {
  Duration limit;  // Polling ends this long after it began, with one last attempt.
  // The pause doubles between these bounds, so a quick change is noticed early and a slow one causes little load.
  Duration first_pause;
  Duration longest_pause;
  // Failed attempts are repeated for this long, through another member if there is one, because the member that we ask
  // may be restarting. An error with the exit code 1 is final.
  Duration outage_most{};
  // This many attempts are made even after `limit`. One silent sidecar can make the first attempt outlast it.
  int attempts_least = 1;
};

}  // namespace shoal::cli
