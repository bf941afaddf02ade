#include "admin/exposition.h"

#include <cstdio>

#include "base/safe_text.h"

namespace shoal::admin {
namespace {

std::string in_seconds(Duration d) {
  char text[40];
  std::snprintf(text, sizeof text, "%.9g", std::chrono::duration<double>(d).count());
  return text;
}

void put_value(std::string& out, std::string_view value) {
  while (!value.empty()) {
    const Character c = take_character(value);
    if (c.code == '\\' || c.code == '"') out += '\\';
    out += c.code == '\n' ? "\\n" : c.is_safe ? c.bytes : "?";
  }
}

}  // namespace

void Exposition::begin(std::string_view name, std::string_view type, std::string_view help) {
  name_ = name;
  out_ += "# HELP ";
  out_ += name;
  out_ += ' ';
  out_ += help;
  out_ += "\n# TYPE ";
  out_ += name;
  out_ += ' ';
  out_ += type;
  out_ += '\n';
}

void Exposition::start(std::string_view suffix, Labels labels, std::string_view limit) {
  out_ += name_;
  out_ += suffix;
  char before = '{';
  const auto put = [&](std::string_view name, std::string_view value) {
    out_ += before;
    before = ',';
    out_ += name;
    out_ += "=\"";
    put_value(out_, value);
    out_ += '"';
  };
  for (const Label& label : labels) put(label.name, label.value);
  if (!limit.empty()) put("le", limit);
  if (before == ',') out_ += '}';
  out_ += ' ';
}

void Exposition::number(std::uint64_t value) { out_ += std::to_string(value) + "\n"; }
void Exposition::number(Duration value) { out_ += in_seconds(value) + "\n"; }

void Exposition::value(Labels labels, std::uint64_t value) {
  start({}, labels);
  number(value);
}

void Exposition::ratio(Labels labels, std::uint32_t part, std::uint32_t whole) {
  seconds(labels, Duration(1s) * part / whole);  // Reuse the decimal formatting of durations.
}

void Exposition::seconds(Labels labels, Duration value) {
  start({}, labels);
  number(value);
}

void Exposition::value(Labels labels, const Histogram& times) {
  std::uint64_t all = 0;
  for (std::size_t i = 0; i < times.counts().size(); ++i) {
    all += times.counts()[i];
    const bool is_last = i == Histogram::kLimits.size();
    start("_bucket", labels, is_last ? "+Inf" : in_seconds(Histogram::kLimits[i]));
    number(all);
  }
  start("_sum", labels);
  number(times.sum());
  start("_count", labels);
  number(all);
}

}  // namespace shoal::admin
