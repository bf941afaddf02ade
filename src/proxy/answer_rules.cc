#include "proxy/answer_rules.h"

#include <cstddef>
#include <string>

#include "proxy/route_rules.h"
#include "route/answers.h"

namespace shoal::proxy {
namespace {

/// Sets txn.shoal_location as route::Answer::location_for() does.
void write_location_rules(ConfigLines& out) {
  constexpr std::string_view kSet = "http-request set-var-fmt(txn.shoal_location) ";
  out.line({kSet, "%[", option_value("location"), ",url_dec] if ", has_option("location")});
  out.line({kSet, R"("%[var(txn.shoal_location)]%[)", option_value("below"),
            R"(,url_dec,concat(,txn.shoal_path),regsub('^([^|]*)[|]\\1',)]" if )", has_option("below")});
  out.line({"# A browser would take //example.com for another host."});
  out.line({kSet, R"("%[var(txn.shoal_location),regsub('^[/\\\\]+',/)]" if )", has_option("below")});
  out.line({kSet, "%[var(txn.shoal_location)]%[pathq,regsub(^[^?]*,)] if ", has_option("query")});
  out.line({"http-after-response set-header location %[var(txn.shoal_location)] if ", has_option("location")});
}

/// HAProxy writes a line end in a variable as %0A, so a body is put together from its lines, by one rule for each
/// number of them.
void write_body_rules(ConfigLines& out) {
  for (std::string_view statuses : {route::kRedirectStatuses, route::kResponseStatuses}) {
    for (std::string_view status; !(status = take_word(statuses)).empty();) {
      const bool is_bodiless = status == "204" || status.starts_with('3');
      out.line({is_bodiless ? "http-request return status " : "http-after-response set-status ", status,
                " if { var(txn.shoal_status) -m str ", status, " }"});
    }
  }
  out.line({"http-request set-var(txn.shoal_body) ", option_value("body"), ",url_dec if ", has_option("body")});
  out.line({"http-request set-var(txn.shoal_lines) ", option_value("lines"), " if ", has_option("lines")});
  constexpr std::string_view kReturn = "http-request return status 200 content-type text/plain lf-string ";
  out.line({kReturn, "%[var(txn.shoal_body)] unless { var(txn.shoal_lines) -m found }"});
  std::string format;
  for (std::size_t lines = 1; lines <= route::kLineEndsMax + 1; ++lines) {
    const std::string number = std::to_string(lines);
    format.append(lines == 1 ? "" : "\\n").append("%[var(txn.shoal_body),field(").append(number).append(",\\n)]");
    if (lines > 1) out.line({kReturn, format, " if { var(txn.shoal_lines) -m str ", number, " }"});
  }
}

}  // namespace

void write_answer_backend(ConfigLines& out) {
  out.section(
      {"# Answers for the routes that have the option redirect or respond.\n", "backend ", route::kAnswerBackend});
  write_location_rules(out);
  out.line({"http-request set-var(txn.shoal_status) ", option_value("status")});
  write_body_rules(out);
  out.line({"http-after-response del-header content-type"});
  for (std::string_view names = route::kAnswerHeaders, name; !(name = take_word(names)).empty();) {
    const std::string key = "h-" + std::string(name);
    out.line({"http-after-response set-header ", name, " %[", option_value(key), ",url_dec] if ", has_option(key)});
  }
}

}  // namespace shoal::proxy
