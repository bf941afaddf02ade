// Writes the backend that sends the answers of the route options `redirect` and `respond` (route/answers.h). The map
// names this backend in place of the route's own, so the frontend needs no rule for these options, and a request gets
// here only after all the checks of its route.
#pragma once

#include "proxy/config_lines.h"

namespace shoal::proxy {

void write_answer_backend(ConfigLines& out);

}  // namespace shoal::proxy
