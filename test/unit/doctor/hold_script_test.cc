#include "doctor/hold_script.h"

#include <doctest/doctest.h>

#include <map>

namespace shoal::doctor::hold_script_test {
namespace {

constexpr const char* kCurrent = "shoal_hold proc.shoal_hold_until txn.shoal_yielded_at proc.shoal_maxconn";

struct Disk : ScriptFiles {
  virtual ~Disk() = default;
  [[nodiscard]] std::string read(const std::string& name) const override { return exists(name) ? files.at(name) : ""; }
  [[nodiscard]] bool exists(const std::string& name) const override { return files.contains(name); }
  [[nodiscard]] std::string config_directory() const override { return "/etc/"; }

  [[nodiscard]] HoldScript script_for(const std::string& line) const {
    const haproxy::ConfigFile file{"/etc/haproxy.cfg", "global\n  " + line + "\n"};
    return HoldScript::find(*this, haproxy::Configuration::read({&file, 1}, {}));
  }

  std::map<std::string, std::string> files;
};

TEST_CASE_FIXTURE(Disk, "a script beside the configuration is preferred to the installed one, and that to a new one") {
  CHECK(script_for("").path == "/etc/hold.lua");
  CHECK_FALSE(script_for("").exists);
  files["/usr/share/shoal/hold.lua"] = kCurrent;
  CHECK(script_for("").path == "/usr/share/shoal/hold.lua");
  files["/etc/shoal-hold.lua"] = kCurrent;
  CHECK(script_for("").path == "/etc/shoal-hold.lua");
  CHECK(script_for("").exists);
}

TEST_CASE_FIXTURE(Disk, "a loaded script stays if it is current or cannot be read") {
  CHECK(script_for("lua-load /opt/hold.lua").path == "/opt/hold.lua");
  files["/opt/hold.lua"] = kCurrent;
  CHECK(script_for("lua-load /opt/hold.lua").path == "/opt/hold.lua");
}

TEST_CASE_FIXTURE(Disk, "an earlier release's script is reported and keeps its name") {
  files["/etc/hold.lua"] = "shoal_hold";
  const HoldScript script = script_for("lua-load /etc/hold.lua");
  CHECK(script.path == "/etc/shoal-hold.lua");
  CHECK(script.is_outdated);
}

}  // namespace

}  // namespace shoal::doctor::hold_script_test
