// One log line when the process crashes: the signal, which build it is, and the stack. The process then dies of the
// signal, so the kernel still writes a core.
#pragma once

#include <string_view>

#include "base/log.h"

namespace shoal::reactor {

/// Installs the signal handlers, unless a sanitizer has its own. The texts must live as long as the process.
void report_crashes(std::string_view version, std::string_view commit);

/// Text until this is called.
void set_crash_report_format(LogFormat format);

/// The linker's hash of this program in hex, which its debug symbols have too. Empty if it was linked without one.
[[nodiscard]] FixedString<64> build_id();

}  // namespace shoal::reactor
