#include "serf/tag_changes.h"

#include <algorithm>
#include <initializer_list>
#include <string_view>

#include "wire/messages.h"

namespace shoal::serf {
namespace {

struct TagValues {
  std::string_view name;
  std::string_view before = "(unset)";
  std::string_view after = "(unset)";
};

// This limit bounds the work if a member has many tiny tags. The output has no room to list this many anyway.
constexpr std::size_t kComparedTagsMax = 128;
using ComparedTags = InlineVector<TagValues, kComparedTagsMax>;

/// Stores each tag's value in the `side` field of its entry in `tags`. Returns false if `tags` ran out of room.
bool collect_tags(Bytes meta, std::string_view TagValues::*side, ComparedTags& tags) {
  if (meta.empty() || !wire::for_each_tag(meta, [](std::string_view, std::string_view) {})) return true;
  bool has_all = true;
  wire::for_each_tag(meta, [&](std::string_view name, std::string_view value) {
    auto* tag = std::find_if(tags.begin(), tags.end(), [name](const TagValues& one) { return one.name == name; });
    if (tag == tags.end() && tags.full()) {
      has_all = false;
      return;
    }
    if (tag == tags.end()) tag = &tags.push_back({name});
    tag->*side = value.empty() ? "(empty)" : value;
  });
  return has_all;
}

/// Appends `parts` as one item of the comma-separated list. Returns false, and appends nothing, if fewer than `reserve`
/// bytes would remain free.
bool append_change(TagChanges& out, std::initializer_list<std::string_view> parts, std::size_t reserve) {
  TagChanges longer = out;
  bool fits = longer.append(out.empty() ? "" : ", ");
  for (const std::string_view part : parts) fits = fits && longer.append(part);
  if (!fits || longer.size() + reserve > TagChanges::capacity()) return false;
  out = longer;
  return true;
}

}  // namespace

TagChanges describe_tag_changes(Bytes old_meta, Bytes new_meta) {
  constexpr std::size_t kForEllipsis = std::string_view(", ...").size();
  ComparedTags tags;
  bool is_complete = collect_tags(old_meta, &TagValues::before, tags);
  is_complete &= collect_tags(new_meta, &TagValues::after, tags);
  TagChanges out;
  for (const TagValues& tag : tags) {
    if (tag.before == tag.after) continue;
    is_complete &= append_change(out, {tag.name, ": ", tag.before, " -> ", tag.after}, kForEllipsis) ||
                   append_change(out, {tag.name}, kForEllipsis);
  }
  if (!is_complete) append_change(out, {"..."}, 0);
  return out;
}

}  // namespace shoal::serf
