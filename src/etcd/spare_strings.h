// SpareStrings is a pool of buffers for small etcd requests, so that periodic calls do not allocate memory.
#pragma once

#include <cstddef>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

namespace shoal::etcd {

class SpareStrings {
 public:
  // Every pooled string has at least this capacity, so that it can hold any small request.
  static constexpr std::size_t kCapacity = 512;
  static constexpr std::size_t kKeptMax = 8;

  /// Preallocates as many strings as an idle etcd client needs at once.
  SpareStrings() : kept_(kKeptMax) {
    for (std::string& text : kept_) text.reserve(kCapacity);
  }

  [[nodiscard]] std::string take(std::string_view content = {}) {
    if (kept_.empty()) return std::string(content);
    std::string text = std::move(kept_.back());
    kept_.pop_back();
    text.assign(content);
    return text;
  }

  void give_back(std::string text) {
    if (kept_.size() == kKeptMax) return;
    if (text.capacity() > 2 * kCapacity) std::string().swap(text);
    text.reserve(kCapacity);
    kept_.push_back(std::move(text));
  }

 private:
  std::vector<std::string> kept_;
};

}  // namespace shoal::etcd
