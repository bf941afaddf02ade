// This is what the log and `shoal doctor` say about a backend that seems to hold several services.
#pragma once

#include "admin/findings.h"
#include "route/mixed_backends.h"

namespace shoal::diagnosis {

[[nodiscard]] admin::Finding mixed_finding(const route::MixedBackend& backend);

}  // namespace shoal::diagnosis
