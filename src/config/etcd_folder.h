// Tasks keep their keys in the folder that etcd.prefix names, so "/services/shop" shares no key with
// "/services/shop-admin" or "/services/shop2".
#pragma once

#include <string>

namespace shoal::config {

[[nodiscard]] inline std::string etcd_folder(const std::string& prefix) {
  return prefix.ends_with('/') ? prefix : prefix + "/";
}

}  // namespace shoal::config
