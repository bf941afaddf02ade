#include "admin/ecs_metadata.h"

#include <doctest/doctest.h>

#include <array>
#include <charconv>
#include <string>

#include "base/rng.h"

namespace ecs_metadata_test {

using namespace shoal;
using namespace shoal::admin;

namespace {

std::string plain(const std::string& body) { return "HTTP/1.1 200 OK\r\n\r\n" + body; }

/// Returns an HTTP response with `body` in chunks of random size. It stops after the line of the last chunk.
std::string chunked(std::string_view body, Rng& rng) {
  std::string out = "HTTP/1.1 200 OK\r\ntransfer-ENCODING: Chunked\r\n";
  while (!body.empty()) {
    const std::string_view piece = body.substr(0, 1 + rng.below(std::uint64_t{40}));
    std::array<char, 8> hex{};
    std::to_chars(hex.data(), hex.data() + hex.size(), piece.size(), 16);
    out += std::string("\r\n") + hex.data() + (rng.one_in(4) ? ";a=b\r\n" : "\r\n") + std::string(piece);
    body.remove_prefix(piece.size());
  }
  return out + "\r\n0\r\n";
}

std::string error_of(const std::string& answer) {
  const Result<EcsTask> task = read_ecs_task(answer);
  return task.ok() ? "none" : task.error().message;
}

}  // namespace

TEST_CASE("the task's metadata is asked at the URL's address, below its path") {
  const auto request = ecs_task_request("http://192.0.2.2/v4/abc-1");
  REQUIRE(request.ok());
  CHECK(to_text(request.value().server).view() == "192.0.2.2:80");
  CHECK(request.value().text == "GET /v4/abc-1/task HTTP/1.1\r\nHost: 192.0.2.2\r\nConnection: close\r\n\r\n");
  CHECK(to_text(ecs_task_request("http://[::1]:81/v4/").value().server).view() == "[::1]:81");
  CHECK(to_text(ecs_task_request("http://[::1]/v4").value().server).view() == "[::1]:80");
  CHECK(ecs_task_request("http://127.0.0.1/v4/").value().text.starts_with("GET /v4/task "));
  CHECK(ecs_task_request("http://127.0.0.1").value().text.starts_with("GET /task "));
}

TEST_CASE("a metadata URL of another form than ECS's is refused") {
  for (const char* url : {"", "127.0.0.1/v4", "https://127.0.0.1/v4", "http://", "http://localhost/v4",
                          "http://127.0.0.1:0/v4", "http://127.0.0.1:65536/", "http://a@127.0.0.1/",
                          "http://127.0.0.1/a b", "http://127.0.0.1/a\r\nb", "http://127.0.0.1/v4?a"}) {
    CAPTURE(url);
    CHECK(!ecs_task_request(url).ok());
  }
  CHECK(!ecs_task_request("http://127.0.0.1/" + std::string(1024, 'a')).ok());
}

TEST_CASE("zone and revision are the task's own, and either may be missing") {
  const auto read = [](const char* body) { return read_ecs_task(plain(body)).value(); };
  CHECK(read(R"({"Revision":"7","Limits":{"CPU":0.25},"AvailabilityZone":"eu-1a","Containers":[{"Revision":"8"}]})") ==
        EcsTask{"eu-1a", "7"});
  CHECK(read(R"({"Revision":7,"AvailabilityZone":null})") == EcsTask{"", "7"});
  CHECK(read("{}") == EcsTask{});
}

TEST_CASE("the id is the end of the task's ARN in either format, and an odd one is left out") {
  const auto read = [](const std::string& arn) {
    return read_ecs_task(plain(R"({"Revision":"7","TaskARN":)" + arn + "}")).value();
  };
  CHECK(read(R"("arn:aws:ecs:eu-west-1:111122223333:task/shop/158d1c80")") == EcsTask{"", "7", "158d1c80"});
  CHECK(read(R"("arn:aws:ecs:eu-west-1:111122223333:task/2b88376d-aba3")") == EcsTask{"", "7", "2b88376d-aba3"});
  for (const char* odd : {R"("task/a b")", R"("task/")", R"("arn:aws")", "null"}) CHECK(read(odd) == EcsTask{"", "7"});
}

TEST_CASE("a metadata answer that is of no use says why") {
  const std::string head = "HTTP/1.1 200 OK\r\nTransfer-Encoding: chunked\r\n\r\n";
  const std::pair<std::string, const char*> cases[] = {
      {"", "before its response was complete"},
      {"SSH-2.0\r\n\r\n{}", "not valid HTTP"},
      {"HTTP/1.1 302 Found\r\nLocation: /other\r\n\r\n{}", "status 302"},
      {plain("[]"), "not a JSON object"},
      {plain(R"({"Revision":{}})"), "not a JSON object"},
      {plain(R"({"AvailabilityZone":"a,b=c"})"), "not a word"},
      {plain(R"({"Revision":")" + std::string(65, '1') + "\"}"), "not a word"},
      {head + "ffffffffffffffff\r\n{}\r\n", "before its response was complete"},
      {head + "1\r\n{..1\r\n}\r\n", "not valid HTTP"},
      {head + "1\r\n{\r\n0\r\n\r\n1\r\n}\r\n", "incomplete"}};
  for (const auto& one : cases) {
    CAPTURE(one.first);
    CHECK(error_of(one.first).find(one.second) != std::string::npos);
  }
  std::string longest = plain("{}");
  longest.resize(kEcsAnswerMax, ' ');
  CHECK(error_of(longest) == "none");
  CHECK(error_of(longest + " ") == "the response is longer than 1024 KiB");
}

TEST_CASE("a metadata answer reads the same in any chunks, and no part of it passes for the whole") {
  for (std::uint64_t seed = 1; seed <= 100; ++seed) {
    CAPTURE(seed);
    Rng rng(seed);
    const EcsTask task{"zone-" + std::to_string(rng.next()), std::to_string(rng.next())};
    const std::string body = R"({"AvailabilityZone":")" + task.zone + R"(","Containers":[{"Name":"}"}],)" +
                             std::string(rng.below(std::uint64_t{30}), ' ') + R"("Revision":")" + task.revision + "\"}";
    for (const std::string& answer : {plain(body), chunked(body, rng)}) {
      REQUIRE(read_ecs_task(answer).ok());
      CHECK(read_ecs_task(answer).value() == task);
      for (std::size_t size = 0; size < answer.size(); ++size) REQUIRE(!read_ecs_task(answer.substr(0, size)).ok());
    }
  }
}

}  // namespace ecs_metadata_test
