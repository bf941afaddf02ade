// Logs one line with the signal, the build and a stack trace when the process crashes. The signal then terminates the
// process as usual, so the kernel still writes a core dump.
#pragma once

#include <string_view>

#include "base/log.h"

namespace shoal::reactor {

/// Installs the signal handlers, unless a sanitizer has installed its own. Both strings must stay valid until exit.
void report_crashes(std::string_view version, std::string_view commit);

/// The default format is LogFormat::kText.
void set_crash_report_format(LogFormat format);

/// Returns the GNU build id in hex, which identifies the matching debug symbols, or an empty string if there is none.
[[nodiscard]] FixedString<64> build_id();

}  // namespace shoal::reactor
