// ECS's task metadata endpoint, version 4: the request for it, and what shoal reads of the answer. Sans-I/O.
#pragma once

#include <cstddef>
#include <string>
#include <string_view>

#include "base/endpoint.h"
#include "base/result.h"

namespace shoal::admin {

inline constexpr std::size_t kEcsAnswerMax = std::size_t{1024} * 1024;  // With its head.

struct EcsRequest {
  Endpoint server;
  std::string text;
};

/// The request for `URL/task`. ECS gives http://ADDRESS/PATH; a port may follow the address. A name is refused, since
/// it would let DNS choose who is asked.
[[nodiscard]] Result<EcsRequest> ecs_task_request(std::string_view url);

/// Each is empty where the answer lacks it, and else has up to 64 letters, digits, `.`, `_` and `-`.
struct EcsTask {
  std::string zone;      // AvailabilityZone
  std::string revision;  // Of the task definition.
  bool operator==(const EcsTask&) const = default;
};

/// `answer`: all bytes so far, chunked or not. It succeeds once the JSON object is whole, so it needs no length, and
/// an error is final only when no more bytes come. A redirect is an error.
[[nodiscard]] Result<EcsTask> read_ecs_task(std::string_view answer);

}  // namespace shoal::admin
