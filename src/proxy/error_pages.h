// Describes the pages that the proxy sends in place of HAProxy's own (the setting proxy.error_pages), and the page for
// a backend in maintenance.
#pragma once

#include <array>
#include <cstddef>
#include <string>
#include <string_view>

namespace shoal::proxy {

/// A page's file is its name plus ".html". These are the statuses that the proxy itself can answer with.
inline constexpr std::array<std::string_view, 11> kErrorPageNames = {"400", "401", "403", "404", "408", "413",
                                                                     "429", "500", "502", "503", "504"};
inline constexpr std::string_view kMaintenancePageName = "maintenance";
/// A page, its headers and a maintenance message must fit into one of HAProxy's buffers.
inline constexpr std::size_t kPageSizeMax = std::size_t{48} << 10;

/// Returns the maintenance page as a log format of HAProxy, in which the message takes the place of each "{message}".
/// An empty `html` gives shoal's own page.
[[nodiscard]] std::string maintenance_format(std::string_view html);

}  // namespace shoal::proxy
