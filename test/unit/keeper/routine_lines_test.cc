#include "keeper/routine_lines.h"

#include <doctest/doctest.h>

namespace shoal::keeper::routine_lines_test {

TEST_CASE("a reload and a change of state are routine, and a failure is not") {
  RoutineLines lines;
  CHECK(lines.is_routine("[WARNING]  (7) : Proxy www stopped (cumulated conns: FE: 0, BE: 0)."));
  CHECK(lines.is_routine("[WARNING]  (7) : Former worker (9) exited with code 0 (Exit)"));
  CHECK(lines.is_routine("[WARNING]  (7) : CLI : Backup Server a/b is UP/READY (leaving forced maintenance)."));
  for (const char* line : {"[WARNING]  (7) : Former worker (9) exited with code 139 (Segmentation fault)",
                           "[WARNING]  (7) : Server a/b is DOWN, reason: Layer4 connection problem",
                           "[WARNING]  (7) : Server a/b is going DOWN for maintenance (DNS NX status). 0 active",
                           "[WARNING]  (7) : Proxy www hard-stopped (3 remaining conns will be closed).",
                           "[ALERT]    (7) : backend 'a' has no server available!", "[WARNING]  (7) : Loading failure!",
                           "10.0.0.1:80 GET /Server deleted.", "[WARNING]", ""}) {
    CHECK_FALSE(lines.is_routine(line));
  }
}

TEST_CASE("the list of pools that SIGQUIT causes is routine") {
  RoutineLines lines;
  CHECK(lines.is_routine("Dumping pools usage. Use SIGQUIT to flush them."));
  CHECK(lines.is_routine("  - Pool trash (69664 bytes) : 2 allocated (139328 bytes), 2 used"));
  CHECK(lines.is_routine("Total: 19 pools, 6329416 bytes allocated, 6329416 used (~564056 by thread caches)."));
  CHECK_FALSE(lines.is_routine("Total: 19"));
}

TEST_CASE("a command that misses an exiting worker is routine, and a reload without the old sockets is not") {
  RoutineLines lines;
  CHECK(lines.is_routine("[WARNING]  (7) : Failed to transfer socket"));
  CHECK(lines.is_routine("[ALERT]    (7) : socketpair: Cannot transfer the fd 9 over sockpair@4. Giving up."));
  CHECK_FALSE(lines.is_routine("[WARNING]  (7) : Failed to transfer sockets"));
  CHECK_FALSE(lines.is_routine("[ALERT]    (7) : Failed to get the sockets from the old process!"));
}

TEST_CASE("a client that leaves during the hold is routine, and another fault of a script is not") {
  RoutineLines lines;
  CHECK(lines.is_routine("[ALERT]    (7) : Lua function 'shoal_hold': aborting Lua processing on expired timeout."));
  CHECK_FALSE(lines.is_routine("[ALERT]    (7) : Lua function 'own': aborting Lua processing on expired timeout."));
  CHECK_FALSE(lines.is_routine("[ALERT]    (7) : Lua function 'shoal_hold': execution timeout."));
}

TEST_CASE("on a single server, an empty backend is routine if a command has emptied it") {
  constexpr std::string_view kEmpty = "[ALERT]    (7) : backend 'a' has no server available!";
  for (const bool is_local : {true, false}) {
    RoutineLines lines(is_local);
    CHECK(lines.is_routine("[WARNING]  (7) : Server a/b enters drain state. 0 active and 0 backup servers online."));
    CHECK(lines.is_routine(kEmpty) == is_local);
    CHECK_FALSE(lines.is_routine("[WARNING]  (7) : Server a/b is DOWN, reason: Layer4 connection problem"));
    CHECK_FALSE(lines.is_routine(kEmpty));
  }
}

TEST_CASE("the end of the current worker is routine only in a stop") {
  constexpr std::string_view kEnded = "[ALERT]    (7) : Current worker (9) exited with code 143 (Terminated)";
  RoutineLines lines;
  CHECK_FALSE(lines.is_routine(kEnded));
  CHECK(lines.is_routine("[WARNING]  (7) : Exiting Master process..."));
  CHECK(lines.is_routine(kEnded));
  CHECK(lines.is_routine("[NOTICE]   (12) : Loading success."));
  CHECK_FALSE(lines.is_routine(kEnded));
}

}  // namespace shoal::keeper::routine_lines_test
