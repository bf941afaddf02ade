// Lists the keywords that begin a section of haproxy.cfg, in any supported version of HAProxy.
#pragma once

#include <array>
#include <string_view>

namespace shoal::haproxy {

// The first five keywords must be in the same order as SectionKind.
inline constexpr std::array<std::string_view, 21> kSectionKeywords = {
    "global",    "defaults", "frontend",       "backend",     "listen",      "acme",        "cache",
    "crt-store", "fcgi-app", "healthcheck",    "http-errors", "log-forward", "log-profile", "mailers",
    "peers",     "program",  "namespace_list", "resolvers",   "ring",        "traces",      "userlist"};

}  // namespace shoal::haproxy
