#include "proxy/error_pages.h"

namespace shoal::proxy {
namespace {

constexpr std::string_view kMessageMark = "{message}";
constexpr std::string_view kOwnMaintenancePage = R"html(<!doctype html>
<html lang="en">
<meta charset="utf-8">
<meta name="viewport" content="width=device-width">
<meta name="color-scheme" content="light dark">
<title>Maintenance</title>
<body style="font-family: system-ui, sans-serif; max-width: 40em; margin: 20vh auto; padding: 0 1em">
<h1>Maintenance</h1>
<p>{message}</p>
</body>
</html>
)html";

}  // namespace

std::string maintenance_format(std::string_view html) {
  if (html.empty()) html = kOwnMaintenancePage;
  std::string out;
  while (!html.empty()) {
    const bool is_mark = html.starts_with(kMessageMark);
    out += is_mark ? "%[var(txn.shoal_message)]" : html[0] == '%' ? "%%" : html.substr(0, 1);
    html.remove_prefix(is_mark ? kMessageMark.size() : 1);
  }
  return out;
}

}  // namespace shoal::proxy
