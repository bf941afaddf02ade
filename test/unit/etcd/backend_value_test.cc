#include "etcd/backend_value.h"

#include "doctest/doctest.h"

namespace shoal::etcd::backend_value_test {
namespace {

using namespace std::string_view_literals;

/// Parses the etcd value `text` and returns it re-encoded as JSON, or returns the error message.
std::string read(std::string_view text) {
  BackendValue value;
  const std::string wrong = read_backend_value(text, value);
  return wrong.empty() ? json_text(value) : wrong;
}

bool says(std::string_view text, std::string_view words) { return text.find(words) != std::string_view::npos; }

}  // namespace

TEST_CASE("an address is written as it is read") {
  for (const std::string_view text : {"10.0.3.7:41233", "[fd00::7]:80"}) {
    BackendValue value;
    REQUIRE(read_backend_value(text, value).empty());
    CHECK(address_text(value) == text);
    CHECK(value.weight == 100);
    CHECK(value.pool.empty());
    CHECK_FALSE(value.draining);
  }
}

TEST_CASE("blanks and line ends around a value are not meant") {
  CHECK(says(read("10.0.3.7:80\n"), "10.0.3.7:80"));
  CHECK(says(read(" \t10.0.3.7:80 \r\n"), "10.0.3.7:80"));
  CHECK(says(read("\n{\"address\": \"10.0.3.7:80\"}\n"), "10.0.3.7:80"));
}

TEST_CASE("what is no address is told with what to write") {
  const std::pair<std::string_view, std::string_view> rows[] = {
      {"", "is empty"},
      {" \n", "is empty"},
      {"10.0.3.7", "no port"},
      {"[::1]", "no port"},
      {"fd00::7", "without brackets"},
      {"2001:db8:0:0:0:0:0:1:80", "without brackets"},
      {"10.0.3.7:0", "port 0"},
      {"10.0.3.7:65536", "1 to 65535"},
      {"10.0.3.7:http", "no port after its colon"},
      {"10.0.3.7:", "no port after its colon"},
      {"10.0.3.7:-1", "no port after its colon"},
      {":8080", "no address before its port"},
      {"web-1:8080", "instead of an IP address"},
      {"localhost:8080", "instead of an IP address"},
      {"10.0.3:8080", "no valid IP address"},
      {"10.0.3.007:8080", "no valid IP address"},
      {"[10.0.3.7]:8080", "no valid IP address"},
      {"http://10.0.3.7:8080", "is a URL"},
      {"0.0.0.0:8080", "not an address of one host"},
      {"224.0.0.1:8080", "not an address of one host"},
      {"10.0.3.7:80 10.0.3.8:80", "contains whitespace"},
      {"10.0.3.7:80\nserver evil", "control character"},
      {"10.0.3.7:80\0x"sv, "control character"},
  };
  for (const auto& row : rows) {
    const std::string_view text = row.first, words = row.second;
    const std::string wrong = read(text);
    CAPTURE(text);
    CAPTURE(wrong);
    CHECK(says(wrong, words));
    CHECK(says(wrong, "write IP:PORT"));
  }
}

TEST_CASE("JSON says more; what we do not know in it is left alone") {
  BackendValue value;
  REQUIRE(read_backend_value(R"({"id": [1, {"a": null}], "address": "10.0.3.7:80", "backend": "web", "weight": 7,
                                 "state": "draining"})",
                             value)
              .empty());
  CHECK(value.pool == "web");
  CHECK(value.weight == 7);
  CHECK(value.draining);
  CHECK(json_text(value) == R"({"address":"10.0.3.7:80","backend":"web","weight":7,"state":"draining"})");
  CHECK(read(json_text(value)) == json_text(value));
  CHECK(read(R"({"address":"[::1]:80"})") == R"({"address":"[::1]:80","weight":100,"state":"ready"})");
}

