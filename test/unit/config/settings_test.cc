#include "config/settings.h"

#include <doctest/doctest.h>

#include <set>

#include "config/service_keys.h"
#include "config/values.h"
#include "config/words.h"

namespace settings_test {

using namespace shoal;
using namespace shoal::config;

TEST_CASE("keys, flags and variables are unique") {
  std::set<std::string> keys;
  std::set<std::string> flags;
  std::set<std::string> variables;
  for (const Setting& setting : settings()) {
    CAPTURE(setting.key);
    CHECK(keys.insert(std::string(setting.key)).second);
    if (!flag_of(setting).empty()) CHECK(flags.insert(flag_of(setting)).second);
    if (!variable_of(setting).empty()) CHECK(variables.insert(variable_of(setting)).second);
  }
}

TEST_CASE("each row is whole: help, a unit, a good default or words for its absence, a good example") {
  for (const Setting& setting : settings()) {
    CAPTURE(setting.key);
    CHECK_FALSE(setting.help.empty());
    CHECK_FALSE(setting.unit.empty());
    CHECK_FALSE(setting.example.empty());
    CHECK(setting.fallback.empty() != setting.otherwise.empty());
    REQUIRE(static_cast<bool>(setting.apply));
    if (setting.type == Type::kDuration || setting.type == Type::kInteger) CHECK(setting.least < setting.most);
    if (setting.fallback.empty()) continue;
    Words words;
    Config config;
    CHECK(words_from_text(setting, setting.fallback, words).empty());
    CHECK(setting.apply(setting, words, {config}).empty());
  }
}

TEST_CASE("both ends of every range are inside and their neighbours outside") {
  for (const Setting& setting : settings()) {
    const bool number = setting.type == Type::kInteger;
    if (!number && setting.type != Type::kDuration) continue;
    CAPTURE(setting.key);
    const auto judge = [&](std::int64_t value) {
      Config config;
      const Words words = {number ? std::to_string(value) : std::to_string(value / 1'000'000) + "ms"};
      return setting.apply(setting, words, {config}).empty();
    };
    const std::int64_t step = number ? 1 : 1'000'000;
    CHECK(judge(setting.least));
    CHECK(judge(setting.most));
    CHECK_FALSE(judge(setting.least - step));
    CHECK_FALSE(judge(setting.most + step));
  }
}

TEST_CASE("every choice of a choice is accepted and gives its own value") {
  Config config;
  const auto apply = [&](std::string_view key, const char* word) {
    const Setting& setting = *find_setting(key);
    return setting.apply(setting, {word}, {config});
  };
  CHECK(apply("gossip.profile", "local").empty());
  CHECK(config.gossip.profile == Profile::kLocal);
  CHECK(apply("gossip.profile", "wan").empty());
  CHECK(config.gossip.profile == Profile::kWan);
  CHECK(apply("log.level", "debug").empty());
  CHECK(config.log.level == LogLevel::kDebug);
  CHECK(apply("log.level", "error").empty());
  CHECK(config.log.level == LogLevel::kError);
  CHECK(apply("log.format", "json").empty());
  CHECK(config.log.format == LogFormatChoice::kJson);
  CHECK(apply("haproxy.verify", "none").empty());
  CHECK(config.haproxy.verify == Verify::kNone);
  CHECK(apply("worker.ready", "notify").empty());
  CHECK(config.worker.ready == Ready::kNotify);
  CHECK(apply("role", "task").empty());
  CHECK(config.role == Role::kTask);
  CHECK(apply("gossip.profile", "lann") == "is not one of lan, wan, local; did you mean lan?");
}

TEST_CASE("flags and variables are made from the key unless a shorter flag is given") {
  CHECK(flag_of(*find_setting("gossip.join")) == "--join");
  CHECK(flag_of(*find_setting("gossip.members_max")) == "--gossip-members-max");
  CHECK(flag_of(*find_setting("gossip.timing.probe_interval")) == "--gossip-timing-probe-interval");
  for (const char* key :
       {"haproxy.default_backend", "haproxy.backend.NAME.server_options", "haproxy.pool.NAME.server_options"}) {
    CAPTURE(key);
    CHECK(flag_of(*find_setting(key)).empty());
    CHECK(variable_of(*find_setting(key)).empty());
  }
  CHECK(variable_of(*find_setting("gossip.join")) == "SHOAL_GOSSIP_JOIN");
  CHECK(variable_of(*find_setting("worker.ready_timeout")) == "SHOAL_WORKER_READY_TIMEOUT");
}

TEST_CASE("the nearest key forgives a slip and a wrong section") {
  CHECK(nearest_key("gossip.jion") == "gossip.join");
  CHECK(nearest_key("drain_timeout") == "task.drain_timeout");
  CHECK(nearest_key("haproxy.weight") == "task.weight");
  CHECK(nearest_key("tls.certificate").empty());
}

TEST_CASE("a backend's setting has NAME in its key, and a service's setting is a key of task.service too") {
  for (const Setting& setting : settings()) {
    CAPTURE(setting.key);
    CHECK(is_of_one_backend(setting) == (setting.key.find(".NAME.") != std::string_view::npos));
    if (setting.scope == SettingScope::kService) CHECK(find_service_key(last_part(setting.key)).has_value());
  }
}

TEST_CASE("a secret has no flag and is never shown") {
  Setting secret = *find_setting("task.backend");
  secret.secret = true;
  CHECK(flag_of(secret).empty());
  CHECK(toml_value(secret, {"hunter2"}) == "(secret)");
  const Given given{&secret, {}, {"hunter2"}, {Origin::Kind::kFile, "shoal.toml", 7}};
  CHECK(problem_with(given, "is bad").text == "shoal.toml:7: task.backend = (secret): is bad");
}

TEST_CASE("values are shown as TOML") {
  CHECK(toml_value(*find_setting("task.weight"), {"100"}) == "100");
  CHECK(toml_value(*find_setting("task.weight"), {"10x"}) == "\"10x\"");
  CHECK(toml_value(*find_setting("task.backend"), {"web"}) == "\"web\"");
  CHECK(toml_value(*find_setting("gossip.join"), {"a", "b"}) == "[\"a\", \"b\"]");
  CHECK(toml_value(*find_setting("node.tags"), {"zone=a", "x=y=z"}) == "{ \"zone\" = \"a\", \"x\" = \"y=z\" }");
}

TEST_CASE("a backend's name stands in its keys, in quotes where TOML asks for them") {
  const Setting& setting = *find_setting("haproxy.backend.NAME.server_options");
  CHECK(key_of(setting, "web") == "haproxy.backend.web.server_options");
  CHECK(key_of(setting, "web.v2") == "haproxy.backend.\"web.v2\".server_options");
  CHECK(key_of(*find_setting("haproxy.pool.NAME.server_options"), "web") == "haproxy.pool.web.server_options");
  CHECK(key_of(*find_setting("task.weight"), "") == "task.weight");
}

TEST_CASE("another name of a setting leads to a setting that has the same role, type and check") {
  int names = 0;
  for (const Setting& setting : settings()) {
    CAPTURE(setting.key);
    const Setting& main = main_row(setting);
    CHECK(main.same_as.empty());
    CHECK(is_of_one_backend(main) == is_of_one_backend(setting));
    CHECK(main.type == setting.type);
    CHECK(main.concerns == setting.concerns);
    CHECK((main.apply == setting.apply));
    if (&main != &setting) ++names;
  }
  CHECK(names == 7);
}

}  // namespace settings_test
