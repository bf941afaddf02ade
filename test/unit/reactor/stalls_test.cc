#include <doctest/doctest.h>
#include <unistd.h>

#include <cerrno>
#include <string>

#include "reactor/fs/directory.h"
#include "reactor/fs/file.h"
#include "reactor/fs/forked_call.h"
#include "reactor/fs/mounts.h"
#include "reactor/fs/parked_file.h"
#include "test_directory.h"
#include "test_loop.h"

namespace shoal::reactor::stalls_test {
namespace {

TEST_CASE("a remote mount is found on the way to a path, also behind links") {
  const TestDirectory folder;
  const std::string top = real_path(folder.path());
  const std::string table = "root / 9p rw 0 0\nserver:/ " + top + "/n\\040fs nfs4 rw 0 0\nx " + top +
                            "/hidden fuse.x rw 0 0\ntmpfs " + top + "/hidden tmpfs rw 0 0\n";
  REQUIRE(replace_file(top + "/table", table, 0600).ok());
  REQUIRE(::symlink((top + "/n fs/a").c_str(), (top + "/absolute").c_str()) == 0);
  REQUIRE(::symlink("./absolute", (top + "/relative").c_str()) == 0);
  REQUIRE(::symlink("loop", (top + "/loop").c_str()) == 0);
  RemoteMounts mounts((top + "/table").c_str());
  for (const char* name : {"/n fs", "//n fs/./b", "/hidden/../n fs/b", "/n fs/../table", "/absolute", "/relative/b"}) {
    CAPTURE(name);
    CHECK(mounts.remote_mount_of(top + name) == top + "/n fs");
  }
  for (const char* name : {"", "/n fs2", "/hidden/b", "/table", "/loop", "/../../../.."}) {
    CAPTURE(name);
    CHECK(mounts.remote_mount_of(top + name).empty());
  }
}

TEST_CASE("a forked call returns more bytes than a pipe holds") {
  const std::string bytes = std::string(300'000, 'x') + std::string(3, '\0');
  ForkedCall call(
      "file", [&bytes] { return std::string(bytes); }, kNoFds);
  REQUIRE(call.wait(kTestTimeout));
  CHECK(call.take_result().value() == bytes);
  CHECK(ForkedCall::pending().empty());
}

TEST_CASE("a lock that a forked call has parked outlives that call, until the file is released") {
  const TestDirectory folder;
  const std::string path = folder / "lock";
  ParkedFile parked;
  REQUIRE(parked.reserve().ok());
  const auto lock = [&]() -> Result<std::string> {
    AppendFile file;
    return file.open(path, 0600).ok() && parked.park(file.fd()).ok() ? Result<std::string>("") : Error{};
  };
  ForkedCall call(path, lock, parked.fds());
  REQUIRE(call.wait(kTestTimeout));
  REQUIRE(call.take_result().ok());
  CHECK(parked.borrow().open());
  CHECK(AppendFile().open(path, 0600).error().code == EWOULDBLOCK);
  parked.release();
  CHECK(!parked.borrow().open());
  CHECK(AppendFile().open(path, 0600).ok());
}

}  // namespace
}  // namespace shoal::reactor::stalls_test
