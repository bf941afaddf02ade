#include "reactor/fs/file_watch.h"

#include <doctest/doctest.h>

#include <cstdio>
#include <fstream>

#include "test_directory.h"
#include "test_loop.h"

namespace shoal::reactor::file_watch_test {
namespace {

void write(const std::string& path, std::string_view text) { std::ofstream(path) << text; }

struct Fixture {
  Fixture() {
    write(path, "one");
    REQUIRE(watch.follow({path}));
    t.run_for(5ms);
    touched = 0;
  }
  [[nodiscard]] bool is_told() {
    return t.run_until([this] { return touched > 0; });
  }

  TestDirectory directory;
  TestLoop t;
  int touched = 0;
  FileWatch watch{t.loop, [this] { ++touched; }};
  std::string path = directory / "haproxy.cfg";
};

TEST_CASE("file watch: who opens the file to read it is told, and nobody else") {
  Fixture f;
  write(f.directory / "another", "x");
  f.t.run_for(20ms);
  CHECK(f.touched == 0);
  std::ifstream read(f.path);
  CHECK(f.is_told());
}

TEST_CASE("file watch: a file that another takes the place of is told, and the new one followed after a look") {
  Fixture f;
  write(f.directory / "new", "two");
  REQUIRE(std::rename((f.directory / "new").c_str(), f.path.c_str()) == 0);
  CHECK(f.is_told());
  f.watch.look_again();
  f.t.run_for(5ms);
  f.touched = 0;
  std::ifstream read(f.path);
  CHECK(f.is_told());
}

TEST_CASE("file watch: a link that leads elsewhere is found by the next look") {
  Fixture f;
  const std::string link = f.directory / "link";
  write(f.directory / "other", "two");
  REQUIRE(::symlink(f.path.c_str(), link.c_str()) == 0);
  REQUIRE(f.watch.follow({link}));
  f.t.run_for(5ms);
  f.watch.look_again();
  f.touched = 0;
  f.watch.look_again();
  CHECK(f.touched == 0);
  REQUIRE(::unlink(link.c_str()) == 0);
  REQUIRE(::symlink((f.directory / "other").c_str(), link.c_str()) == 0);
  f.watch.look_again();
  CHECK(f.touched == 1);
}

TEST_CASE("file watch: files of which one is not there are not followed at all") {
  Fixture f;
  CHECK_FALSE(f.watch.follow({f.path, f.directory / "nothing"}));
  CHECK_FALSE(f.watch.is_following());
  std::ifstream read(f.path);
  f.t.run_for(20ms);
  CHECK(f.touched == 0);
}

}  // namespace
}  // namespace shoal::reactor::file_watch_test
