#include "haproxy/config/config_source.h"

#include <doctest/doctest.h>

#include <array>

#include "haproxy/words.h"

namespace config_source_test {

using namespace shoal::haproxy;
using Words = std::vector<std::string>;

Configuration read(const std::string& text) { return Configuration::read(std::array{ConfigFile{"f.cfg", text}}, {}); }

TEST_CASE("the files of a command line") {
  const CommandLine line =
      parse_command_line(split_list("-sf 7 8 -x -f -Ws -f a -C /etc -L -C -db -f d/ -- b -f", ' '));
  CHECK(line.paths == Words{"a", "d/", "b", "-f"});
  CHECK(line.directory == "/etc");
  CHECK(parse_command_line(Words{"-f"}).paths.empty());
  CHECK(is_among_paths("d//x.cfg", line.paths));
  CHECK(is_among_paths("b", line.paths));
  CHECK(!is_among_paths("e/a", line.paths));

  const Words command = split_list("env X=/haproxy nice /usr/sbin/haproxy-3.2 -W", ' ');
  CHECK(haproxy_in_command(command).size() == 2);
  CHECK(haproxy_in_command(Words{"/haproxy/start"}).empty());
}

TEST_CASE("which files of a directory are loaded") {
  CHECK(is_loaded_from_directory("10-web.cfg"));
  for (const char* name : {".web.cfg", ".web.cfg.new", "web.cfg.last", "web.cfg.cfg", "web.CFG", "cfg", ""}) {
    CAPTURE(name);
    CHECK(!is_loaded_from_directory(name));
  }
}

TEST_CASE("a report is used only as far as it is whole") {
  const std::string info = "Name: HAProxy\nVersion: 3.0.11\nPid: 7\nStart_time_sec: 100\nStopping: 0\n\n";
  const std::string answer = info + "AB=1\nA=two\nlines\n\n# name\nweb\napi\n\n";
  const ProcessReport report = parse_report(answer).value();
  CHECK(report.info.pid == 7);
  CHECK(report.variable("A") == "two");
  CHECK(report.variable("B").empty());
  CHECK(report.backends == Words{"api", "web"});
  CHECK(is_report_complete(answer));
  for (std::size_t size = 0; size < answer.size(); ++size) {
    const std::string part = answer.substr(0, size);
    CHECK(!is_report_complete(part));
    CHECK(!parse_report(part).value_or(ProcessReport()).backends);
  }
  CHECK(parse_report(info + "Permission denied\n\n# name\n\n").value().variables.empty());
  CHECK(is_report_complete("Can't find the target PID matching the prefix '@1'\n\n"));
  CHECK(report_request(true).starts_with("@1 show info;"));
  CHECK(report_request(false).starts_with("show info;"));
}

TEST_CASE("files fit a HAProxy that has their backends") {
  const Configuration config = read("backend a\nlisten b\nfrontend f\nbackend off\n disabled\n");
  CHECK(backend_mismatch(config, Words{"MASTER", "a", "b"}).empty());
  CHECK(backend_mismatch(config, Words{"a"}) == "HAProxy has no backend b");
  CHECK(backend_mismatch(config, Words{"a", "b", "c"}).find("backend c") != std::string::npos);
  CHECK(backend_mismatch(read(".if feature(LUA)\nbackend a\n.else\nbackend b\n.endif\n"), Words{"b"}).empty());
}

TEST_CASE("a backend that the files lack may have been added at run time, from named defaults") {
  const Configuration config = read("defaults model\nbackend a\n");
  CHECK(backend_mismatch(config, Words{"a", "late"}, true).empty());
  CHECK(!backend_mismatch(config, Words{"a", "late"}).empty());
  CHECK(!backend_mismatch(config, Words{"late"}, true).empty());
  CHECK(!backend_mismatch(read("defaults\nbackend a\n"), Words{"a", "late"}, true).empty());
}

TEST_CASE("comments, layout and shoal's own servers are no change of the settings") {
  const Configuration config = read("backend a\n retries 1\n");
  CHECK(has_same_settings(config, read("# New\nbackend 'a'\n\n\tretries  1\n server shoal-x :1\n"), "shoal-"));
  CHECK(!has_same_settings(config, read("backend a\n retries 1\n server x :1\n"), "shoal-"));
  CHECK(!has_same_settings(config, read("backend b\n retries 1\n"), "shoal-"));
}

TEST_CASE("only the variables that the files name are kept") {
  const std::array files = {ConfigFile{"1", "bind \":${PORT-80}\" \"$PORT\""}, ConfigFile{"2", ".if defined(TLS)"}};
  CHECK(variables_named_in(files, Words{"TLS=", "POR=1", "PORT=8", "TOKEN=hush"}) == Words{"PORT=8", "TLS="});
}

}  // namespace config_source_test
