#include "app/build_info.h"

#include <vector>

#include "app/commit.h"
#include "app/etcd/etcd_tls.h"
#include "base/json.h"
#include "reactor/process/crash_report.h"

#ifndef SHOAL_VERSION
#define SHOAL_VERSION "unknown"
#endif

namespace shoal::app {
namespace {

std::string compiler() {
#if defined(__clang__)
  return "clang " __clang_version__;
#elif defined(__GNUC__)
  return "gcc " __VERSION__;
#else
  return "unknown";
#endif
}

std::string architecture() {
#if defined(__x86_64__)
  return "x86_64";
#elif defined(__aarch64__)
  return "aarch64";
#else
  return "other";
#endif
}

std::vector<std::string> built_features() {
  std::vector<std::string> features = {"sidecar", "task", "proxy"};
  if (tls::is_built_in()) features.emplace_back("tls");
  return features;
}

}  // namespace

std::string build_info_text() {
  std::string out =
      "shoal " SHOAL_VERSION "\ncompiler: " + compiler() + "\narchitecture: " + architecture() + "\nfeatures:";
  for (const std::string& feature : built_features()) out.append(" ").append(feature);
  return out + "\ncommit: " + source_commit() + "\nbuild id: " + std::string(reactor::build_id().view()) +
         "\ntls: " + tls::description() + "\n";
}

std::string build_info_json() {
  std::string out;
  JsonWriter json(out);
  json.begin_object();
  json.text("name", "shoal");
  json.text("version", SHOAL_VERSION);
  json.text("commit", source_commit());
  json.text("build_id", reactor::build_id().view());
  json.text("compiler", compiler());
  json.text("architecture", architecture());
  json.key("features");
  json.begin_array();
  for (const std::string& feature : built_features()) json.text(feature);
  json.end_array();
  json.text("tls", tls::description());
  json.end_object();
  return out + "\n";
}

}  // namespace shoal::app
