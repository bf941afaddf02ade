// Fuzzes the parsers of haproxy.cfg and of HAProxy's command line and status output. A parsed configuration must keep
// its settings when it is written out and parsed again. The fuzzer also generates advice about the configuration and
// applies the suggested edits.
#include <array>
#include <string>
#include <vector>

#include "base/check.h"
#include "haproxy/advice/config_advice.h"
#include "haproxy/advice/shared_defaults.h"
#include "haproxy/config/config_origin.h"
#include "haproxy/config/config_reader.h"
#include "haproxy/config/config_source.h"
#include "haproxy/words.h"
#include "input.h"
#include "target.h"

namespace {

using namespace shoal::haproxy;

void write_line(const ConfigLine& line, std::string& out) {
  constexpr std::string_view kHex = "0123456789abcdef";
  SHOAL_ASSERT(!line.words.empty() && line.number > 0);
  for (const std::string& word : line.words) {
    SHOAL_ASSERT(!word.empty());
    for (const char c : word) {
      const auto byte = static_cast<unsigned char>(c);
      out += {'\\', 'x', kHex[byte / 16], kHex[byte % 16]};
    }
    out += ' ';
  }
  out += '\n';
}

void read(const std::string& text) {
  const std::size_t cut = std::min(text.find('\f'), text.size());
  const std::array files = {ConfigFile{"1.cfg", text.substr(0, cut)}, ConfigFile{"2.cfg", text.substr(cut)}};
  const std::vector<std::string> variables = {"A=a", "EMPTY=", "LIST=ssl  verify none"};
  const ConfigEnvironment environment{"2.8.1", variables_named_in(files, variables), text.size() % 2 == 0,
                                      text.size() % 3 == 0};
  const Configuration config = Configuration::read(files, environment);
  ConfigFile written;
  SidecarUse use;
  use.version = "2.6.12";
  if (text.size() % 5 == 0) use.socket = "/run/admin.sock";
  for (std::size_t i = 0; i < config.sections().size(); ++i) {
    const ConfigSection& section = config.sections()[i];
    SHOAL_ASSERT(section.defaults == ConfigSection::kNone || section.defaults < i);
    if (section.is_backend()) {
      SHOAL_ASSERT(config.backend(section.name) != nullptr);
      use.backends.push_back({section.name, "check inter 2s"});
      use.backends.back().replaces_servers = i % 2 == 0;
    }
    write_line(section.header, written.text);
    for (const ConfigLine& line : section.lines) write_line(line, written.text);
  }
  SHOAL_ASSERT(has_same_settings(config, Configuration::read({&written, 1}, {}), "shoal-"));
  std::array<std::vector<ConfigEdit>, 2> edits;
  for (const ConfigAdvice& advice : advise_on_config(config, use)) {
    SHOAL_ASSERT(!advice.seen.empty());
    for (const ConfigEdit& edit : advice.edits) edits.at(edit.file).push_back(edit);
  }
  for (std::size_t i = 0; i < files.size(); ++i) {
    shoal::EditedText edited(files[i].text);
    apply_edits(edits[i], edited);
    SHOAL_ASSERT(edited.hunks([](std::string_view line) { return line.size() == 9; }).empty() ==
                 (edited.text() == files[i].text));
  }
  static_cast<void>(candidate_backends(config, use));
  // The code below rearranges and explains the lines that shoal's suggested edits have added. To test it on arbitrary
  // lines, pretend that about three input lines in four were added that way.
  const IsAdded is_added = [&text](const ConfigLine& line) { return (line.number + text.size()) % 4 != 0; };
  for (const ConfigEdit& edit : move_into_defaults(config, files, is_added)) {
    shoal::EditedText edited(files.at(edit.file).text);
    apply_edits({edit}, edited);
  }
  static_cast<void>(explain_added_lines(config, is_added));
  static_cast<void>(find_placeholder(text));
  static_cast<void>(find_generator_comment(text));

  static_cast<void>(parse_command_line(split_list(text, ' ')));
  if (const auto report = parse_report(text); report && report->backends) {
    SHOAL_ASSERT(is_report_complete(text));
    static_cast<void>(backend_mismatch(config, *report->backends));
  }
}

}  // namespace

extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size) {
  read(shoal::fuzz::copy_of({data, size}));
  return 0;
}
