#include "gossip/tags.h"

#include <algorithm>
#include <array>

#include "announce/messages.h"
#include "config/values.h"
#include "serf/node.h"

namespace shoal::gossip {

Bytes encode_meta(const Tags& tags, MutableBytes memory) {
  ByteWriter writer(memory);
  wire::encode_tags_header(writer, static_cast<std::uint32_t>(tags.size()));
  for (const auto& [key, value] : tags) wire::encode_tag(writer, key, value);
  return writer.ok() ? writer.written() : Bytes{};
}

bool runs_shoal(const serf::Member& member) { return !wire::tag_value(member.meta(), kShoalTag).empty(); }

Tags tags_of(std::span<const config::Tag> operators, std::string_view role, std::string_view state) {
  Tags tags = {{"role", std::string(role)},
               {"state", std::string(state)},
               {std::string(kShoalTag), std::string(kShoalTagValue)}};
  for (const config::Tag& tag : operators) tags.emplace_back(tag.name, tag.value);
  return tags;
}

Result<void> check_tags(std::span<const config::Tag> operators) {
  Tags tags = tags_of(operators, "sidecar", "starting");
  tags.emplace_back(announce::kWishTag, announce::to_text(announce::Wish::kDrain));
  std::array<std::uint8_t, swim::kMetaBytesMax> memory;
  if (!encode_meta(tags, memory).empty()) return {};
  return Error{0, "all tags together, shoal's own included, must fit into 512 bytes; shorten them"};
}

Result<void> change_tags(std::vector<config::Tag>& operators, std::span<const std::string_view> without,
                         std::span<const std::pair<std::string_view, std::string_view>> with) {
  std::vector<config::Tag> tags = operators;
  config::Tag tag;
  for (const std::string_view name : without) {
    if (const std::string wrong = config::read_tag(std::string(name) + "=", tag); !wrong.empty()) {
      return Error{0, "the tag " + std::string(name) + " cannot be deleted: it " + wrong};
    }
    std::erase_if(tags, [name](const config::Tag& known) { return known.name == name; });
  }
  for (const auto& [name, value] : with) {
    const std::string text = std::string(name) + "=" + std::string(value);
    const std::string wrong =
        name.find('=') == std::string_view::npos ? config::read_tag(text, tag) : "has = in its name";
    if (!wrong.empty()) return Error{0, "the tag " + std::string(name) + " cannot be set: it " + wrong};
    std::erase_if(tags, [&](const config::Tag& known) { return known.name == tag.name; });
    tags.push_back(tag);
  }
  if (const auto fits = check_tags(tags); !fits.ok()) return fits.error();
  operators = std::move(tags);
  return {};
}

}  // namespace shoal::gossip
