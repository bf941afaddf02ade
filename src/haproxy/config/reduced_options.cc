#include "haproxy/config/reduced_options.h"

#include "haproxy/config/backend_settings.h"

namespace shoal::haproxy {

OptionsByBackend reduced_options(const Configuration& config, const ServerWords& built_in) {
  OptionsByBackend out;
  for (const ConfigSection& section : config.sections()) {
    if (!section.is_backend()) continue;
    const ServerWords inherited = default_server_of(config, section);
    if (inherited.all().empty()) continue;
    ServerWords kept;
    for (const ServerWord& word : built_in.all()) {
      if (inherited.find_setting(word.keyword) == nullptr) kept.set(word);
    }
    out.emplace(section.name, kept.text());
  }
  return out;
}

}  // namespace shoal::haproxy
