// Describes one version of the proxy's haproxy.cfg, so that what HAProxy has loaded can be compared with what is
// wanted.
#pragma once

#include <string>
#include <string_view>

#include "proxy/loader/lines_choice.h"

namespace shoal::proxy {

/// Mark identifies a haproxy.cfg, apart from its backends and their servers. The file has it in kMarkVariable.
struct Mark {
  std::string lines{};  // This is the lines_mark() of LinesChoice::lines.
  std::string base{};   // This is the base_mark().
  // At a reload, HAProxy takes over each socket that has the same path as before, even if its file is gone. To make it
  // create the files again, the paths alternate between two spellings: DIR/NAME and DIR//NAME.
  bool has_double_slash = false;
  Backends closed{};   // These parts of the lines are closed.
  Backends keeping{};  // These backends keep the last addresses of their servers.

  [[nodiscard]] std::string text() const;
  [[nodiscard]] static Mark parse(std::string_view text);
  friend bool operator==(const Mark&, const Mark&) = default;
};

/// Returns a hash of all that HAProxy loads and that does not come from the lines or the routes.
[[nodiscard]] std::string base_mark(const ConfigOptions& options);

struct Configuration {
  Mark mark{};
  Backends backends{};

  [[nodiscard]] static Configuration of(const LinesChoice& choice, Backends routed, std::string base);
  /// Returns what the text of a haproxy.cfg says about itself.
  [[nodiscard]] static Configuration of_file(const std::string& text);

  /// Returns true if a process with this configuration needs no reload to have the other one. A backend that is no
  /// longer needed does no harm, and a process keeps the addresses of its servers anyway.
  [[nodiscard]] bool covers(const Configuration& other) const;
  /// Call this for a configuration that serves. If it has these lines, they become the last good ones in `record`.
  void record_if_it_has(const Lines& lines, LinesRecord& record) const;
};

}  // namespace shoal::proxy
