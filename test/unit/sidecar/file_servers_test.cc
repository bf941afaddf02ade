#include "sidecar/file_servers.h"

#include <doctest/doctest.h>

#include <algorithm>
#include <string>

namespace shoal::sidecar::file_servers_test {
namespace {

haproxy::FileServer server(std::string_view name, std::string_view address = "10.0.0.7:80") {
  return {*haproxy::BackendName::parse("web"), *haproxy::ServerName::parse(name), *Endpoint::parse(address), 100};
}

std::string names(const std::vector<haproxy::FileServer>& servers) {
  std::vector<std::string> all;
  all.reserve(servers.size());
  for (const haproxy::FileServer& s : servers) all.emplace_back(s.name.view());
  std::sort(all.begin(), all.end());
  std::string out;
  for (const std::string& name : all) (out += out.empty() ? "" : " ") += name;
  return out;
}

constexpr std::uint32_t kHalf = 50;

}  // namespace

TEST_CASE("Who serves is in the file, with his present place; who is not said any more goes") {
  const auto next = servers_for_file({{server("a", "10.0.0.9:80"), InFile::kYes}, {server("b"), InFile::kYes}},
                                     {server("a"), server("c")}, Knows::kEverything, kHalf);
  CHECK(names(next) == "a b");
  CHECK(next[0] == server("a", "10.0.0.9:80"));
}

TEST_CASE("A sidecar that has just started takes nobody out whom it has not had time to hear of") {
  CHECK(names(servers_for_file({}, {server("a"), server("b")}, Knows::kNotAll, kHalf)) == "a b");
  CHECK(names(servers_for_file({}, {server("a"), server("b")}, Knows::kEverything, kHalf)).empty());
}

TEST_CASE("Who has said that he goes is out at once, whoever else has not been heard") {
  CHECK(names(servers_for_file({{server("a"), InFile::kNo}}, {server("a"), server("b")}, Knows::kNotAll, kHalf)) ==
        "b");
}

TEST_CASE("One whose place has not answered yet stays, and does not come") {
  CHECK(names(servers_for_file({{server("a"), InFile::kAsItWas}, {server("b"), InFile::kAsItWas}}, {server("a")},
                               Knows::kEverything, kHalf)) == "a");
}

TEST_CASE("Several HAProxies: one in which the server stays is enough") {
  CHECK(names(servers_for_file(
            {{server("a"), InFile::kAsItWas}, {server("a"), InFile::kYes}, {server("a"), InFile::kYes}}, {},
            Knows::kEverything, kHalf)) == "a");
}

TEST_CASE("Without a HAProxy to ask, those that fail leave only while enough of their pool stays") {
  const std::vector<haproxy::FileServer> standing = {server("a"), server("b"), server("c"), server("d")};
  const auto with = [&](InFile c, InFile d) {
    return names(servers_for_file(
        {{server("a"), InFile::kYes}, {server("b"), InFile::kSilent}, {server("c"), c}, {server("d"), d}}, standing,
        Knows::kTasks, kHalf));
  };
  CHECK(with(InFile::kYes, InFile::kYes) == "a c d");
  CHECK(with(InFile::kYes, InFile::kSilent) == "a c");
  CHECK(with(InFile::kSilent, InFile::kSilent) == "a b c d");
  // Nobody claims them, and the cluster is known: likewise.
  CHECK(names(servers_for_file({}, standing, Knows::kTasks, kHalf)) == "a b c d");
  CHECK(names(servers_for_file({{server("x"), InFile::kYes}}, {server("a")}, Knows::kTasks, kHalf)) == "x");
}

}  // namespace shoal::sidecar::file_servers_test
