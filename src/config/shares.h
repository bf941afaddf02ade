// Rules for shares in the settings: haproxy.backend.NAME.share, and haproxy.shares, which a variable or a flag can
// give.
#pragma once

#include <string>
#include <string_view>
#include <vector>

#include "config/config.h"
#include "config/settings.h"

namespace shoal::config {

inline constexpr std::string_view kSharesKey = "haproxy.shares";
inline constexpr std::string_view kPreferKey = "haproxy.prefer";
/// What each word of haproxy.shares is; it has spaces in it.
inline constexpr std::string_view kBackendAndRule = "BACKEND TAG=VALUE PERCENT";

// Each of these gives what is wrong, empty when all is well.
/// "version=v2 5%". An empty rule is none.
[[nodiscard]] std::string add_backend_share(std::string_view backend, std::string_view rule,
                                            std::vector<BackendShare>& out);
/// Of haproxy.prefer. An empty name is none.
[[nodiscard]] std::string check_preferred_tag(std::string_view name, const Node& node);

// For the table of settings. load() checks the preferred tag.
[[nodiscard]] std::string set_shares(const Setting& setting, const Words& words, const Destination& to);
[[nodiscard]] std::string set_backend_share(const Setting& setting, const Words& words, const Destination& to);
[[nodiscard]] std::string set_preferred_tag(const Setting& setting, const Words& words, const Destination& to);

[[nodiscard]] bool has_backend_share(const std::vector<BackendShare>& shares, std::string_view backend);

}  // namespace shoal::config
