// Relates the unit shoal-task@api to its task's default node name, such as api.vm-32a79 on the host `vm`.
//
// The name still ends in random digits, because two hosts may have the same name, and because the cluster remembers a
// crashed task while its successor joins. The last dot ends the unit's name, which may have dots of its own.
#pragma once

#include <string>
#include <string_view>

namespace shoal::config {

/// Returns the default node name of a task in `unit`. Returns "" if that is no instance of a template, or if its name
/// does not suit HAProxy or a token.
[[nodiscard]] std::string node_name_of_unit(std::string_view unit, std::string_view host, std::string_view random_hex);

/// Returns true if `node` is a default node name, and `name` is `api`, `shoal-task@api` or `api.vm` for it.
[[nodiscard]] bool is_unit_of_node(std::string_view name, std::string_view node);

}  // namespace shoal::config
