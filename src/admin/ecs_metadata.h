// Builds the request to ECS's task metadata endpoint (version 4) and parses the response. This code does no I/O.
#pragma once

#include <cstddef>
#include <string>
#include <string_view>

#include "base/endpoint.h"
#include "base/result.h"

namespace shoal::admin {

inline constexpr std::size_t kEcsAnswerMax = std::size_t{1024} * 1024;  // The limit includes the HTTP headers.

struct EcsRequest {
  Endpoint server;
  std::string text;
};

/// Builds the request for `URL/task`. `url` must have the form that ECS provides, http://IP[:PORT]/PATH. A host name is
/// rejected, because it would let DNS decide where the request goes.
[[nodiscard]] Result<EcsRequest> ecs_task_request(std::string_view url);

/// Each field holds up to 64 letters, digits, `.`, `_` and `-`, or is empty if the response lacks it.
struct EcsTask {
  std::string zone;
  std::string revision;  // This is the revision of the ECS task definition.
  std::string id{};      // This is the last part of the task's ARN.
  bool operator==(const EcsTask&) const = default;
};

/// Parses the bytes of the HTTP response received so far, chunked or not. Parsing succeeds as soon as the JSON object
/// is complete, so no Content-Length is needed. After an error, call again if more bytes arrive. A redirect is an
/// error.
[[nodiscard]] Result<EcsTask> read_ecs_task(std::string_view answer);

}  // namespace shoal::admin
