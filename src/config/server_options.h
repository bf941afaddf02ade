// Options for HAProxy's `add server`, from the operator. HAProxy reads values leniently (`maxconn abc` and `inter` at
// the end of a line pass without a word on 2.6), so keywords (haproxy/server_keywords.h) and values are checked here.
#pragma once

#include <string>
#include <string_view>

#include "config/config.h"

namespace shoal::config {

/// Splits at spaces, checks each word, and puts the words into `clean` with one space between them. Gives what is
/// wrong, empty when all is well. No text is the empty list of options, which is allowed.
[[nodiscard]] std::string check_server_options(std::string_view text, std::string& clean);
/// Returns true if these options are the default of haproxy.server_options, now or in an earlier version.
[[nodiscard]] bool are_built_in(std::string_view clean);
/// Of options that have passed: what is wrong with them beside the other settings. Without `backend`, for one that has
/// no method of its own.
[[nodiscard]] std::string check_server_options_for(const Haproxy& settings, std::string_view clean,
                                                   std::string_view backend = {});
/// The same of haproxy.server_options, for every backend that uses them.
[[nodiscard]] std::string check_general_server_options(const Haproxy& settings);

}  // namespace shoal::config
