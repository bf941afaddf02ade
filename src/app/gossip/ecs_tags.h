// node.ecs_tags: the tags `zone` and `version`, from ECS's task metadata.
#pragma once

#include "config/config.h"

namespace shoal::app {

/// Adds those that `config.node.tags` lacks. Asks once, before the role starts, so that a node is never seen without
/// them; that takes 5 s at most. A failure is a warning in the log. Signals stay blocked for the role's own handler.
void add_ecs_tags(config::Config& config);

}  // namespace shoal::app