TEST_CASE("wrong JSON is told by its member") {
  const std::pair<std::string_view, std::string_view> rows[] = {
      {"{", "is not valid JSON"},
      {R"({"address":"10.0.3.7:80"} x)", "is not valid JSON"},
      {R"({"weight":1})", "has no \"address\""},
      {R"({"address":"web:80"})", "has an \"address\" that has a host name"},
      {R"({"address":80})", "has an \"address\" that is not a string"},
      {R"({"address":"10.0.3.7:80","weight":257})", "0 to 256"},
      {R"({"address":"10.0.3.7:80","weight":"1"})", "0 to 256"},
      {R"({"address":"10.0.3.7:80","weight":-1})", "0 to 256"},
      {R"({"address":"10.0.3.7:80","state":"gone"})", "neither"},
      {R"({"address":"10.0.3.7:80","backend":"a\nserver b"})", "not a valid HAProxy name"},
      {R"({"address":"10.0.3.7:80","backend":5})", "not a string"},
      {R"({"address":"10.0.3.7:80\n"})", "control character"},
  };
  for (const auto& row : rows) {
    const std::string_view text = row.first, words = row.second;
    CAPTURE(text);
    CHECK(says(read(text), words));
  }
  CHECK(says(read("{\"address\":\"10.0.3.7:80\",\"x\":" + std::string(100'000, '[')), "is not valid JSON"));
  CHECK(
      says(read(R"({"address":"10.0.3.7:80","backend":")" + std::string(65, 'a') + "\"}"), "not a valid HAProxy name"));
}

TEST_CASE("tags are written only if there are any, and read as written") {
  CHECK_FALSE(says(read("10.0.3.7:80"), "tags"));
  const std::string text =
      R"({"address":"10.0.3.7:80","weight":100,"state":"ready","tags":{"version":"v2","zone":"a \"b\""}})";
  CHECK(read(text) == text);
}

TEST_CASE("tags of another shape do not cost a backend its server") {
  for (const std::string tags : {R"(["a","b"])", "null", "5", R"({"a":{"b":1},"c":[],"d":null,"":"x"})"}) {
    CHECK(read(R"({"tags":)" + tags + R"(,"address":"10.0.3.7:80"})") == read("10.0.3.7:80"));
  }
  CHECK(says(read(R"({"address":"10.0.3.7:80","tags":{"a":"1","b":[],"v":2,"a":"3"}})"), R"({"a":"3","v":"2"})"));
  std::string many = R"({"address":"10.0.3.7:80","tags":{"t":"")";
  for (std::size_t i = 0; i < kTagsMax; ++i) many += ",\"" + std::to_string(i) + "\":1";
  BackendValue value;
  REQUIRE(read_backend_value(many + "}}", value).empty());
  CHECK(value.tags.size() == kTagsMax);
}

TEST_CASE("a wrong value leaves the old one as it is") {
  BackendValue value;
  REQUIRE(read_backend_value("10.0.3.7:80", value).empty());
  CHECK_FALSE(read_backend_value(R"({"address":"10.0.3.8:80","weight":999})", value).empty());
  CHECK(address_text(value) == "10.0.3.7:80");
}

TEST_CASE("routes and the protocol are read as they are written, and only written where there are any") {
  const std::string text = read(R"({"address": "10.0.3.7:80", "routes": ["a.com/api", "*.b.com"],
                                    "strip_prefix": true, "protocol": "h2"})");
  CHECK(says(text, R"("routes":["a.com/api","*.b.com"],"strip_prefix":true,"protocol":"h2")"));
  CHECK(read(text) == text);
  CHECK(says(read(R"({"address": "10.0.3.7:80", "routes": "a.com"})"), R"("routes":["a.com"])"));
  CHECK(read(R"({"address": "10.0.3.7:80", "routes": [], "strip_prefix": false, "protocol": "http1"})") ==
        read("10.0.3.7:80"));
}

TEST_CASE("a key that uses those fields for something else is still a server") {
  CHECK(read(R"({"address": "10.0.3.7:80", "routes": {"a": 1}, "strip_prefix": "/api", "protocol": 6})") ==
        read("10.0.3.7:80"));
}

TEST_CASE("an empty route is not taken for no route, which would be the default one") {
  BackendValue value;
  REQUIRE(read_backend_value(R"({"address": "10.0.3.7:80", "routes": [""]})", value) == "");
  CHECK_FALSE(value.routes.routes.empty());
}

TEST_CASE("A route's further options are one text beside strip_prefix") {
  BackendValue value;
  REQUIRE(read_backend_value(R"({"route_options": "b=2 a=1", "strip_prefix": true, "address": "10.0.3.7:80"})", value)
              .empty());
  CHECK(value.routes.options.text() == "strip a=1 b=2");
  CHECK(says(json_text(value), R"("strip_prefix":true,"route_options":"a=1 b=2")"));
}

TEST_CASE("A warm-up is read and written, and a key with an unusable one is still a server") {
  BackendValue value;
  REQUIRE(read_backend_value(R"({"address": "10.0.3.7:80", "warm_up_seconds": 99999, "worker_id": 7})", value).empty());
  CHECK(says(json_text(value), R"("warm_up_seconds":3600,"worker_id":7)"));
  REQUIRE(read_backend_value(R"({"warm_up_seconds": "x", "worker_id": -1, "address": "10.0.3.7:80"})", value).empty());
  CHECK(value.warm_up == WarmUp{});
  CHECK_FALSE(says(json_text(value), "warm_up"));
}

TEST_CASE("A protected or TLS server has a state that older sidecars refuse, until it drains") {
  const auto with = [](const std::string& fields) { return read(R"({"address": "10.0.3.7:80", )" + fields + "}"); };
  for (const std::string guard : {R"("route_options": "auth=staff")", R"("protocol": "https")"}) {
    CHECK(says(with(guard + R"(, "state": "ready")"), R"("state":"guarded")"));
    CHECK(says(with(guard + R"(, "state": "backup")"), R"("state":"guarded","backup":true)"));
    CHECK(says(with(guard + R"(, "state": "draining")"), R"("state":"draining")"));
    CHECK(read(with(guard)) == with(guard));
  }
  CHECK(says(with(R"("route_options": "sticky=true")"), R"("state":"ready")"));
  CHECK(says(with(R"("state": "guarded")"), "require_repair=guarded"));
}

TEST_CASE("Route options may be an array of plain words, and any other type counts as a protection") {
  const auto with = [](const std::string& options) {
    return read(R"({"address": "10.0.3.7:80", "strip_prefix": true, "route_options": )" + options + "}");
  };
  CHECK(says(with(R"(["b=x y%", "a=1"])"), R"("strip_prefix":true,"route_options":"a=1 b=x%20y%25")"));
  for (const char* none : {"[]", "null", R"("")"}) CHECK(with(none).ends_with(R"("strip_prefix":true})"));
  for (const char* wrong : {R"({"auth": "staff"})", R"(["auth=staff", 1])", R"([["auth=staff"]])", "true", "7"}) {
    CHECK(says(with(wrong), R"("state":"guarded","strip_prefix":true,"route_options":"require_repair=true")"));
  }
}

}  // namespace shoal::etcd::backend_value_test
