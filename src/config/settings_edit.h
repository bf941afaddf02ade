// Writes values into the text of a settings file, and leaves its comments and layout as they are. The TOML library
// cannot do that. Whoever calls this loads the result to see that it means what was intended.
#pragma once

#include <span>

#include "base/edited_text.h"
#include "haproxy/config/config_edit.h"

namespace shoal::config {

/// REQUIRES: each setting at most once.
void edit_settings(std::span<const haproxy::SettingEdit> edits, EditedText& text);

}  // namespace shoal::config
