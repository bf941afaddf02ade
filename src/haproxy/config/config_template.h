// ConfigTemplate generates the text of haproxy.cfg from the operator's template, in which a marker comment shows where
// shoal's `server` lines go:
//
//   backend web
//       balance roundrobin
//       # shoal: servers
//
// The template is itself a valid haproxy.cfg. Each `backend` or `listen` section (a "pool" in this code) may have one
// marker, on a line of its own. Any text after the marker, as in `# shoal: servers cookie {name}`, is appended to each
// `server` line, with {name} and {id} replaced by the server's name and id. All other lines are copied unchanged.
//
// The parser recognises previously generated `server` lines by their format, and render() replaces them, so a generated
// file can also serve as a template. To prevent injection, the only data from the network that reaches the file are
// names, addresses and numbers, all printed from validated types.
#pragma once

#include <cstdint>
#include <functional>
#include <string>
#include <string_view>
#include <vector>

#include "base/endpoint.h"
#include "base/result.h"
#include "haproxy/runtime/runtime_codec.h"

namespace shoal::haproxy {

struct FileServer {
  BackendName pool;
  ServerName name;
  Endpoint address;  // REQUIRES: both the IP address and the port are set.
  std::uint16_t weight = 0;
  bool is_disabled = false;  // A disabled server starts in maintenance.
  bool speaks_http2 = false;
  bool speaks_tls = false;
  bool is_protected = false;  // The routes of the server's task have the option `auth` or `allow`.
  friend bool operator==(const FileServer& a, const FileServer& b) = default;
};

/// Returns true if a line that starts with this word begins a section.
[[nodiscard]] bool begins_section(std::string_view word);

struct RenderedConfig {
  std::string text;
  // Maps each line of `text` to its line number in the template, counted from 1. A generated `server` line maps to the
  // marker's line.
  std::vector<std::uint32_t> lines;
};

class ConfigTemplate {
 public:
  using OptionsOf = std::function<std::string_view(std::string_view pool)>;

  /// `server_prefix` is the name prefix of shoal's servers. An error message gives the line number and how to fix it.
  [[nodiscard]] static Result<ConfigTemplate> parse(std::string_view bytes, std::string_view server_prefix);

  /// Generates the file. The order of `servers` does not affect the result. Servers whose backend has no marker are
  /// omitted.
  [[nodiscard]] RenderedConfig render(std::vector<FileServer> servers, const OptionsOf& options) const;

  [[nodiscard]] bool has_pool(std::string_view pool) const;
  /// Returns true if the backend has a `server-template` whose servers have shoal's prefix.
  [[nodiscard]] bool has_slots(std::string_view pool) const;
  /// Returns the previously generated servers that parse() found below the markers.
  [[nodiscard]] const std::vector<FileServer>& found() const { return found_; }

 private:
  struct Marker {
    BackendName pool;
    std::size_t end = 0;     // This is the offset in text_ just past the marker's line.
    std::size_t resume = 0;  // This is the offset just past the previously generated `server` lines.
    std::string indent;
    std::string words;
    bool inherits_verification = false;  // A `default-server` line says how to verify certificates.
    std::string line_end;
  };
  [[nodiscard]] static std::string server_line(const FileServer& server, std::uint32_t id, std::string_view options,
                                               const Marker& marker);

  std::string text_;
  std::vector<Marker> markers_;
  std::vector<FileServer> found_;
  std::vector<std::string> pools_with_slots_;
};

/// Condenses the alerts in `said`, the output of `haproxy -c`, into one log line of at most `size_max` bytes. Locations
/// in the generated file, whose path is `checked`, are translated to locations in `template_path`.
[[nodiscard]] std::string summarize_alerts(std::string_view said, std::string_view checked,
                                           std::string_view template_path, const RenderedConfig& rendered,
                                           std::size_t size_max = 600);

}  // namespace shoal::haproxy
