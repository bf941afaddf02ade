// What a HAProxy's configuration says of its pools, as far as the runtime socket shows it. Read once for each
// connection: a process does not change it.
#pragma once

#include <array>
#include <string_view>

#include "base/containers.h"
#include "haproxy/runtime/runtime_codec.h"

namespace shoal::sidecar {

struct PoolFact {
  haproxy::BackendName name;
  std::uint32_t id = 0;        // See haproxy::Command::backend_id.
  FixedString<15> algorithm;   // As `balance` has it, without `hash-type`.
  bool has_cookie = false;     // Of persistence.
  bool is_tried = false;       // It has been seen whether that keeps clients.
  bool was_given_key = false;  // Before the look that follows.

  [[nodiscard]] bool has_untried_cookie() const { return has_cookie && !is_tried; }
};

/// The files that server options name, by kind. `visit(kind, path)`; what begins with no `/` depends on HAProxy's own
/// base folders and is left out.
template <typename Visit>
void each_tls_file(std::string_view options, Visit&& visit) {
  constexpr std::array<std::string_view, 3> kWords = {"ca-file", "crl-file", "crt"};  // In the order of TlsFiles.
  for (std::string_view before; !options.empty();) {
    const std::string_view word = options.substr(0, options.find(' '));
    options.remove_prefix(std::min(options.size(), word.size() + 1));
    for (std::size_t i = 0; i < kWords.size(); ++i) {
      if (before == kWords[i] && word.substr(0, 1) == "/") visit(static_cast<haproxy::TlsFiles>(i), word);
    }
    before = word;
  }
}

class PoolFacts {
 public:
  static constexpr std::size_t kPoolsMax = 1024;
  static constexpr std::size_t kMissingMax = 16;

  /// The answer to kShowPools; what was known before is forgotten.
  void read(std::string_view reply);
  /// The answer to kShowTlsFiles, for the files of that kind in these server options.
  void read_files(haproxy::TlsFiles files, std::string_view reply, std::string_view options);

  [[nodiscard]] const FixedVector<PoolFact>& all() const { return facts_; }
  [[nodiscard]] FixedVector<PoolFact>& all() { return facts_; }
  /// nullptr: it has none, or too many; see `is_disabled`.
  [[nodiscard]] const PoolFact* find(std::string_view pool) const;
  /// 0: not known.
  [[nodiscard]] std::uint32_t id_of(std::string_view pool) const {
    const PoolFact* const fact = find(pool);
    return fact == nullptr ? 0 : fact->id;
  }
  /// Of a pool that HAProxy has.
  [[nodiscard]] bool is_disabled(std::string_view pool) const {
    return is_read_ && !facts_.full() && find(pool) == nullptr;
  }
  /// A file in these options that HAProxy has not loaded; empty = none is known to be missing.
  [[nodiscard]] std::string_view missing_file(std::string_view options) const;

 private:
  FixedVector<PoolFact> facts_{kPoolsMax};
  FixedVector<FixedString<255>> missing_{kMissingMax};
  bool is_read_ = false;
};

}  // namespace shoal::sidecar
