#include "reactor/process/run_state.h"

#include <doctest/doctest.h>
#include <unistd.h>

#include <cstdlib>
#include <filesystem>
#include <fstream>

namespace shoal::reactor::run_state_test {
namespace {

TEST_CASE("this process runs, and one that is not there is gone") {
  CHECK(run_state(::getpid()) == RunState::kRuns);
  CHECK(run_state(0) == RunState::kGone);
}

TEST_CASE("a frozen cgroup is found in either version, wherever the second is mounted") {
  char folder[] = "/tmp/shoal-cgroup-XXXXXX";
  REQUIRE(::mkdtemp(folder) != nullptr);
  const auto write = [&](const char* file, const char* text) {
    const std::filesystem::path path = std::filesystem::path(folder) / file;
    std::filesystem::create_directories(path.parent_path());
    std::ofstream(path) << text;
  };
  write("a/b/cgroup.events", "populated 1\nfrozen 1\n");
  write("thawed/cgroup.events", "populated 1\nfrozen 0\n");
  write("unified/hybrid/cgroup.events", "populated 1\nfrozen 1\n");
  write("freezer/old/freezer.state", "FROZEN\n");
  write("freezer/thawed/freezer.state", "THAWED\n");
  CHECK(is_frozen("0::/a/b\n", folder));
  CHECK(is_frozen("6:freezer:/thawed\n0::/hybrid", folder));
  CHECK(is_frozen("7:cpu:/\n6:freezer:/old\n0::/\n", folder));
  CHECK_FALSE(is_frozen("7:cpu:/old\n6:freezer:/thawed\n0::/thawed\n", folder));
  CHECK_FALSE(is_frozen("", folder));
  std::filesystem::remove_all(folder);
}

}  // namespace
}  // namespace shoal::reactor::run_state_test
