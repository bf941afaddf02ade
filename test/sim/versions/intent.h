// What the operator has chosen, and whether HAProxy's weights agree with it. This follows docs/releases.md, and reads
// nothing of the sidecar's state.
#pragma once

#include <array>
#include <cstddef>
#include <cstdint>
#include <string>

#include "share/rule.h"

namespace shoal::test::versions {

inline constexpr std::size_t kVersions = 3;

struct VersionCount {
  std::uint32_t tasks = 0;
  std::uint32_t healthy = 0;
  std::uint32_t serving = 0;  // HAProxy gives these new clients.
  std::uint32_t bound = 0;    // A cookie can lead to these.
};
using Counts = std::array<VersionCount, kVersions>;

[[nodiscard]] share::Share share_of(std::size_t version, std::uint16_t amount = 0);

class Intent {
 public:
  void on_command(const share::Rule& next, const Counts& counts);
  /// The sidecar has ended a share. Returns why it must not have done so, or nothing.
  [[nodiscard]] std::string on_lapse(const share::Rule& next, const Counts& counts);
  /// Returns the breach of the sixth law, or nothing.
  [[nodiscard]] std::string judge(const Counts& counts) const;

  [[nodiscard]] const share::Rule& rule() const { return rule_; }
  [[nodiscard]] bool rolled_back_serves(const Counts& counts) const;

 private:
  [[nodiscard]] bool is_chosen(std::size_t version) const;
  [[nodiscard]] bool may_succeed(std::size_t version) const;

  share::Rule rule_;
  std::array<bool, kVersions> is_known_{};
  std::array<bool, kVersions> is_rolled_back_{};
};

}  // namespace shoal::test::versions
