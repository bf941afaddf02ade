// A task's reload may add a protection that the new release relies on. It has to apply before that release starts, and
// must stay if the release is rejected, because a restart would run it all the same. The reload's other changes wait
// for the new worker:
//
//   serving   a.com/api                   strip
//   wanted    b.com a.com/api/admin       2.auth=staff
//   result    a.com/api a.com/api/admin   strip 2.auth=staff
#pragma once

#include "route/route.h"

namespace shoal::route {

/// Returns `serving`, changed so that each of its requests has to pass the protections of both declarations.
/// Returns `wanted` instead if that result is too large to announce, or has an invalid route or option.
[[nodiscard]] Declaration with_added_protection(const Declaration& serving, const Declaration& wanted);
/// Returns true if that result would admit no address to a route, although each declaration admits some.
[[nodiscard]] bool have_disjoint_allow(const Declaration& serving, const Declaration& wanted);

}  // namespace shoal::route
