// Quota counts the rows that each token has in a table that all services share, so that no token fills more than half.
#pragma once

#include <cstddef>
#include <cstdint>
#include <map>

namespace shoal {

/// The token 0 stands for a row without a token, and has no limit.
class Quota {
 public:
  explicit Quota(std::size_t table_size) : limit_(table_size - table_size / 2) {}

  void add(std::uint64_t token) {
    if (token != 0) ++rows_[token];
  }
  void remove(std::uint64_t token) {
    const auto known = rows_.find(token);
    if (known != rows_.end() && --known->second == 0) rows_.erase(known);
  }
  [[nodiscard]] bool is_used_up(std::uint64_t token) const {
    const auto known = rows_.find(token);
    return known != rows_.end() && known->second >= limit_;
  }
  [[nodiscard]] std::size_t limit() const { return limit_; }

 private:
  std::size_t limit_;
  std::map<std::uint64_t, std::size_t> rows_;
};

}  // namespace shoal
