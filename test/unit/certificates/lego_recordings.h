// Gives tests the recorded output of the supported versions of lego.
#pragma once

#include <array>
#include <fstream>
#include <sstream>
#include <string>

#include "support/source_path.h"

namespace shoal::certificates::lego_recordings {

inline constexpr std::array kVersions = {"4.9", "4.35", "5"};

/// Returns an empty string if that version has no such recording.
inline std::string recorded(const std::string& version, const std::string& name) {
  std::ostringstream text;
  text << std::ifstream(source_path("test/vectors/lego/" + version + "/" + name + ".txt"), std::ios::binary).rdbuf();
  return text.str();
}

}  // namespace shoal::certificates::lego_recordings
