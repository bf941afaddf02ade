// Answers of the control socket as people read them: aligned columns. Names and tags come from the network, so each
// goes through `plain_text`.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include "admin/api.h"
#include "admin/servers.h"
#include "base/safe_text.h"

namespace shoal::cli {

enum class Tone : std::uint8_t { kGood, kWarn, kBad, kQuiet };
/// Of an admin::Server's state.
[[nodiscard]] Tone tone_of_state(admin::ServerState state);
/// In that colour where the terminal shows colours. `text` is plain.
[[nodiscard]] std::string toned(std::string text, Tone tone, bool has_colours);

/// The first row is the head. Two blanks between columns, none at the end of a line.
[[nodiscard]] std::string columns(const std::vector<std::vector<std::string>>& rows);

/// Empty if it has no such tag.
[[nodiscard]] std::string_view tag_of(const admin::Member& member, std::string_view name);

[[nodiscard]] std::string members_text(const std::vector<admin::Member>& members, bool has_colours = false);
struct TrafficText {
  std::string rate = "-";  // Requests a second.
  std::string errors = "-";
  std::string retries = "-";
  std::string response = "-";
};
[[nodiscard]] TrafficText traffic_text(const std::optional<admin::Traffic>& traffic);
[[nodiscard]] std::string servers_text(const std::vector<admin::Server>& servers, bool has_colours = false);
/// `list`: the keys; else how many have done what was asked.
[[nodiscard]] std::string keys_text(const admin::KeysAnswer& answer, bool list);

}  // namespace shoal::cli
