// Detects whether a haproxy.cfg is really a template or a generated file, and so should not be patched directly.
#pragma once

#include <cstddef>
#include <optional>
#include <string>
#include <string_view>

namespace shoal::haproxy {

struct FoundWords {
  std::size_t line = 0;  // Line numbers start at 1.
  std::string words;     // The matched text may be truncated, and may contain arbitrary bytes.
};

/// Returns the first template placeholder (Jinja, Go, ERB, Terraform, envsubst and so on) that HAProxy cannot parse.
[[nodiscard]] std::optional<FoundWords> find_placeholder(std::string_view text);

/// Returns the comment at the top of the file that marks it as generated, such as "Ansible managed".
[[nodiscard]] std::optional<FoundWords> find_generator_comment(std::string_view text);

}  // namespace shoal::haproxy
