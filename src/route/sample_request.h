// Makes up the request that a visitor of a route would cause, as its worker gets it from `shoal proxy`.
#pragma once

#include <optional>
#include <string>

#include "route/route.h"

namespace shoal::route {

struct SampleRequest {
  std::string host;
  std::string path;
  std::string headers;  // These are the other headers, each with its line end.
};

struct SampleRequests {
  SampleRequest of_old;
  SampleRequest of_new;
};

/// Returns the requests for the first route that leads to the worker in both versions. They have no credentials.
[[nodiscard]] std::optional<SampleRequests> sample_requests(const Declaration& of_old, const Declaration& of_new);

}  // namespace shoal::route
