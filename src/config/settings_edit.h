// Writes values into the text of a settings file while preserving its comments and layout, which the TOML library
// cannot do. The caller should parse the result to verify the edit.
#pragma once

#include <span>

#include "base/edited_text.h"
#include "haproxy/config/config_edit.h"

namespace shoal::config {

/// REQUIRES: no setting appears twice in `edits`.
void edit_settings(std::span<const haproxy::SettingEdit> edits, EditedText& text);

}  // namespace shoal::config
