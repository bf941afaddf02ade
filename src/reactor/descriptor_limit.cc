#include "reactor/descriptor_limit.h"

#include <sys/resource.h>

#include <limits>

namespace shoal::reactor {
namespace {

// This state is global because the limit applies to the whole process.
rlimit original_limit{};
bool is_raised = false;

}  // namespace

std::size_t raise_descriptor_limit() {
  rlimit limit{};
  if (::getrlimit(RLIMIT_NOFILE, &limit) != 0) return 0;
  const rlimit raised{limit.rlim_max, limit.rlim_max};
  if (limit.rlim_cur < limit.rlim_max && ::setrlimit(RLIMIT_NOFILE, &raised) == 0) {
    original_limit = limit;
    is_raised = true;
    limit = raised;
  }
  return limit.rlim_cur == RLIM_INFINITY ? std::numeric_limits<std::size_t>::max() : limit.rlim_cur;
}

void restore_descriptor_limit() {
  if (is_raised) ::setrlimit(RLIMIT_NOFILE, &original_limit);
}

std::size_t hard_descriptor_limit() {
  rlimit limit{};
  return ::getrlimit(RLIMIT_NOFILE, &limit) == 0 ? limit.rlim_max : 0;
}

}  // namespace shoal::reactor
