#include "gossip/tags.h"

#include <doctest/doctest.h>

#include <array>

#include "serf/node.h"

namespace shoal::gossip::tags_test {
namespace {

using Names = std::vector<std::string_view>;
using Pairs = std::vector<std::pair<std::string_view, std::string_view>>;

TEST_CASE("tags are encoded whole or not at all") {
  std::array<std::uint8_t, 32> memory{};
  CHECK(wire::tag_value(encode_meta({{"zone", "a"}}, memory), "zone") == "a");
  CHECK(encode_meta({{"zone", std::string(32, 'a')}}, memory).empty());
}

TEST_CASE("the operator's tags must leave room for the longest of shoal's own") {
  const std::vector<config::Tag> tags = {{"a", std::string(235, 'x')}, {"b", std::string(230, 'x')}};
  std::array<std::uint8_t, swim::kMetaBytesMax> memory{};
  CHECK_FALSE(encode_meta(tags_of(tags, "task", "ready"), memory).empty());
  CHECK_FALSE(check_tags(tags).ok());
  CHECK(check_tags(std::span(tags).first(1)).ok());
}

TEST_CASE("a change deletes tags first, then sets and replaces them") {
  std::vector<config::Tag> tags = {{"a", "1"}, {"b", "2"}, {"c", "3"}};
  REQUIRE(change_tags(tags, Names{"a", "b"}, Pairs{{"b", "4"}, {"c", "5"}}).ok());
  CHECK(tags_of(tags, "task", "ready") ==
        Tags{{"role", "task"}, {"state", "ready"}, {"shoal", "3"}, {"b", "4"}, {"c", "5"}});
}

TEST_CASE("a refused change leaves all tags as they were") {
  std::vector<config::Tag> tags = {{"a", "1"}};
  const std::string large(250, 'x');
  CHECK(change_tags(tags, Names{"a", "role"}, {}).error().message.starts_with("the tag role cannot be deleted"));
  CHECK(change_tags(tags, Names{"a"}, Pairs{{"x=y", "1"}}).error().message ==
        "the tag x=y cannot be set: it has = in its name");
  CHECK_FALSE(change_tags(tags, {}, Pairs{{"a", large}, {"b", large}}).ok());
  REQUIRE(tags.size() == 1);
  CHECK(tags[0].value == "1");
}

}  // namespace

}  // namespace shoal::gossip::tags_test
