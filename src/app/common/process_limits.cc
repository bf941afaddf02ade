#include "app/common/process_limits.h"

#include <sys/resource.h>

#include <cstdio>
#include <cstdlib>

#include "reactor/descriptor_limit.h"

namespace shoal::app {

bool ensure_descriptors(std::size_t needed) {
  const std::size_t limit = reactor::raise_descriptor_limit();
  if (limit >= needed) return true;
  std::fprintf(
      stderr,
      "shoal: the limit of open files is %zu, and shoal needs at least %zu: raise `ulimit -n` (systemd: LimitNOFILE)\n",
      limit, needed);
  return false;
}

void exit_out_of_memory() {
  rlimit space{RLIM_INFINITY, RLIM_INFINITY};
  rlimit data = space;
  ::getrlimit(RLIMIT_AS, &space);
  ::getrlimit(RLIMIT_DATA, &data);
  const bool is_space = space.rlim_cur <= data.rlim_cur;
  const rlim_t limit = is_space ? space.rlim_cur : data.rlim_cur;
  char fix[128] = "allow it with the sysctl vm.overcommit_memory";
  if (limit != RLIM_INFINITY) {
    std::snprintf(fix, sizeof fix, "raise %s, which is %llu MiB",
                  is_space ? "`ulimit -v` (systemd: LimitAS)" : "`ulimit -d` (systemd: LimitDATA)",
                  static_cast<unsigned long long>(limit >> 20));
  }
  std::fprintf(stderr,
               "shoal: out of memory. shoal reserves about 80 MiB of address space, and 32 MiB more for each 1,000 of "
               "gossip.members_max; little of it becomes resident. Lower gossip.members_max, or %s\n",
               fix);
  std::_Exit(kExitSystemLimit);
}

}  // namespace shoal::app
