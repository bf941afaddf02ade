// These functions decide by their names which files are certificates, and explain why HAProxy refuses one.
#pragma once

#include <map>
#include <set>
#include <string>
#include <string_view>

namespace shoal::proxy {

/// Returns the certificates among the files of one directory, each with the file of its key. That name is empty if the
/// key can only be in the certificate's own file.
[[nodiscard]] std::map<std::string, std::string> pair_with_keys(const std::set<std::string>& names);

/// Returns false for a subdirectory that is not to be searched.
[[nodiscard]] bool may_hold_certificates(std::string_view name);

/// Returns what `haproxy -c` has said in the line that names `copy`, worded to follow "the certificate".
[[nodiscard]] std::string certificate_refusal(std::string_view said, const std::string& copy);

}  // namespace shoal::proxy
