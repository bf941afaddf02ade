// Normalizes the encoding of text files. Editors, Windows tools and secret stores may save the same text with a
// byte-order mark (BOM), in UTF-16, or with different line endings.
#pragma once

#include <string>
#include <string_view>

namespace shoal {

/// Returns the file's text as UTF-8. UTF-16 is recognized by its BOM or its zero bytes. A BOM is removed from the start
/// of every line, because `cat a b` leaves one in mid-file. If the text contains no LF, each CR becomes LF. Everything
/// else is unchanged, including CR LF and invalid UTF-8.
[[nodiscard]] std::string text_from_file(std::string_view bytes);

}  // namespace shoal
