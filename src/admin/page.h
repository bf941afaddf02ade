// Provides the status page, page.html, which embed_page.py embeds in the executable.
#pragma once

#include <string_view>

namespace shoal::admin {

[[nodiscard]] std::string_view page();
/// Returns the Content-Security-Policy for the page.
[[nodiscard]] std::string_view page_policy();

}  // namespace shoal::admin
