// Loads a sidecar's settings from the text of a shoal.toml.
#pragma once

#include <string>

#include "config/load.h"

namespace shoal::test {

inline config::Loaded sidecar_settings(const std::string& text) {
  config::Sources sources;
  sources.role = config::Role::kSidecar;
  sources.file_name = "shoal.toml";
  sources.file_text = text;
  sources.hostname = "host";
  sources.random_hex = "00000";
  return config::load(sources);
}

}  // namespace shoal::test
