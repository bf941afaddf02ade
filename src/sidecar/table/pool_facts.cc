#include "sidecar/table/pool_facts.h"

#include <algorithm>

namespace shoal::sidecar {

void PoolFacts::read(std::string_view reply) {
  facts_.clear();
  missing_.clear();
  haproxy::PoolReader reader(reply);
  is_read_ = reader.is_table();
  for (haproxy::PoolRow row; !facts_.full() && reader.next(row);) {
    const auto name = haproxy::BackendName::parse(row.name);
    if (!name) continue;
    PoolFact& fact = facts_.emplace_back();
    fact.name = *name;
    fact.id = row.id;
    fact.algorithm.assign_cut(row.algorithm);
    fact.has_cookie = !row.cookie.empty();
  }
}

void PoolFacts::read_files(haproxy::TlsFiles files, std::string_view reply, std::string_view options) {
  each_tls_file(options, [&](haproxy::TlsFiles kind, std::string_view path) {
    if (kind != files || missing_.full() || haproxy::has_tls_file(reply, path).value_or(true)) return;
    FixedString<255> text;
    if (text.assign(path)) missing_.push_back(text);
  });
}

const PoolFact* PoolFacts::find(std::string_view pool) const {
  const auto found =
      std::find_if(facts_.begin(), facts_.end(), [&](const PoolFact& fact) { return fact.name == pool; });
  return found == facts_.end() ? nullptr : &*found;
}

std::string_view PoolFacts::missing_file(std::string_view options) const {
  std::string_view out;
  each_tls_file(options, [&](haproxy::TlsFiles, std::string_view path) {
    const bool is_missing = std::any_of(missing_.begin(), missing_.end(), [&](const auto& m) { return m == path; });
    if (out.empty() && is_missing) out = path;
  });
  return out;
}

}  // namespace shoal::sidecar
