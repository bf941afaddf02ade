// Tests the error messages for bad settings. The interop tests check that the program actually prints such messages.
#include <doctest/doctest.h>

#include <initializer_list>
#include <string>
#include <string_view>
#include <vector>

#include "config/load.h"
#include "config/settings.h"
#include "support/texts.h"

namespace shoal::config::messages_test {
namespace {

constexpr const char* kTask = "role = 'task'\nworker.command = ['true']\n";
constexpr const char* kSidecar = "role = 'sidecar'\n";

Loaded load_file(const std::string& text, const std::vector<std::string>& environment = {},
                 const std::vector<Given>& flags = {}) {
  Sources sources;
  sources.file_name = "shoal.toml";
  sources.file_text = text;
  sources.environment = environment;
  sources.flags = flags;
  sources.hostname = "host";
  sources.random_hex = "abcde";
  return load(sources);
}

Loaded load_task(const std::string& lines) { return load_file(kTask + lines); }
Loaded load_sidecar(const std::string& lines) { return load_file(kSidecar + lines); }

Given flag(const std::string& name, std::string_view key, const Words& words) {
  Given given;
  given.setting = find_setting(key);
  given.words = words;
  given.origin = {Origin::Kind::kFlag, name, 0};
  return given;
}

/// Checks that the error messages are short and contain each of `parts`.
void check_refused(const Loaded& loaded, std::initializer_list<std::string_view> parts) {
  std::string errors;
  for (const Problem& error : loaded.errors) errors.append(error.text).append("\n");
  CAPTURE(errors);
  CHECK(errors.size() < 1000);
  for (const std::string_view part : parts) CHECK_MESSAGE(test::contains(errors, part), std::string(part));
}

Words numbered_tags(int count) {
  Words tags;
  for (int number = 0; number < count; ++number) tags.push_back("t" + std::to_string(number) + "=1");
  return tags;
}

std::string tags_text(int count, std::string_view separator) {
  std::string text;
  for (const std::string& tag : numbered_tags(count)) text.append(text.empty() ? "" : separator).append(tag);
  return text;
}

TEST_CASE("the message about a bad setting names the setting, its value and the fix") {
  check_refused(load_sidecar("haproxy.grace = 'soon'"), {"haproxy.grace", "soon", "is not a duration", "30s"});
  check_refused(load_sidecar("haproxy.grace = '1s'"), {"haproxy.grace", "10s"});
  check_refused(load_sidecar("haproxy.soket = ['/x']"), {"soket", "haproxy.socket"});
  check_refused(load_task("task.backend = 'web;x'"), {"task.backend"});
}

TEST_CASE("the message about a missing setting names it") {
  check_refused(load_file("role = 'task'"), {"worker.command"});
  check_refused(load_file("node.name = 'x'"), {"role"});
}

TEST_CASE("the message about a syntax error names the file") {
  check_refused(load_file("role = \"sidecar\n"), {"shoal.toml"});
  check_refused(load_sidecar(std::string("  [") + '\0'), {"shoal.toml"});
}

TEST_CASE("a reserved port and a descriptor in the command are an error") {
  check_refused(load_file("role = 'task'\n[worker]\nsocket = 'reserve'\ncommand = ['./server', '--fd={fd}']"),
                {"shoal.toml", "worker.command", "{fd}", "{port}"});
}

TEST_CASE("two services in one backend are an error") {
  check_refused(load_task("task.service = [{ name = 'a', backend = 'web' }, { name = 'b', backend = 'web' }]"),
                {R"(has the backend "web" twice)"});
}

TEST_CASE("a route that could be misread is refused with the name of its flag") {
  const auto with_route = [](const std::string& text) {
    return load_file(kTask, {}, {flag("--route", "task.route", {text})});
  };
  CHECK(with_route("a.test/b").errors.empty());
  for (const std::string text :
       {"a.test/x\\y", "a.test\x01", "-a.test", "../a.test", "a.test/../b", "a.test/%[src]", "a.test/#", "a.test/a|b",
        "a.test:8080", "a.*.test", "**", "a..test", "a.test/\"", "a.test/${HOME}"}) {
    CAPTURE(text);
    check_refused(with_route(text), {"--route"});
  }
  check_refused(with_route("a.test/" + std::string(300, 'x')), {"--route"});
}

TEST_CASE("the message about a bad setting for shares gives the reason") {
  check_refused(load_sidecar("haproxy.shares = ['version=v2 5%']"), {"not a backend with a rule"});
  check_refused(load_sidecar("haproxy.pool.api.share = 'version=v2 60% version=v3 50%'"), {"more than 100%"});
  check_refused(load_sidecar("haproxy.accept_shares = 'never'"), {"neither true nor false"});
  check_refused(load_sidecar("haproxy.prefer = 'zone'"), {"not among this sidecar's node.tags"});
}

TEST_CASE("a proxy that is to order certificates is told which setting it lacks") {
  const std::string file = "role = 'proxy'\nproxy.dir = '/state'\nacme.email = 'ops@example.com'\n";
  check_refused(load_file(file), {"--acme-accept-terms"});
  check_refused(load_file(file + "acme.accept_terms = true"), {"proxy.domains"});
}

TEST_CASE("settings far beyond a limit are refused in a few words") {
  check_refused(load_task("[node.tags]\n" + tags_text(100'000, "\n")), {"50000 keys"});
  check_refused(load_file(kTask, {"SHOAL_NODE_TAGS=" + tags_text(10'000, ",")}), {"at most 256"});
  check_refused(load_file(kTask, {}, {flag("--tag", "node.tags", numbered_tags(1000))}), {"at most 256"});
}

}  // namespace
}  // namespace shoal::config::messages_test
