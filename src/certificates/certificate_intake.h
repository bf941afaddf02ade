// Recognises certificate and key files by their names, and explains why HAProxy rejects a certificate.
#pragma once

#include <map>
#include <set>
#include <string>
#include <string_view>

namespace shoal::certificates {

/// Given the file names in one directory, returns a map from each certificate file to its key file. The key's name is
/// empty if there is no separate key file.
[[nodiscard]] std::map<std::string, std::string> pair_with_keys(const std::set<std::string>& names);

/// Returns false if the search for certificates should skip a subdirectory with this name.
[[nodiscard]] bool may_hold_certificates(std::string_view name);

/// Extracts the error about the certificate file `copy` from the output of `haproxy -c`. The result is a sentence
/// without its subject, such as "is refused by HAProxy: ...".
[[nodiscard]] std::string certificate_refusal(std::string_view said, const std::string& copy);

}  // namespace shoal::certificates
