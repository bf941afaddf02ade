// Formats the output of `shoal explain URL`.
#pragma once

#include <string>

#include "cli/explain/url_verdict.h"
#include "cli/outcome.h"

namespace shoal::cli {

[[nodiscard]] std::string url_verdict_text(const UrlVerdict& verdict, Format format);

}  // namespace shoal::cli
