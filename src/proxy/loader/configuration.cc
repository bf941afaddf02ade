#include "proxy/loader/configuration.h"

#include <algorithm>
#include <utility>

#include "base/hash.h"
#include "base/words.h"

namespace shoal::proxy {

std::string Mark::text() const {
  std::string out = lines + "/" + base + (has_double_slash ? "/2" : "/1");
  for (const std::string& part : closed) out.append("/").append(part);
  for (const std::string& backend : keeping) out.append("/+").append(backend);
  return out;
}

Mark Mark::parse(std::string_view text) {
  Mark out;
  out.lines = take_until(text, '/');
  out.base = take_until(text, '/');
  out.has_double_slash = take_until(text, '/') == "2";
  while (!text.empty()) {
    const std::string_view part = take_until(text, '/');
    part.starts_with('+') ? out.keeping.emplace(part.substr(1)) : out.closed.emplace(part);
  }
  return out;
}

std::string base_mark(const ConfigOptions& options) {
  std::string all = config_template(options, {}, {"any"});
  for (const auto& [path, text] : side_files(options)) all.append(path).append(text);
  return std::to_string(hash64(as_bytes(all)));
}

Configuration Configuration::of(const LinesChoice& choice, Backends routed, std::string base) {
  routed.merge(backends_named_in(choice.for_template));
  Mark mark{lines_mark(choice.lines.value_or(Lines())), std::move(base)};
  for (const auto& [part, trouble] : choice.troubles)
    (choice.has_closed(part) ? mark.closed : mark.keeping).insert(part);
  return {std::move(mark), std::move(routed)};
}

Configuration Configuration::of_file(const std::string& text) {
  std::string_view rest = text;
  rest.remove_prefix(std::min(rest.find(kMarkVariable), rest.size()));
  take_until(rest, '(');
  return {Mark::parse(take_until(rest, ')')), backends_with_lines({{"sections", text}})};
}

bool Configuration::covers(const Configuration& other) const {
  const auto includes = [](const Backends& all, const Backends& some) {
    return std::includes(all.begin(), all.end(), some.begin(), some.end());
  };
  Mark same = other.mark;
  same.keeping = mark.keeping;
  return mark == same && includes(other.mark.keeping, mark.keeping) && includes(backends, other.backends);
}

void Configuration::record_if_it_has(const Lines& lines, LinesRecord& record) const {
  if (lines_mark(lines) != mark.lines) return;
  record.good = lines;
  record.served = backends;
  for (const std::string& part : mark.closed) record.served.erase(part);
  if (record.failed && record.failed->mark == mark.lines) record.failed.reset();
}

}  // namespace shoal::proxy
