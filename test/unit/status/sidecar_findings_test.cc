// Tests the diagnostic that a sidecar reports when a task's clock is ahead of the sidecar's.
#include "status/sidecar/sidecar_findings.h"

#include <doctest/doctest.h>

namespace sidecar_findings_test {

using namespace shoal;
using namespace shoal::status;

TEST_CASE("a task whose clock is ahead is named with by how much") {
  constexpr std::int64_t kNow = 1'700'000'000'000;
  sidecar::Options options;
  options.sockets.push_back(FixedString<128>("/run/haproxy.sock"));
  options.registry.members_max = 16;
  config::Haproxy haproxy;
  haproxy.sockets.resize(1);
  const Instant now = Instant{} + 1s;
  sidecar::Core core(options, Rng(1), now);
  const auto announce = [&](std::string_view node, std::int64_t start) {
    const IpAddress addr = *IpAddress::parse("10.0.0.1");
    core.registry().on_member(now, node, addr, MemberStatus::kAlive);
    announce::Announcement word;
    word.port = 80;
    word.generation = {static_cast<std::uint64_t>(start), 1};
    REQUIRE(core.registry().on_announcement(now, node, word) == sidecar::WordVerdict::kTaken);
  };
  announce("right", kNow - 5000);
  announce("ahead", kNow + 3'600'000);
  std::vector<admin::Finding> found;
  find_in_sidecar(core, haproxy, now, kNow, found);
  std::erase_if(found, [](const admin::Finding& f) { return f.seen.find("clock") == std::string::npos; });
  REQUIRE(found.size() == 1);
  CHECK(found[0].about == "ahead");
  CHECK(found[0].seen.find("by 3600 s") != std::string::npos);
}

}  // namespace sidecar_findings_test
