#include "certificates/local_ca/local_leaves.h"

#include <doctest/doctest.h>

#include "certificates/certificate_intake.h"

namespace shoal::certificates::local_leaves_test {
namespace {

using Names = std::vector<std::string>;
using Step = LocalLeaves::Step;

constexpr std::int64_t kDayMs = 86'400'000;

/// Plays the driver's part with a directory in memory.
struct Site {
  LocalLeaves leaves;
  std::map<std::string, Certificate> disk;
  std::int64_t now_ms = 1000 * kDayMs;

  void route(const std::set<std::string>& hosts, const Names& domains = {"test", "10.0.0.1", "10.0.0.2"}) {
    leaves.set_hosts(hosts, LocalScope(domains));
  }

  /// Works until nothing needs attention, and returns the number of leaves that were issued.
  int settle() {
    int issued = 0;
    for (Names batch; !(batch = leaves.files_to_examine(now_ms, 2)).empty();) {
      for (const std::string& file : batch) {
        const auto found = [&] { return disk.contains(file) ? std::optional(disk[file]) : std::nullopt; };
        const Step step = leaves.step_for(file, found(), now_ms);
        if (step == Step::kDelete) disk.erase(file);
        if (step == Step::kIssue) {
          disk[file].names = leaves.hosts_of(file);
          disk[file].not_before_ms = now_ms;
          disk[file].not_after_ms = now_ms + 30 * kDayMs;
          REQUIRE(++issued < 100);
        }
        leaves.on_settled(file, found(), step == Step::kIssue);
      }
    }
    return issued;
  }
};

TEST_CASE("each covered name gets a leaf, and all addresses share one") {
  Site site;
  site.route({"a.test", "*.b.test", "outside.example", "10.0.0.1", "10.0.0.3"});
  CHECK(site.settle() == 3);
  CHECK(site.disk.at("_.b.test.leaf.pem").names == Names{"*.b.test"});
  site.route({"10.0.0.1", "10.0.0.2"});
  CHECK(site.settle() == 1);
  CHECK(site.disk.at("_addresses.leaf.pem").names == Names{"10.0.0.1", "10.0.0.2"});
  site.route({"10.0.0.2"});
  CHECK(site.settle() == 0);
  site.route({"10.0.0.2"}, {"10.0.0.2"});
  CHECK(site.settle() == 1);
  CHECK(site.disk.size() == 1);
  CHECK(site.disk.at("_addresses.leaf.pem").names == Names{"10.0.0.2"});
}

TEST_CASE("a leaf is renewed when it is due, and when the clock is set back") {
  Site site;
  site.route({"a.test"});
  CHECK(site.settle() == 1);
  site.now_ms += 20 * kDayMs - 1;
  CHECK(site.settle() == 0);
  site.now_ms += 1;
  CHECK(site.settle() == 1);
  site.now_ms -= 1;
  CHECK(site.settle() == 1);
  site.now_ms += 400 * kDayMs;
  CHECK(site.settle() == 1);
}

TEST_CASE("a leaf without a route stays until it is due") {
  Site site;
  site.route({"a.test", "b.test"});
  site.settle();
  site.route({});
  site.settle();
  site.route({"a.test"});
  CHECK(site.settle() == 0);
  CHECK(site.disk.size() == 2);
  site.now_ms += 20 * kDayMs;
  CHECK(site.settle() == 1);
  CHECK(site.disk.size() == 1);
}

TEST_CASE("a leaf is examined again when its file or the root's key has changed") {
  Site site;
  site.route({"a.test", "b.test"});
  site.settle();
  site.leaves.on_changed("a.test.leaf.pem");
  CHECK(site.leaves.files_to_examine(site.now_ms, 9) == Names{"a.test.leaf.pem"});
  CHECK(site.settle() == 0);
  site.disk["a.test.leaf.pem"] = site.disk["b.test.leaf.pem"];
  site.leaves.on_changed("a.test.leaf.pem");
  CHECK(site.settle() == 1);
  site.disk.clear();
  site.leaves.on_new_key();
  CHECK(site.settle() == 2);
  CHECK(site.leaves.step_for("unknown.leaf.pem", std::nullopt, site.now_ms) == Step::kDelete);
}

TEST_CASE("a host without a leaf comes first, and a file that has failed comes last") {
  Site site;
  for (const char* file : {"b.test.leaf.pem", "c.test.leaf.pem"}) site.leaves.on_changed(file);
  site.route({"a.test", "c.test", "d.test"});
  site.leaves.on_failed("a.test.leaf.pem");
  CHECK(site.leaves.has_failures());
  CHECK(site.leaves.files_to_examine(site.now_ms, 9) ==
        Names{"d.test.leaf.pem", "c.test.leaf.pem", "b.test.leaf.pem", "a.test.leaf.pem"});
  CHECK(site.settle() == 3);
  CHECK_FALSE(site.leaves.has_failures());
}

TEST_CASE("a requested renewal lasts until it has succeeded or has become impossible") {
  Site site;
  site.route({"a.test"});
  site.settle();
  site.leaves.renew("b.test");
  CHECK_FALSE(site.leaves.is_renewing("b.test"));
  site.leaves.renew("a.test");
  CHECK(site.leaves.is_renewing("a.test"));
  SUBCASE("it succeeds") { CHECK(site.settle() == 1); }
  SUBCASE("the file fails") { site.leaves.on_failed("a.test.leaf.pem"); }
  SUBCASE("the root fails") { site.leaves.give_up_renewals(); }
  SUBCASE("the route is removed") { site.route({}); }
  CHECK_FALSE(site.leaves.is_renewing("a.test"));
}

TEST_CASE("every host has its own file, which is not taken for another's key") {
  const std::string stem(250, 'a');
  std::set<std::string> files;
  for (const std::string& host : Names{"a.test", "a.test-key", "cert", "key", "chain", stem + ".b", stem + ".c"}) {
    const std::string file = LocalLeaves::file_of(host);
    CHECK(LocalLeaves::is_leaf_file(file));
    CHECK(file.size() + sizeof ".0123456789abcdef" <= 256);
    files.insert(file);
  }
  CHECK(pair_with_keys(files).size() == 7);
  CHECK_FALSE(LocalLeaves::is_leaf_file("mine.pem"));
}

}  // namespace
}  // namespace shoal::certificates::local_leaves_test
