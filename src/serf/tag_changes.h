// Describes how a member's tags have changed, for the log.
#pragma once

#include "base/bytes.h"
#include "base/containers.h"

namespace shoal::serf {

using TagChanges = FixedString<255>;

/// Compares two encoded tag sets, and returns text such as "state: starting -> ready, zone: (unset) -> a". The text is
/// empty if the tags are equal, in any order. If a tag's values do not fit, only its name appears. If a name does not
/// fit either, the text ends with "...". Malformed input counts as having no tags.
[[nodiscard]] TagChanges describe_tag_changes(Bytes old_meta, Bytes new_meta);

}  // namespace shoal::serf
