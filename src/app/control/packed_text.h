// Compresses a long text that is to travel in parts, by gossip or through etcd.
#pragma once

#include <optional>
#include <string>
#include <string_view>

namespace shoal::app {

/// Returns the size of the text, a colon, and the text compressed with gossip's LZW.
[[nodiscard]] std::string pack_text(std::string_view text);
[[nodiscard]] std::optional<std::string> unpack_text(std::string_view packed);

}  // namespace shoal::app
