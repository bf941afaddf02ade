// Tests which states of a systemd unit are reported, and that findings name their unit.
#include "doctor/unit_findings.h"

#include <doctest/doctest.h>

#include <string>

#include "base/rng.h"
#include "support/texts.h"

namespace shoal::doctor::unit_findings_test {
namespace {

using test::contains;

std::string verdict(const std::string& properties, std::int64_t now_seconds = 30) {
  const std::string output = "Id=shoal-proxy.service\nActiveState=inactive\n\nId=shoal-task@web.service\n" + properties;
  std::string out;
  for (const admin::Finding& one : unit_findings(parse_units(output), now_seconds * 1'000'000))
    out += one.about + " " + std::string(one.severity.text()) + " " + one.seen + " " + one.fix;
  return out;
}

}  // namespace

TEST_CASE("A unit is reported in every phase of a crash loop, and no longer once it has settled") {
  const std::string waiting =
      verdict("ActiveState=activating\nSubState=auto-restart\nResult=exit-code\nExecMainStatus=78");
  for (const char* words : {"shoal-task@web error", "status 78", "invalid", "`journalctl -u shoal-task@web`"})
    CHECK(contains(waiting, words));
  CHECK(contains(verdict("ActiveState=failed\nResult=signal\nExecMainStatus=9\n"), "signal 9"));
  CHECK(contains(verdict("ActiveState=failed\nResult=signal\nExecMainStatus=0\n"), "such as a reload"));
  CHECK(contains(verdict("ActiveState=activating\nNRestarts=1\n"), "error"));
  CHECK(contains(verdict("ActiveState=active\nNRestarts=2\n"), "warning"));
  CHECK(verdict("ActiveState=active\nNRestarts=2\n", 100).empty());
  CHECK(verdict("ActiveState=activating\nNRestarts=0\n").empty());
  CHECK(verdict("ActiveState=inactive\nNRestarts=5\nJob=\n").empty());
  CHECK(contains(verdict("ActiveState=inactive\nNRestarts=5\nJob=812\n"), "starting again"));
}

TEST_CASE("A finding names the unit that it is about, or else the unit that it comes from") {
  std::vector<admin::Finding> found = {{"t", "", "", "wait"}, {"x", "", "", ""}, {"x", "", "", ""}};
  found[0].node = found[1].node = "p";
  name_units({{"t", "shoal-task@a\\x2db"}, {"p", "shoal-proxy"}}, found);
  CHECK(found[0].fix == "wait; the log is in `journalctl -u 'shoal-task@a\\x2db'`");
  CHECK(found[1].fix == "the log is in `journalctl -u shoal-proxy`");
  CHECK(found[2].fix.empty());
}

TEST_CASE("Any output yields only units with a name and without negative numbers") {
  const std::vector<std::string> pieces = {"Id=", "NRestarts=", "\n", "-", "99999999999", "=", ".service"};
  Rng rng(1);
  for (int round = 0; round < 2000; ++round) {
    std::string output;
    for (std::uint64_t size = rng.below(12); size > 0; --size) output += pieces[rng.below(pieces.size())];
    for (const Unit& unit : parse_units(output)) REQUIRE((!unit.name.empty() && unit.restarts >= 0));
  }
}

}  // namespace shoal::doctor::unit_findings_test
