// Defines phrases for two warnings: that a `shoal sidecar` knows no `shoal task`, and the reverse. Neither process can
// tell whether its missing peer is running, so the suggested fix has the form "start PEER; if one is running, ADVICE".
// `shoal doctor` sees the whole host, and prints only ADVICE if the peer is already running.
#pragma once

#include <string_view>

namespace shoal::admin {

inline constexpr std::string_view kNoTaskKnown = "no task is known here";
inline constexpr std::string_view kSeesNo = "it sees no ";  // The caller appends "sidecar" or "proxy".
inline constexpr std::string_view kIfOneRuns = "; if one is running, ";

}  // namespace shoal::admin
