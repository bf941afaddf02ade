#include "admin/services.h"

#include <algorithm>
#include <cstddef>
#include <utility>

#include "admin/json_fields.h"

namespace shoal::admin {
namespace {

constexpr std::size_t kServiceFindingsMax = 8;

std::string summary_of(const std::vector<Service>& sorted) {
  if (sorted.empty()) return "no services";
  const std::string all = std::to_string(sorted.size()) + (sorted.size() == 1 ? " service " : " services ");
  if (sorted.front().is_serving()) return all + "serving";
  std::string out;
  for (const Verdict verdict : {Verdict::kDown, Verdict::kDegraded, Verdict::kMaintenance}) {
    const auto has_it = [verdict](const Service& one) { return one.verdict == verdict; };
    const auto count = std::count_if(sorted.begin(), sorted.end(), has_it);
    if (count == 0) continue;
    out += out.empty() ? std::to_string(count) + " of " + all : ", " + std::to_string(count) + " ";
    out += Service{{}, verdict}.phrase();
  }
  return out;
}

Finding finding_of(const Service& service) {
  const bool is_down = service.verdict == Verdict::kDown;
  Finding out{"the service " + service.backend,
              "it is " + service.phrase() + ": " + service.reason,
              is_down ? "its clients get errors, or no answer" : "some of its clients may get errors",
              service.fix,
              is_down ? kError : kWarning,
              service.backend};
  if (service.verdict == Verdict::kMaintenance) {
    out.matters = "its requests get 503";
    out.severity = kInfo;
    out.intended = true;
  }
  out.since_ms = service.since_ms;
  out.is_about_phrase = true;
  return out;
}

}  // namespace

std::string Service::phrase() const {
  return (verdict == Verdict::kMaintenance ? "in " : "") + std::string(verdict.text());
}

const Service* Services::find(std::string_view backend) const {
  const auto is_it = [backend](const Service& one) { return one.backend == backend; };
  const auto found = std::find_if(services.begin(), services.end(), is_it);
  return found == services.end() ? nullptr : &*found;
}

Services summarized(const std::vector<Service>& services) {
  std::vector<Service> sorted;
  for (const Verdict verdict :
       {Verdict::kDown, Verdict::kDegraded, Verdict::kUnknown, Verdict::kMaintenance, Verdict::kServing}) {
    for (const Service& service : services) {
      if (service.verdict == verdict) sorted.push_back(service);
    }
  }
  std::string summary = summary_of(sorted);
  return {std::move(sorted), std::move(summary)};
}

void add_findings(const Services& all, std::vector<Finding>& out) {
  std::size_t count = 0;
  for (const Service& service : all.services) {
    if (!service.is_serving() && ++count <= kServiceFindingsMax) out.push_back(finding_of(service));
  }
  if (count <= kServiceFindingsMax) return;
  out.back().seen += " (" + std::to_string(count - kServiceFindingsMax) + " more services are not serving)";
}

template <typename V>
void visit(V& v, Services& x) {
  v("summary", x.summary);
  v("services", x.services);
  v("sidecars", x.sidecars);
  v("unasked", x.unasked);
}

std::string to_json(const Services& services) { return object_json(services); }

std::string to_json(const std::vector<Service>& services) { return rows_json("services", services); }

bool from_json(std::string_view text, Services& out) { return read_object_json(text, out); }

}  // namespace shoal::admin
