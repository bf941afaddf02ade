#include "config/placeholders.h"

#include <doctest/doctest.h>

namespace placeholders_test {

using namespace shoal::config;

TEST_CASE("the three placeholders are filled in wherever they stand") {
  const PlaceholderValues::Service service{{}, 8080, 3};
  const PlaceholderValues values{"10.0.0.7", {&service, 1}};
  CHECK(fill_placeholders("http://{addr}:{port}/?fd={fd}", values) == "http://10.0.0.7:8080/?fd=3");
  CHECK(fill_placeholders("{port}{port}", values) == "80808080");
  CHECK(fill_placeholders("--fd={fdport}", values) == "--fd=3");  // As the Go prototype has it.
  CHECK(names_fd("{fdport}"));
  CHECK(fill_placeholders("plain", values) == "plain");
  CHECK(fill_placeholders("", values).empty());
}

TEST_CASE("two opening braces are one, and what follows is no placeholder") {
  const PlaceholderValues::Service service{{}, 1, 3};
  const PlaceholderValues values{"a", {&service, 1}};
  CHECK(fill_placeholders("{{port}", values) == "{port}");
  CHECK(fill_placeholders("{{{port}", values) == "{1");
  CHECK(unknown_placeholder("{{name}").empty());
}

TEST_CASE("a brace that begins no word is itself") {
  const PlaceholderValues::Service service{{}, 1, 3};
  const PlaceholderValues values{"a", {&service, 1}};
  for (const char* word : {"{ print $1 }", "{}", "{\"a\":1}", "}", "{", "{port", "{a-b}", "x}y"}) {
    CAPTURE(word);
    CHECK(unknown_placeholder(word).empty());
    CHECK(fill_placeholders(word, values) == word);
  }
}

TEST_CASE("{fd} is found where it would be filled in") {
  CHECK(names_fd("--fd={fd}"));
  CHECK(names_fd("{{{fd}"));
  CHECK_FALSE(names_fd("{{fd}"));
  CHECK_FALSE(names_fd("{port}{addr}"));
  CHECK_FALSE(names_fd("fd"));
}

TEST_CASE("{port} is found where a server is told what to bind, and not in a name") {
  for (const char* word :
       {"{port}", "--port={port}", "0.0.0.0:{port}", "http://[::]:{port}/", "exec ./server -p {port}",
        "./server '{port}'", "./server -p {port}; echo", "{{{port}x={port}"}) {
    CAPTURE(word);
    CHECK(names_port_to_bind(word));
  }
  for (const char* word :
       {"", "port", "{{port}", "--pid-file=/run/web-{port}.pid", "web-{port}", "{port}.sock", "{fd}"}) {
    CAPTURE(word);
    CHECK_FALSE(names_port_to_bind(word));
  }
}

TEST_CASE("any other word in braces is named") {
  CHECK(unknown_placeholder("--port={prt}") == "{prt}");
  CHECK(unknown_placeholder("{port}${HOME}") == "{HOME}");
  CHECK(unknown_placeholder("{PORT}") == "{PORT}");
}

TEST_CASE("a service with a name has placeholders of its own") {
  const PlaceholderValues::Service services[] = {{"http-api", 8080, 3}, {"grpc", 9090, 4}};
  const PlaceholderValues values{"a", services};
  CHECK(fill_placeholders("{port} {port_http_api} {fd_HTTP_API} {port_grpc} {fd_grpc}", values) ==
        "8080 8080 3 9090 4");
  CHECK(names_fd("fd://{fd_grpc}"));
  CHECK(names_port_to_bind("--grpc={port_grpc}"));
  CHECK(!names_port_to_bind("web-{port_grpc}.pid"));
  const std::vector<Service> known = {Service{.name = "http-api"}, Service{.name = "grpc"}};
  CHECK(unknown_placeholder("{port_grpc} {fd_admin}").empty());
  CHECK(placeholder_without_service("{port_grpc} {{port_x} {fd_admin}", known) == "{fd_admin}");
  CHECK(placeholder_without_service("{port} {fd} {port_grpc}", known).empty());
}

}  // namespace placeholders_test
