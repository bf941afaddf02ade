// Converts routes with their options into the map of `shoal proxy`. The rules in proxy/route_rules.cc and the script
// proxy/routes.lua read it. It extends the map that route_map.h describes:
//
//   shop.example.com/          shop
//   app.example.com/api/       &api/api&max_body=1024&timeout=300000&
//   app.example.com/login/?    login
//   app.example.com/           &?16|x-canary:yes|canary|-|web
//
// HAProxy looks up the request's host and path, followed by "/?". The key of an exact route ends with that question
// mark.
//
// The value of a route with options begins with "&", so that one test sends all other requests past the rules for
// options.
//
// A route with the option `redirect` or `respond` leads to the backend shoal_answer. In place of that option and of
// response_header, its value has `status`, `body`, `location`, and `h-NAME` for each header. It has `query` if the
// redirect keeps the query, and `below` with the route's path and a "|" if the redirect keeps the rest of the path.
// `lines` counts the lines of a body that has several.
//
// The option rate_limit has the form 5/m/ID. Routes with the same ID share a client's count, so that it gains nothing
// from a service's other hosts or narrower routes.
//
// A value that begins with "&?" makes routes.lua choose the route. It has the length of its key, and then the required
// headers and the value of each route with that key, best match first.
//
// A host cannot contain a colon, so no request can match the auxiliary keys:
//
//   :allow:ID/DIGITS/HEX   The option allow=ID admits the addresses of that many hex digits that begin with HEX.
//   BACKEND:guard/         This is a hash of the backend's protected routes. Each of its routes ends with the option
//                          `guarded`, which has a request note the hash. If that request is delayed and the hash has
//                          changed, it gets 503.
//   BACKEND:auth/NAME/     One of the backend's routes has auth=NAME. A route that lacks one of these names has the
//                          option `other_auth`.
//   :request_header:…&     This has the option with that value in the form of header_edits.h. There is a like key for
//                          response_header. If the key is missing, routes.lua applies the option.
//   :path:…, :protected:…  See path_guards.h, also for :ceded:….
//   :plain/                Some route has the option plain_http.
#pragma once

#include "route/route_map.h"

namespace shoal::route {

/// `routes` is a result of Router::in_force().
[[nodiscard]] MapEntries proxy_map_entries(const Routes& routes);
/// Returns true if routes that have neither a host nor a backend in common can need the same entry with this key.
[[nodiscard]] bool is_shared_key(std::string_view key);

}  // namespace shoal::route
