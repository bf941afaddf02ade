// Tests the decisions in src/proxy/memory. The interop tests check that they keep a real HAProxy within its budget.
#include <doctest/doctest.h>

#include "proxy/memory/admission.h"
#include "proxy/memory/relief.h"
#include "proxy/proxy_config.h"
#include "support/texts.h"

namespace shoal::proxy::memory_test {
namespace {

using test::contains;
using Texts = std::vector<std::string>;

constexpr MemoryBudget kBudget{512 * kMebibyte, 69632};

std::uint64_t default_mebibytes(std::map<std::string, std::string> files) {
  files.emplace("/proc/meminfo", "MemTotal:        4194304 kB\nMemFree: 1 kB\n");
  return default_budget_bytes([&files](const std::string& path) { return files[path]; }) / kMebibyte;
}

std::size_t ended(std::uint64_t used, std::vector<std::uint64_t> old, bool is_refusing = false) {
  for (std::uint64_t& size : old) size *= kMebibyte;
  return old_processes_to_end(kBudget, used * kMebibyte, old, is_refusing);
}

Texts step_at(Admission& admission, Duration time, std::uint64_t used, const BackendLoads& loads) {
  return admission.step(Instant{} + time, kBudget, used * kMebibyte, loads);
}

}  // namespace

TEST_CASE("the default budget follows the machine or the tightest cgroup") {
  CHECK(default_mebibytes({}) == 3072);
  CHECK(default_mebibytes({{"/proc/meminfo", ""}}) == 0);
  CHECK(default_mebibytes({{"/proc/meminfo", "MemTotal: 131072 kB\n"}}) == 256);
  CHECK(default_mebibytes({{"/proc/self/cgroup", "0::/a.slice/b.service\n"},
                           {"/sys/fs/cgroup/a.slice/b.service/memory.max", "max\n"},
                           {"/sys/fs/cgroup/a.slice/memory.max", "1073741824\n"}}) == 768);
  CHECK(default_mebibytes({{"/proc/self/cgroup", "0::/\n"}, {"/sys/fs/cgroup/memory.high", "536870912\n"}}) == 384);
  // A container sees its own cgroup at the root, although /proc has the path on the host.
  CHECK(default_mebibytes({{"/proc/self/cgroup", "5:cpu:/x\n4:memory:/docker/1\n0::/\n"},
                           {"/sys/fs/cgroup/memory/memory.stat", "rss 1\nhierarchical_memory_limit 536870912\n"}}) ==
        384);
}

TEST_CASE("socket buffers count only under a limit of cgroup v2, and beyond their allowance") {
  std::map<std::string, std::string> files = {{"/proc/self/cgroup", "4:memory:/x\n0::/a.slice/b.service\n"},
                                              {"/sys/fs/cgroup/a.slice/memory.stat", "anon 1\nsock 8192\n"}};
  const FileReader read = [&files](const std::string& path) { return files[path]; };
  CHECK_FALSE(limited_socket_bytes(read));
  files["/sys/fs/cgroup/a.slice/memory.max"] = "1073741824\n";
  CHECK(limited_socket_bytes(read) == 8192);
  files["/sys/fs/cgroup/a.slice/b.service/memory.stat"] = "anon 1\nsock 4096\nsock_throttled 7\n";
  CHECK(limited_socket_bytes(read) == 4096);
  CHECK(kBudget.counted_part_of(80 * kMebibyte) == 0);
  CHECK(kBudget.counted_part_of(200 * kMebibyte) / kMebibyte == 114);
}

TEST_CASE("the limits are those of the manual, and a large machine keeps all its streams") {
  const MemoryBudget small{256 * kMebibyte, 69632};
  const MemoryBudget large{4096 * kMebibyte, 69632};
  CHECK(small.first_room() / 50 == 400 / 50);
  CHECK(kBudget.first_room() / 100 == 12);
  CHECK(large.first_room() / 1000 == 10);
  CHECK(small.room(small.bytes) / 10 == 4);
  CHECK(kBudget.room(kBudget.bytes) / 5 == 85 / 5);
  CHECK(large.room(large.bytes) / 10 == 69);
  CHECK(small.h2_streams_max() == 32);
  CHECK(kBudget.h2_streams_max() == 64);
  CHECK(MemoryBudget{2048 * kMebibyte, 69632}.h2_streams_max() == 250);
}

TEST_CASE("the budget's lines respect the user's, and a copy for editing has none") {
  ConfigOptions options{.files = Files("/state"), .memory_bytes = kBudget.bytes};
  CHECK(contains(config_template(options, {}, {"web"}), "track-sc2 be_name"));
  CHECK(contains(config_template(options, {{"frontend", "http-request track-sc2 src"}}, {"web"}), "track-sc1 be_name"));
  CHECK(contains(config_template(options, {{"global", "tune.stick-counters 1"}}, {"web"}), "track-sc0 be_name"));
  CHECK_FALSE(contains(config_template(options, {{"global", "tune.stick-counters 0"}}, {"web"}), "track-sc"));
  CHECK(memory_budget(options, {{"global", "nbthread 1\n tune.bufsize 16k # small"}}).buffer_bytes == 16384);
  CHECK(memory_budget(options, {{"global", "tune.bufsize 0"}}).buffer_bytes == 69632);
  options.is_for_editing = true;
  CHECK_FALSE(contains(config_template(options, {}, {"web"}), "shoal_load"));
}

TEST_CASE("the loads come from the backends' rows and from the stick table") {
  const BackendLoads loads = parse_backend_loads(
      "# "
      "pxname,svname,qcur,qmax,scur\nweb,BACKEND,0,0,900,901\napi,BACKEND,0,0,2,3\nshoal_compressed,BACKEND,0,0,70,\n",
      "# table: shoal_load, type: string, size:65536, used:3\n0x1: key=web use=3 exp=0 gpt0=40 conn_cur=800\n"
      "0x2: key=quiet use=0 exp=0 shard=0 gpt0=7 conn_cur=0\n0x3: key=api use=0 exp=0 gpt0=0 conn_cur=0\n"
      "0x4: key=web/large use=70 exp=0 gpt0=0 conn_cur=70\n0x5: key=api/large use=1 exp=0 gpt0=0 conn_cur=1\n");
  REQUIRE(loads.size() == 3);
  CHECK(loads.at("web/large").requests == 70);
  CHECK(loads.at("web").requests == 900);
  CHECK(loads.at("web").streams == 800);
  CHECK(loads.at("web").base == 40);
  CHECK(loads.at("quiet").base == 7);
}

TEST_CASE("a base rises once requests have lasted, at once for websockets, and not while memory is short") {
  Admission admission;
  CHECK(step_at(admission, 0s, 100, {{"web", {500, 0, 0}}}).back().starts_with("set var proc.shoal_room"));
  CHECK(step_at(admission, 2s, 100, {{"web", {900, 0, 0}}}).empty());
  CHECK(step_at(admission, 3s, 100, {{"web", {900, 0, 0}}}) == Texts{"set table shoal_load key web data.gpt0 500"});
  CHECK(step_at(admission, 4s, 100, {{"web", {2500, 1600, 500}}}) ==
        Texts{"set table shoal_load key web data.gpt0 600"});
  CHECK(step_at(admission, 9s, 400, {{"web", {900, 0, 600}}, {"api", {60, 0, 0}}}) ==
        Texts{"experimental-mode on", "set var proc.shoal_room int(87)"});
}

TEST_CASE("new requests do not count against the room that they have lowered themselves") {
  Admission admission;
  static_cast<void>(step_at(admission, 0s, 100, {}));
  // 60 MB are the cost of 202 of the most expensive requests.
  CHECK(step_at(admission, 1s, 160, {{"api", {100, 0, 0}}, {"web", {300, 0, 0}}, {"web/large", {200, 0, 0}}}) ==
        Texts{"set table shoal_load key api data.gpt0 50", "set table shoal_load key web data.gpt0 151",
              "set table shoal_load key web/large data.gpt0 101", "experimental-mode on",
              "set var proc.shoal_room int(841)"});
}

TEST_CASE("a refusal names its backend") {
  CHECK(refusing_backend("proc.shoal_refusal: type=str value=<1799139600/web>\n") == "web");
  CHECK(refusing_backend("Variable not found.\n").empty());
}

TEST_CASE("old processes end only as far as memory requires") {
  CHECK(ended(500, {}) == 0);
  CHECK(ended(300, {80, 80, 80}) == 0);
  CHECK(ended(380, {330}, true) == 0);
  CHECK(ended(470, {330, 30}) == 0);
  CHECK(ended(490, {330, 30}) == 1);
  CHECK(ended(400, {330}, true) == 1);
  CHECK(ended(420, {20, 20}) == 0);
  CHECK(ended(460, {20, 20, 20}) == 2);
  CHECK(ended(380, std::vector<std::uint64_t>(16, 20)) == 3);
  CHECK(ended(300, std::vector<std::uint64_t>(12, 20)) == 0);
  CHECK(ended(300, std::vector<std::uint64_t>(12, 20), true) == 5);
}

TEST_CASE("only transfers that wait are ended, and only those of the backend that has most") {
  std::string sessions;
  const auto add = [&sessions](int count, const std::string& start, std::string_view rest) {
    for (int i = 0; i < count; ++i) sessions.append(start + std::to_string(i)).append(rest).append("\n");
  };
  add(3, "0xa", ": be=api srv=s rp[f=8h,i=5,an=4h,rx=,wx=59m56s,ax=] scf=[8,0h,fd=12] scb=[8,211h,fd=14] exp=0s");
  add(50, "0xb", ": be=chat srv=s rp[f=8h,i=0,an=0h,rx=59m,wx=,ax=] scb=[8,1h,fd=13,rex=59m21s,wex=] exp=59m");
  CHECK(transfers_to_end(sessions).sessions.empty());
  add(9, "0xc", ": be=web srv=s scf=[8,402h,fd=12,rex=,wex=] scb=[8,1211h,fd=14,rex=,wex=58m23s] exp=0s");
  CHECK(transfers_to_end(sessions).backend == "web");
  CHECK(transfers_to_end(sessions).sessions == Texts{"0xc7", "0xc8"});
}

}  // namespace shoal::proxy::memory_test
