// Fuzzes the parser of systemd's environment files. The variables must survive being written and parsed again.
#include "config/environment_file.h"

#include <string>

#include "base/bytes.h"
#include "base/check.h"
#include "target.h"

extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size) {
  using namespace shoal;
  const config::EnvironmentFile file = config::parse_environment_file(as_text(Bytes(data, size)));
  SHOAL_ASSERT(file.slips.size() <= config::EnvironmentFile::kSlipsMax);
  std::string text;
  for (const auto& [name, variable] : file.variables) {
    text += name + "='";
    for (const char c : variable.value) text += c == '\'' ? std::string("'\"'\"'") : std::string(1, c);
    text += "'\n";
  }
  const config::EnvironmentFile again = config::parse_environment_file(text);
  SHOAL_ASSERT(again.slips.empty() && again.variables.size() == file.variables.size());
  for (const auto& [name, variable] : file.variables) SHOAL_ASSERT(again.variables.at(name).value == variable.value);
  return 0;
}
