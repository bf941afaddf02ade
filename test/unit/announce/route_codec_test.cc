#include "announce/route_codec.h"

#include <doctest/doctest.h>

#include <array>
#include <string>

#include "announce/rule_codec.h"
#include "support/texts.h"

namespace shoal::announce::route_codec_test {
namespace {

using Memory = std::array<std::uint8_t, kPayloadBytesMax>;

constexpr std::uint64_t kLargest = ~std::uint64_t{0};

/// Returns the longest announcement, without routes and rules, that a real task can send. `generation` and `backends`
/// stay below the maximum of their types, because `generation` begins with a Unix time in milliseconds and a task has
/// at most 16 backends.
Announcement longest_answer_to_solicit() {
  return {.port = 65535,
          .pool = PoolName(std::string(64, 'p')),
          .state = TaskState::kDeparting,
          .weight = 256,
          .generation = {std::uint64_t{1} << 48, std::uint64_t{1} << 34},
          .nonce = kLargest,
          .further = true,
          .bound_port = 65535,
          .backends = 16,
          .worker = WorkerKind::kAttached,
          .role = {true, true, true, true, {WarmUp::kSecondsMax, WarmUp::kWorkerIds - 1}}};
}

}  // namespace

TEST_CASE("Routes and the protocol come back from an announcement, which a sidecar without routes reads as before") {
  Memory memory;
  const Announcement said{.port = 8080, .pool = PoolName("api"), .role = {.has_routes = true, .speaks_http2 = true}};
  const route::Declaration routes{"a.example.com/api *.example.com", route::Options(true, "a=1 b=x%20y")};
  const Bytes both = with_routes(encode(said, memory), routes, memory);
  CHECK(decode_announced_routes(both) == routes);
  CHECK(decode_announcement(both).value().role == said.role);
  CHECK(decode_announcement(both).value().pool == "api");
  CHECK_FALSE(decode_announced_rules(both).has_value());
  CHECK_FALSE(decode_announced_routes(both.first(both.size() - 1)).has_value());

  const Bytes plain = encode(Announcement{.port = 8080}, memory);
  CHECK_FALSE(decode_announced_routes(plain).has_value());
  CHECK(decode_announcement(plain).value().role == BackendRole{});
}

TEST_CASE("The longest announcement has room for routes of any length, and for the rule or at least its digest") {
  share::RulePage page;
  page.digest = kLargest;
  const std::string value(127, 'v');
  page.rules.push_back(
      {PoolName(std::string(64, 'p')), share::kVersionMax, share::RuleText("a=" + value + " 5% b=" + value + " 0%")});
  for (std::size_t size = 1; size <= route::kAnnouncedSizeMax; ++size) {
    CAPTURE(size);
    Memory first;
    Memory memory;
    const route::Declaration routes{std::string(size, 'r'), route::Options(true, "")};
    const Bytes all = with_rules(with_routes(encode(longest_answer_to_solicit(), first), routes, memory), page, memory);
    REQUIRE(decode_announced_routes(all) == routes);
    REQUIRE(decode_announcement(all).value().nonce == kLargest);
    REQUIRE(decode_announcement(all).value().role == longest_answer_to_solicit().role);
    const share::RulePage read = decode_announced_rules(all).value();
    REQUIRE(read.digest == page.digest);
    if (size <= 100) REQUIRE(read.rules.size() == 1);
    const Bytes on_trial =
        with_rules(with_routes(encode(longest_answer_to_solicit(), first), routes, memory, true), page, memory);
    REQUIRE((decode_announced_routes(on_trial) == routes && has_routes_on_trial(on_trial)));
  }
}

TEST_CASE("Options take no more of an announcement than they are counted for, and none if there are none") {
  Memory memory;
  const route::Declaration plain{std::string(200, 'r'), route::Options(true, "")};
  const std::string released(as_text(with_routes({}, plain, memory)));
  CHECK(released == "\xfa\x01\xc8\x01" + plain.routes + "\x80\x02\x01");
  const route::Declaration full{plain.routes, {true, "a=" + std::string(222, 'x')}};
  const Bytes bytes = with_routes({}, full, memory);
  CHECK(decode_announced_routes(bytes) == full);
  CHECK(bytes.size() - released.size() == full.announced_size() - plain.announced_size());
}

TEST_CASE("A request for routes and the largest page come back as they were") {
  Memory memory;
  const route::PageRequest request =
      decode_routes_request(encode(route::PageRequest{kLargest, 7, true}, memory)).value();
  CHECK((request.table == kLargest && request.after == 7 && request.has_news));
  const route::Page page{kLargest, kLargest - 1, true, std::string(route::Page::kSizeMax, 'e')};
  const Bytes bytes = encode(page, memory);
  const route::Page read = decode_routes_page(bytes).value();
  CHECK((read.table == page.table && read.last == page.last && read.has_more && read.entries == page.entries));
  CHECK_FALSE(decode_routes_page(bytes.first(bytes.size() - 1)).has_value());
  CHECK(decode_routes_page(encode(route::Page{}, memory)).value().table == 0);
}

TEST_CASE("A damaged payload gives routes within the limits, or none") {
  Memory memory;
  const std::string announcement(as_text(with_routes({}, {std::string(route::kAnnouncedSizeMax, 'r')}, memory)));
  const std::string page(as_text(encode(route::Page{1, 1, true, std::string(route::Page::kSizeMax, 'e')}, memory)));
  Rng rng(1);
  for (int round = 0; round < 5000; ++round) {
    const auto routes = decode_announced_routes(as_bytes(test::damaged(rng, announcement)));
    if (routes) REQUIRE(routes->routes.size() <= route::kAnnouncedSizeMax);
    const auto read = decode_routes_page(as_bytes(test::damaged(rng, page)));
    if (read) REQUIRE(read->entries.size() <= route::Page::kSizeMax);
  }
}

TEST_CASE("A guarded task is ready by a word that older sidecars do not know, also as a backup") {
  Memory memory;
  for (const BackendRole role : {BackendRole{.has_routes = true, .is_protected = true}, BackendRole{.speaks_tls = true},
                                 BackendRole{.is_backup = true, .speaks_tls = true}}) {
    const Bytes bytes = encode(Announcement{.port = 8080, .role = role}, memory);
    CHECK(as_text(bytes).find("\x1a\x07guarded") != std::string_view::npos);
    CHECK(decode_announcement(bytes).value().state == TaskState::kReady);
    CHECK(decode_announcement(bytes).value().role == role);
  }
  CHECK(decode_announcement(as_bytes("\x08\x50\x1a\x07guarded")).value().state == TaskState::kUnknown);
}

TEST_CASE("Options travel without routes, and an older proxy is promised routes only if they protect the task") {
  constexpr std::string_view kHasRoutes = "\xb8\x01\x01";
  for (const bool is_protected : {false, true}) {
    Memory memory;
    const route::Declaration options{"", route::Options(false, is_protected ? "auth=staff" : "sticky=true")};
    const BackendRole role{.has_routes = true, .has_only_options = true, .is_protected = is_protected};
    const Bytes bytes = with_routes(encode(Announcement{.port = 8080, .role = role}, memory), options, memory);
    CHECK(decode_announced_routes(bytes) == options);
    CHECK(decode_announcement(bytes).value().role.has_routes);
    CHECK((as_text(bytes).find(kHasRoutes) != std::string_view::npos) == is_protected);
  }
}

TEST_CASE("The longest protected announcement fits in every state, and an older proxy finds no routes in it") {
  route::Declaration routes{"", route::Options(true, "auth=" + std::string(130, 'a'))};
  routes.routes.assign(route::kAnnouncedSizeMax - routes.announced_size(), 'r');
  share::RulePage page;
  page.digest = kLargest;
  Announcement said = longest_answer_to_solicit();
  said.further = false;  // Only a task's first backend answers a solicit.
  said.role.is_protected = true;
  for (const TaskState state : {TaskState::kReady, TaskState::kUnready, TaskState::kDeparting}) {
    Memory memory;
    said.state = state;
    const Bytes all = with_rules(with_routes(encode(said, memory), routes, memory), page, memory);
    CHECK(decode_announced_routes(all) == routes);
    CHECK(decode_announcement(all).value().role.is_protected == (state != TaskState::kDeparting));
  }
  Memory memory;
  CHECK(as_text(with_routes({}, routes, memory)).find("\xfa\x01") == std::string_view::npos);  // This is field 31.
}

}  // namespace shoal::announce::route_codec_test
