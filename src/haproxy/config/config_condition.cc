#include "haproxy/config/config_condition.h"

#include <algorithm>
#include <array>
#include <charconv>
#include <cstdlib>
#include <cstring>
#include <string>

#include "base/ascii.h"

namespace shoal::haproxy {
namespace {

constexpr int kMaxConditionDepth = 100;

/// Converts a version of the form A.B.C.D-devN-COMMITS into a sort key. A release sorts after its dev and rc versions.
std::array<unsigned, 7> version_numbers(std::string_view text) {
  std::array<unsigned, 7> out = {0, 0, 0, 0, 3, 0, 0};
  const auto number = [&text](unsigned& value) {
    const char* const end = std::from_chars(text.data(), text.data() + text.size(), value).ptr;
    text.remove_prefix(static_cast<std::size_t>(end - text.data()));
  };
  number(out[0]);
  for (std::size_t i = 1; i < 4 && text.starts_with('.'); ++i) {
    text.remove_prefix(1);
    number(out.at(i));
  }
  for (const std::string_view tag : {"-dev", "-rc", "-pre"}) {
    if (!text.starts_with(tag)) continue;
    text.remove_prefix(tag.size());
    out[4] = tag == "-dev" ? 1 : 2;
    number(out[5]);
  }
  if (text.starts_with('-')) {
    text.remove_prefix(text.rfind('-') + 1);
    number(out[6]);
    if (!text.empty()) out[6] = 0;
  }
  return out;
}

/// Guesses the value of a predicate that depends on how HAProxy was built or started.
bool usually_holds(std::string_view predicate, const std::string& argument) {
  constexpr std::string_view kRare =
      " KQUEUE EVPORTS OPENSSL_AWSLC OPENSSL_WOLFSSL DEVICEATLAS 51DEGREES WURFL OT SERVER-SSL-VERIFY-NONE ";
  if (predicate == "feature" || predicate == "enabled") {
    return kRare.find(" " + argument + " ") == std::string_view::npos;
  }
  if (predicate == "ssllib_name_startswith") return std::string_view("OpenSSL").starts_with(argument);
  return predicate == "openssl_version_atleast";
}

class ConditionParser {
 public:
  ConditionParser(std::string_view text, std::string_view version, ConfigVariables& variables)
      : rest_(text), version_(version), variables_(variables) {}

  ConditionResult evaluate() {
    if (at_end()) return {};
    const ConditionResult result = any_of(0);
    return is_valid_ && at_end() ? result : ConditionResult{false, false};
  }

 private:
  bool at_end() {
    rest_.remove_prefix(std::min(rest_.find_first_not_of(" \t"), rest_.size()));
    return rest_.empty();
  }

  bool skip(std::string_view token) {
    if (at_end() || !rest_.starts_with(token)) return false;
    rest_.remove_prefix(token.size());
    return true;
  }

  // NOLINTBEGIN(misc-no-recursion): no deeper than kMaxConditionDepth.
  ConditionResult any_of(int depth) {
    ConditionResult result = all_of(depth);
    while (is_valid_ && skip("||")) result = disjunction(result, all_of(depth));
    return result;
  }

  ConditionResult all_of(int depth) {
    ConditionResult result = term(depth);
    while (is_valid_ && skip("&&")) result = conjunction(result, term(depth));
    return result;
  }

  ConditionResult term(int depth) {
    bool is_negated = false;
    while (skip("!")) is_negated = !is_negated;
    ConditionResult result;
    if (skip("(")) {
      if (depth < kMaxConditionDepth) result = any_of(depth + 1);
      is_valid_ = is_valid_ && depth < kMaxConditionDepth && skip(")");
    } else {
      result = number_or_predicate();
    }
    return is_negated ? negated(result) : result;
  }
  // NOLINTEND(misc-no-recursion)

  ConditionResult number_or_predicate() {
    const std::string name(rest_.substr(0, rest_.find_first_of(" \t()&|")));
    rest_.remove_prefix(name.size());
    is_valid_ = is_valid_ && !name.empty();
    // Call strtol only if the name could be a number. strtol pages in libc's locale tables, which increases our
    // resident memory (see base/ascii.h).
    if (name.empty() || !is_ascii_letter(name[0])) {
      char* end = nullptr;
      const bool is_nonzero = std::strtol(name.c_str(), &end, 0) != 0;
      if (*end == '\0') return {is_nonzero, true};
    }

    std::string first;
    std::string second;
    if (rest_.starts_with('(')) {
      first = argument();
      if (rest_.starts_with(',')) second = argument();
      is_valid_ = is_valid_ && skip(")");
    }
    if (name == "defined") {
      const ConfigVariable& variable = variables_.read(first);
      return {variable.value.has_value(), variable.is_certain};
    }
    if (name == "streq" || name == "strneq") return {(first == second) == (name == "streq"), true};
    if (name == "strstr") return {std::strstr(first.c_str(), second.c_str()) != nullptr, true};
    if (name == "version_atleast" || name == "version_before") {
      const bool is_at_least = version_.empty() || version_numbers(version_) >= version_numbers(first);
      return {is_at_least == (name == "version_atleast"), !version_.empty()};
    }
    return {usually_holds(name, first), false};
  }

  /// Parses one argument of a predicate, starting at the preceding `(` or `,`. HAProxy removes quotes and escapes once
  /// for the whole line and again for each argument; this function does the second pass.
  std::string argument() {
    constexpr std::string_view kWritten = " \\'\"tnr";
    constexpr std::string_view kMeant = " \\'\"\t\n\r";
    std::string out;
    char quote = '\0';
    for (rest_.remove_prefix(1); !rest_.empty(); rest_.remove_prefix(1)) {
      const char c = rest_.front();
      if (quote == '\0' && (c == ',' || c == ')')) break;
      const bool may_escape = c == '\\' && quote != '\'' && rest_.size() > 1;
      const std::size_t escape = may_escape ? kWritten.find(rest_[1]) : std::string_view::npos;
      if (quote == '\0' ? c == '"' || c == '\'' : c == quote) {
        quote = quote == '\0' ? c : '\0';
      } else if (escape != std::string_view::npos) {
        out += kMeant[escape];
        rest_.remove_prefix(1);
      } else {
        out += c;
      }
    }
    return out;
  }

  std::string_view rest_;
  std::string_view version_;
  ConfigVariables& variables_;
  bool is_valid_ = true;
};

}  // namespace

ConditionResult evaluate_condition(std::string_view text, std::string_view version, ConfigVariables& variables) {
  return ConditionParser(text, version, variables).evaluate();
}

}  // namespace shoal::haproxy
