// Finds the domains that are about to reach Let's Encrypt's limit of new certificates, and the wildcard that would
// help.
#pragma once

#include <cstddef>
#include <cstdint>
#include <span>
#include <string>
#include <vector>

#include "certificates/acme/order_book.h"

namespace shoal::certificates {

/// Let's Encrypt issues certificates for this many new names of one registered domain in a week.
inline constexpr std::size_t kNewNamesPerWeek = 50;

struct CrowdedDomain {
  std::string domain;
  std::size_t names = 0;  // This counts the last week's new names, and those that still wait for a certificate.
  std::string wildcard;   // This wildcard covers the most of them.
};

/// `waiting` lists the names that need their first certificate.
[[nodiscard]] std::vector<CrowdedDomain> crowded_domains(std::int64_t now_ms, const OrderBook& book,
                                                         std::span<const std::string> waiting);

}  // namespace shoal::certificates
