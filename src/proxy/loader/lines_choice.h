// Chooses the user's haproxy.cfg lines (proxy.lines) with which HAProxy can be expected to start. It does no I/O.
//
// The lines in the settings come first, and then the last good ones, with which HAProxy has served. If HAProxy blames
// one backend or one address, only that part of a set gives way:
//
//   - A backend whose own lines have changed keeps its last good ones, provided that the shared lines are unchanged.
//   - A backend that serves keeps the addresses of its servers, so that it outlasts a name that no longer resolves.
//   - A backend that does not serve is closed, and an address that cannot be bound is taken out of service.
//
// Any line may be a `deny`, or may prepare one elsewhere. So no single line is ever left out, a backend never gets its
// own lines from one set and the shared lines from the other, and a new backend stays closed until it has its lines.
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <optional>
#include <string>
#include <string_view>

#include "proxy/own_lines.h"
#include "proxy/proxy_config.h"

namespace shoal::proxy {

/// A part of the lines is named by its backend, or by this prefix and an address. No backend's name has the prefix.
inline constexpr std::string_view kAddressPart = "@";
inline constexpr std::string_view kExitsWithLines = "HAProxy exits when it starts with them; its log lines say why";

/// Verdict is the result of checking a set of lines.
struct Verdict {
  std::string fault{};            // This is empty if the lines have passed.
  std::string part{};             // This is set if the fault lies in one part.
  bool may_pass = false;          // If true, the fault does not lie in the lines.
  std::optional<Lines> parked{};  // These are the lines with the address `part` out of service, if that is safe.
};

/// Describes lines that have passed every check, and with which HAProxy has then failed.
struct FailedLines {
  std::string mark;  // See lines_mark().
  std::string reason;
  friend bool operator==(const FailedLines&, const FailedLines&) = default;
};

/// LinesRecord is what the proxy remembers about lines across a restart.
struct LinesRecord {
  std::optional<Lines> good{};
  Backends served{};  // These backends were open when HAProxy last served with `good`.
  std::optional<FailedLines> failed{};
  friend bool operator==(const LinesRecord&, const LinesRecord&) = default;
};

struct LinesChoice {
  enum class Remedy : std::uint8_t { kClosed, kClosedAsNew, kKeepsAddresses, kParked };
  struct Trouble {
    Remedy remedy = Remedy::kClosed;
    std::string reason;
  };

  std::optional<Lines> lines{};  // These become the last good lines once they serve. It is nullopt if none pass.
  Lines for_template{};          // This is `lines` with the remedies applied.
  std::map<std::string, Trouble, std::less<>> troubles{};  // The key is the part.
  std::string fault{};                                     // This says why `lines` are not those of the settings.
  std::string good_fault{};                                // This says why the last good lines do not pass either.
  bool may_pass = false;  // If true, the cause of a fault may go away without a change of the settings.

  [[nodiscard]] bool has_closed(std::string_view part) const;
};

struct LinesFacts {
  const Lines& wanted;
  const LinesRecord& record;
  const Backends& routed;
  /// This names the parts that the serving HAProxy has closed. It is nullopt if nothing serves, so all may be closed.
  std::optional<Backends> closable{};
  ServerAddresses addresses{};
};

/// Returns the verdict on a set of lines, or nullopt if there is none yet.
using Judge = std::function<std::optional<Verdict>(const Lines& lines)>;
/// Returns nullopt as soon as `judge` does.
[[nodiscard]] std::optional<LinesChoice> choose_lines(const LinesFacts& facts, const Judge& judge);

}  // namespace shoal::proxy
