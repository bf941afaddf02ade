#include "keeper/stop_report.h"

#include <doctest/doctest.h>

#include <array>
#include <string>

namespace shoal::keeper::stop_report_test {
namespace {

// The texts in the next three functions are shortened from real responses of HAProxy 2.6.
std::string client(const std::string& buffers) {
  return "     12 : st=0x000021 back=0 cflg=0x00000300 fe=shoal_www " + buffers + " .exp=29s xprt=RAW\n";
}

std::string stream(const std::string& frontend, const std::string& status) {
  return "0x7fd294046b10: [31/Dec/2026:21:57:08.652107] id=2\n  frontend=" + frontend + " (id=1 mode=http)\n" +
         (status.empty() ? "" : "  txn=0x7fd2940470e0 flags=0x3000 meth=1 status=" + status + " req.st=MSG_DONE\n");
}

std::string worker(const std::string& work) { return work + stream("GLOBAL", "") + "\nName: HAProxy\nStopping: 1\n\n"; }

bool is_idle(std::string_view answer, std::size_t workers = 1) {
  StopReport whole(workers);
  whole.read(answer);
  StopReport in_bytes(workers);
  for (std::size_t i = 0; i < answer.size(); ++i) in_bytes.read(answer.substr(i, 1));
  CHECK(whole.is_idle() == in_bytes.is_idle());
  return whole.is_idle();
}

TEST_CASE("each worker is asked by its process id") {
  CHECK(stop_question(std::array{7, 9}) ==
        "@!7 show fd;@!7 show sess all;@!7 show info;@!9 show fd;@!9 show sess all;@!9 show info;quit\n");
}

TEST_CASE("idle connections and websockets are no requests") {
  CHECK(is_idle(worker(client(".ibuf=0@(nil)+0/0 .obuf=0@(nil)+0/0"))));
  CHECK(is_idle(worker(client(".dbuf=0@(nil)+0/0 .mbuf=[1..1|32],h=[0@(nil)+0/0],t=[0@(nil)+0/0]"))));
  CHECK(is_idle(worker(stream("shoal_www", "101")) + worker(""), 2));
}

TEST_CASE("a request counts from the first byte of its head to the last byte of its response") {
  CHECK_FALSE(is_idle(worker(client(".ibuf=18@0x55988c827850+48/16384 .obuf=0@(nil)+0/0"))));
  CHECK_FALSE(is_idle(worker(stream("shoal_www", "-1"))));
  CHECK_FALSE(is_idle(worker(stream("shoal_www", "101")) + worker(stream("shoal_www", "200")), 2));
  CHECK_FALSE(is_idle(worker(client(".ibuf=0@(nil)+0/0 .obuf=900@0x55988c827850+0/16384"))));
  CHECK_FALSE(is_idle(worker(client(".dbuf=0@(nil)+0/0 .mbuf=[1..3|32],h=[16384@0x55988c827850+0/16384]"))));
  CHECK_FALSE(is_idle(worker(stream("own_tcp_service", ""))));
}

TEST_CASE("an answer that proves nothing counts as busy") {
  CHECK_FALSE(is_idle("", 0));
  CHECK_FALSE(is_idle(worker("") + "Can't find the target PID matching the prefix '@!9'\n", 2));
  CHECK_FALSE(is_idle(stream("GLOBAL", "") + "Stopping: 0\n"));
  CHECK_FALSE(is_idle("streams in a future form\nStopping: 1\n"));
}

}  // namespace
}  // namespace shoal::keeper::stop_report_test
