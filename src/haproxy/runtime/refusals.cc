#include "haproxy/runtime/refusals.h"

#include <array>

namespace shoal::haproxy {
namespace {

struct Cure {
  // This is a substring of HAProxy's error message. Unless an entry names a version, the message is the same from 2.6
  // to 3.4.
  std::string_view words;
  std::string_view cure;
};

constexpr std::string_view kNotLoaded =
    "HAProxy loads files only at startup: name this one in haproxy.cfg too, on a `server` line with `disabled`";

// The first matching entry is used.
constexpr std::array kCures = {
    Cure{"' : unable to load ", kNotLoaded},  // HAProxy reports this for `ca-file` and `crl-file`.
    Cure{"unable to stat SSL certificate", kNotLoaded},
    Cure{"no CA file specified", "add `ca-file FILE` or `verify none` to haproxy.server_options"},
    Cure{"unknown keyword", "this version does not know it: remove it from haproxy.server_options, or update HAProxy"},
    Cure{"option is not accepted for dynamic server",
         "this version accepts it only in haproxy.cfg: remove it from haproxy.server_options, or set haproxy.method"},
    Cure{"MUX protocol is not usable",
         "`proto` needs a backend with `mode http`: remove it from this backend's server_options"},
    Cure{"unknown MUX protocol", "this HAProxy was built without it: change `proto` in haproxy.server_options"},
    // The next message is worded as in HAProxy 3.4. Other versions may not have it.
    Cure{"healthcheck section", "add that section to haproxy.cfg, or correct haproxy.server_options"},
    // The next message is worded as in HAProxy 3.3. Other versions may not have it.
    Cure{"directive is experimental", "add that line to haproxy.cfg, or correct haproxy.server_options"},
    // The next message is worded as in HAProxy 3.4. Other versions may not have it.
    Cure{"uses mode log", "such a backend serves no requests; set task.backend to another"},
};

}  // namespace

std::string_view cure_of(std::string_view refusal) {
  for (const Cure& cure : kCures) {
    if (refusal.find(cure.words) != std::string_view::npos) return cure.cure;
  }
  return "see haproxy.server_options";
}

}  // namespace shoal::haproxy
