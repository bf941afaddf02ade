#include "haproxy/runtime/reply_texts.h"

#include <doctest/doctest.h>

#include <string>
#include <vector>

namespace shoal::haproxy::reply_texts_test {
namespace {

using Words = std::vector<std::string>;

TEST_CASE("the pid is found in a whole line of its own") {
  CHECK(pid_in_info("Name: HAProxy\nPid: 4711\nUptime: 0d\n") == 4711);
  CHECK(pid_in_info("Pid: 47") == 0);  // Without the newline, more digits may still arrive.
  CHECK(pid_in_info("Xpid: 1\nPid:2\nPid: x\n") == 0);
  CHECK(pid_in_info("Pid: 0\n") == 0);
  CHECK(pid_in_info("Pid: 99999999999\n") == 0);
  CHECK(pid_in_info("") == 0);
}

TEST_CASE("The reason of a failed reload is the first alert without its pid, as one short line") {
  CHECK(reload_failure_in("Success=0\n[NOTICE] (7) : 3.0\n[ALERT] (7) : cannot bind\n[ALERT] (7) : fatal\n") ==
        "cannot bind");
  CHECK(reload_failure_in("no\tpid file\nmore\n") == "no?pid file");
  CHECK(reload_failure_in(std::string(400, 'x')).size() == 300);
}

TEST_CASE("A refused change is the first reply that reports no success") {
  Words replies = {"\n", "New empty certificate store", "Transaction created", "Success!", "Entry deleted"};
  CHECK(refused_change_in(replies) == "HAProxy does not show what it was sent");
  replies.insert(replies.end(), {"+ \nPermission denied\nmore", "Unknown map"});
  CHECK(refused_change_in(replies) == "HAProxy refuses a change: Permission denied");
}

TEST_CASE("HAProxy's list of files is used only if all paths are absolute") {
  CHECK(absolute_paths_in("/a.cfg;/b c.cfg") == Words{"/a.cfg", "/b c.cfg"});
  CHECK(absolute_paths_in("/a.cfg;b.cfg").empty());
  CHECK(absolute_paths_in(";/a.cfg").empty());
}

}  // namespace
}  // namespace shoal::haproxy::reply_texts_test
