// Parses the settings that split a backend's requests between tasks (application instances) by tag. A rule such as
// "version=v2 5%" goes either in haproxy.backend.NAME.share, which only a file can set, or in haproxy.shares, which a
// flag or variable can set too.
#pragma once

#include <string>
#include <string_view>
#include <vector>

#include "config/config.h"
#include "config/settings.h"

namespace shoal::config {

inline constexpr std::string_view kSharesKey = "haproxy.shares";
inline constexpr std::string_view kPreferKey = "haproxy.prefer";
/// This is the syntax of one entry in haproxy.shares. Unlike most lists, this list must not be split at spaces.
inline constexpr std::string_view kBackendAndRule = "BACKEND TAG=VALUE PERCENT";

// The functions below that return a string return an error message, or "" on success.
/// Parses a rule such as "version=v2 5%" and appends it to `out`. An empty rule is ignored.
[[nodiscard]] std::string add_backend_share(std::string_view backend, std::string_view rule,
                                            std::vector<BackendShare>& out);
/// Checks that this process's own tags, in `node`, include the tag that haproxy.prefer names, such as "zone". Tasks
/// with the same value for that tag are preferred. An empty `name` is valid, and means no preference.
[[nodiscard]] std::string check_preferred_tag(std::string_view name, const Node& node);

// These are callbacks for the settings table. set_preferred_tag() only stores its value, which load() validates later.
[[nodiscard]] std::string set_shares(const Setting& setting, const Words& words, const Destination& to);
[[nodiscard]] std::string set_backend_share(const Setting& setting, const Words& words, const Destination& to);
[[nodiscard]] std::string set_preferred_tag(const Setting& setting, const Words& words, const Destination& to);

[[nodiscard]] bool has_backend_share(const std::vector<BackendShare>& shares, std::string_view backend);

}  // namespace shoal::config
